package erase_test

import (
	"testing"
	"testing/synctest"

	"nyala/connector/catalog"
	"nyala/connector/internal/clustertest"
)

func TestPurgeByAValueThatOneEntryWroteAndDeleted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.NewVersionsCluster(t, 1, 1, "version_column: v", "version_column: v\n    history: 1h")
		c.StartAll()
		defer c.StopAll()
		c.Send(0, `{"id":1,"v":1,"text":"`+street+`"}`, `{"id":2,"v":5,"__deleted":"true"}`, `{"id":3,"v":1}`)
		c.AwaitDecided("n1", 3)
		c.SetDesired(catalog.Paused)
		c.Send(0, `{"id":1,"v":2,"text":"`+ann+`"}`, `{"id":1,"v":3,"__deleted":"true"}`)
		c.ResumeTo(5)
		flushAndRestart(c)
		if len(parquetWith(c, "n1", ann)) > 0 || len(parquetWith(c, "n1", street)) == 0 {
			t.Fatal("want only the street in a file")
		}
		dry := purging("text = '" + ann + "'")
		dry.DryRun = true
		if d := wantDeleted(c, "events", dry, 0, 0); d.Tablets != 1 {
			t.Errorf("the dry run counts %d tablets that lose history, want 1", d.Tablets)
		}
		_, before := c.Count("n1", 0)
		wantDeleted(c, "events", purging("text = '"+ann+"'"), 0, 0)
		wantErased(c, "n1")
		if got, _ := c.Count("n1", before); got != 1 {
			t.Errorf("got %d rows as of a time after the delete, want 1", got)
		}
		c.Send(0, `{"id":1,"v":1}`, `{"id":2,"v":4}`) // the delete markers keep them out
		c.AwaitDecided("n1", 7)
		c.WantColumn("events", "id", "3")
	})
}
