package write_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestBytesMayLookLikeADigest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startWithTable(t, `columns: [{name: id, type: binary}, {name: more, type: list<binary>}], primary_key: [id]`)
		defer c.StopAll()
		row := fmt.Sprintf(`{"id":"%032d","more":["%032d"]}`, 0, 0)
		for query, want := range map[string]string{"": "bad_row", "schema=" + c.SchemaTag("n1", "events"): ""} {
			if got := c.Post("n1", query, row).Error; got.Code != want {
				t.Errorf("%q: got %+v, want %q", query, got, want)
			}
		}
	})
}

func TestBadRowsAreListed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startWithTable(t, `columns: [{name: at, type: date}], primary_key: [at], range: {column: at, every: 1d, past: 9d}`)
		defer c.StopAll()
		const good, invalid, old = `{"at":"2000-01-01"}` + "\n", `{"at":"x"}` + "\n", `{"at":"1990-01-01"}` + "\n"
		tagged := "schema=" + c.SchemaTag("n1", "events")
		for _, bad := range []string{invalid, old} {
			body := strings.Repeat(good+bad, 1001)
			plain, listed := c.Post("n1", "", body).Error, c.Post("n1", tagged, body).Error
			if plain.Position != 2 || plain.Rows != nil || listed.Message != plain.Message || listed.Rows == nil {
				t.Fatalf("got %+v, and with a schema %+v", plain, listed)
			}
			if rows := *listed.Rows; len(rows) != 1000 || rows[999].Position != 2000 || !strings.HasPrefix(rows[999].Message, "column at") {
				t.Errorf("got %d rows, and the last is %+v", len(rows), rows[len(rows)-1])
			}
			if got := c.Post("n1", tagged, bad+good).Error; got.Code != "bad_row" {
				t.Errorf("one bad row: got %+v", got)
			}
		}
		if rows, _ := c.Count("n1", 0); rows != 0 {
			t.Errorf("%d rows were written", rows)
		}
	})
}

func TestContiguousSourceHasNoGap(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startWithTable(t, `columns: [{name: id, type: int64}], primary_key: [id]`)
		defer c.StopAll()
		for _, k := range []struct{ query, want string }{
			{"", "bad_request"},
			{"source=s&sequence=1", "sequence_out_of_order"},
			{"source=s&sequence=0", ""},
			{"source=s&sequence=3", "sequence_out_of_order"},
			{"source=s&sequence=2", ""},
			{"source=s&sequence=2", ""},
		} {
			if got := c.Post("n1", "contiguous=true&"+k.query, `{"id":1} {"id":2}`).Error; got.Code != k.want {
				t.Errorf("%+v: got %+v", k, got)
			}
		}
	})
}

func TestNewSourceReplacesAnAbandonedOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startWithTable(t, `columns: [{name: id, type: int64}], primary_key: [id]`)
		defer c.StopAll()
		rows := 0
		write := func(source string, want ...string) {
			t.Helper()
			rows++
			c.PostUntilAnswered("n1", fmt.Sprintf("source=%s&sequence=%d", source, rows), fmt.Sprintf(`{"id":%d}`, rows))
			var got []string
			for _, w := range c.EventsTable().Writers {
				got = append(got, w.Name)
			}
			if !slices.Equal(got, want) {
				t.Errorf("after %s: got the sources %v, want %v", source, got, want)
			}
		}
		c.InterruptWrite(t.Context(), "n1", "/api/v1/tables/events/rows?source=~interrupted&sequence=0", `{"id":0}`)
		write("named", "~interrupted", "named")
		write("~a", "~interrupted", "named", "~a")
		c.SetClocks(3 * time.Hour) // a jump does not count
		write("~b", "~interrupted", "named", "~a", "~b")
		c.Stop("n1")
		c.SetClocks(0)
		time.Sleep(3 * time.Hour)
		c.Start("n1")
		write("~b", "~interrupted", "named", "~a", "~b")
		write("~c", "~interrupted", "named", "~b", "~c")
		write("~a", "~interrupted", "named", "~b", "~c", "~a") // it was merely idle
		if got, _ := c.Count("n1", 0); got != int64(1+rows) {
			t.Errorf("got %d rows, want %d", got, 1+rows)
		}
	})
}
