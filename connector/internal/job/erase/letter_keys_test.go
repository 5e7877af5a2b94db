package erase_test

import (
	"strings"
	"testing"
	"testing/synctest"

	"nyala/connector/api"
	"nyala/connector/internal/clustertest"
	"nyala/connector/internal/job/replay"
	"nyala/store/schema"
)

const strictly = "    on_unknown_field: dead_letter\n"

func withUnknownField(record string) string { return `{"more":true,` + record[1:] }

// Only the key connects the street in a dead letter to Ann's address.
func TestPurgeByValueErasesDeadLettersOfItsKeys(t *testing.T) {
	for _, how := range []string{"live", "deleted", "replayed", "only replayed", "deleted dead letter", "hashed key"} {
		t.Run(how, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				settings, id, rows, letters := strictly, "{name: id, type: int64", int64(1), int64(1)
				if how == "hashed key" {
					settings, id = strictly+"    hash_columns: [id]\n    hash_secret: a-secret-of-this-test\n", "{name: id, type: string"
				}
				c := newPeople(t, 1, "    add:", settings+"    add:", "{name: id, type: int64", id,
					"true}]", "true}, {table: nyala.dead_letters, to: /lake}]")
				defer c.StopAll()
				produceAndFlush(c, withUnknownField(person(0, 1, "", street)), withUnknownField(person(0, 2, "", "")))
				if strings.HasSuffix(how, "replayed") {
					c.Apply(clustertest.Replacing(strings.Replace(c.Config.ShownDefinition(), strictly, "", 1)))
					c.AwaitThat("they are replayed", func() bool { r, _ := c.ReplayOn("n1", replay.Request{}); return r.Replayed == 2 })
				}
				produceAndFlush(c, person(0, 1, ann, ""))
				exportNow(c)
				switch how {
				case "deleted":
					deleteFirst(c)
					rows = 0
				case "only replayed", "deleted dead letter":
					wantDeleted(c, schema.DeadLettersTable, api.DeleteRequest{Contains: []string{street}}, 0, 1)
					letters = 0
				}
				wantDeleted(c, "events", api.DeleteRequest{Where: []string{isErased}, Purge: true, DryRun: true}, rows, letters)
				wantDeleted(c, "events", purging(isErased), rows, letters)
				wantErased(c, "n1", "lake")
				c.WantColumn(schema.DeadLettersTable, "offset", "1")
				c.WantNoDifferences()
			})
		})
	}
}

func TestPurgeByValueKeepsDeadLettersOfARowThatStays(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newPeople(t, 1, "    add:", strictly+"    add:")
		defer c.StopAll()
		produceAndFlush(c, person(0, 1, ann, ""))
		produceAndFlush(c, person(0, 1, "eve", ""), withUnknownField(person(0, 1, "eve", "new")))
		wantDeleted(c, "events", purging(isErased), 0, 0)
	})
}
