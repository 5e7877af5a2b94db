package erase_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"nyala/connector/api"
	"nyala/connector/internal/clustertest"
	"nyala/store/schema"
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
		if d := wantListed(c, purging(isErased), 3, "2", "4", "5", "9"); !strings.Contains(fmt.Sprint(d.Remaining), "match by text") {
			t.Errorf("got %q as still stored, want the rows that match by text", d.Remaining)
		}
		if !doubts(wantDeleted(c, "events", api.DeleteRequest{Where: []string{isErased}, Contains: []string{ann}, Purge: true}, 6, 0)) {
			t.Error("the value in another field is not reported")
		}
		wantDeleted(c, "events", api.DeleteRequest{Where: []string{isErased}, Contains: []string{zoe}, Purge: true}, 1, 0)
		wantErased(c, "n1", "lake")
		c.WantEvents("n1", []string{"10", "7", "8"}, "id")
		wantInExport(c, "id", "10", "7", "8")
	})
}

// wantListed expects a dry run to select some rows, and to list those with the ids as matches by text.
func wantListed(c *clustertest.Cluster, q api.DeleteRequest, rows int64, ids ...string) api.Deletion {
	c.T.Helper()
	q.DryRun = true
	d, err := clustertest.RequestDelete(c.T.Context(), c.AsAdmin("n1", true), "events", q)
	c.Must(err)
	var got []string
	for _, key := range d.TextMatches {
		var row struct{ ID int }
		c.Must(json.Unmarshal(c.Request("n1", http.MethodGet, "/api/v1/tables/events/rows?where="+url.QueryEscape(key)).Body.Bytes(), &row))
		got = append(got, fmt.Sprint(row.ID))
	}
	slices.Sort(got)
	if d.Rows != rows || !slices.Equal(got, ids) {
		c.T.Errorf("%s: got %d rows and the matches by text %q, want %d and the ids %s", q.Where, d.Rows, d.TextMatches, rows, ids)
	}
	return d
}

func TestPurgeSparesThoseWhoMatchOnlyByText(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newPlainPeople(t, "table: events\n", "table: events\n    rescue: extra\n")
		defer c.StopAll()
		for id, fields := range []string{
			`"customer":"customer-1","person":7`, `"customer":"customer-10","person":7`, `"customer":"customer-1","person":8`,
			`"customer":["customer-1","customer-2"],"person":7`, `"Customer":"customer-1","person":7`,
			`"customer":"customer-1","customer":"customer-2","person":7`,
		} {
			c.Send(0, withFields(0, id, "%s", fields))
		}
		c.Send(0, `{"person":7,"customer":"customer-10",`)
		c.AwaitDecided("n1", 7)
		c.Apply(edited(c, "    primary_key",
			"      - {name: customer, type: string, nullable: true}\n      - {name: person, type: int64, nullable: true}\n    primary_key"))
		q := purging("customer = 'customer-1' and person = 7")
		wantListed(c, q, 1, "3", "4", "5")
		if d, err := clustertest.RequestDelete(t.Context(), c.AsAdmin("n1", true), "events", q); err != nil || d.Complete {
			t.Errorf("got %+v, %v, want an incomplete purge", d, err)
		}
		c.WantColumn("events", "id", "1", "2", "3", "4", "5")
		c.WantColumn(schema.DeadLettersTable, "offset", "6")
	})
}
