package erase_test

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"nyala/connector/api"
	"nyala/connector/internal/clustertest"
)

func TestPurgeFindsRescuedValues(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newPeople(t, 1, "{name: email, type: string}",
			"{name: email, type: string, nullable: true}\n      - {name: user, type: int64, nullable: true}",
			"table: events\n", "table: events\n    rescue: extra\n    fields: {email: contact.email}\n")
		defer c.StopAll()
		send := func(id int, fields string) {
			at := time.Now().Truncate(24 * time.Hour).UnixMilli()
			c.Send(0, fmt.Sprintf(`{"at":%d,"id":%d,"text":"t",%s}`, at, id, strings.NewReplacer("ANN", ann, "ZOE", zoe).Replace(fields)))
		}
		for id, fields := range []string{
			`"contact":{"email":"ANN"}`, `"contact":{"email":["ANN"]}`, `"contact":"Ann <ANN>"`, `"contact":[{"email":"ANN"}]`,
			`"contact":{"email":"ANN","email":"other"}`, `"contact":{"email":{"work":"ANN"}}`,
			`"user":[42]`, `"user":{"age":42}`, `"age":42,"user":"x"`, `"cc":"ZOE"`, `"contact":{"email":["ANN"]}`,
		} {
			send(id, fields)
		}
		send(10, `"user":7`) // only the replaced version matches
		c.AwaitDecided("n1", 12)
		exportNow(c)
		wantDeleted(c, "events", api.DeleteRequest{Where: []string{"user = 42"}}, 0, 0)
		wantDeleted(c, "events", purging("user = 42 and id > 6"), 0, 0)
		doubts := func(d api.Deletion) bool { return strings.Contains(fmt.Sprint(d.OutOfReach), "rescued values") }
		if !doubts(wantDeleted(c, "events", purging("user = 42"), 1, 0)) {
			t.Error("the object with a short value is not reported")
		}
		c.Apply(clustertest.Replacing(strings.Replace(c.EditedFile().StoredDefinition(), "rescue: extra", "", 1)))
		if !doubts(wantDeleted(c, "events", purging(isErased), 6, 0)) {
			t.Error("the value in another field is not reported")
		}
		wantDeleted(c, "events", api.DeleteRequest{Where: []string{isErased}, Contains: []string{zoe}, Purge: true}, 1, 0)
		wantErased(c, "n1", "lake")
		c.WantEvents("n1", []string{"10", "7", "8"}, "id")
		wantInExport(c, "id", "10", "7", "8")
	})
}
