package rebuild_test

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"nyala/connector/internal/clustertest"
	"nyala/store/batch"
	"nyala/store/schema"
)

// The tablets have one replica each, so the rebuild reads some of them from other nodes.
func TestRebuildKeepsVersionedDeletes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.NewVersionsCluster(t, 3, 1)
		c.StartAll()
		defer c.StopAll()
		c.AwaitRevision(1)
		send := func(version int, deletes bool, ids ...int) {
			for _, id := range ids {
				c.Send(0, clustertest.VersionedWrite{ID: id, Version: version, Deletes: deletes}.String())
			}
		}
		send(5, true, 1, 21, 41, 2)
		send(5, false, 2, 3)
		c.AwaitDecided("n1", 6)
		time.Sleep(2 * c.Flush.Age)
		c.WantRejection(clustertest.Adding(c.EditedTable("version_column: v", "")), "version column none (it has v)")
		_, release := c.HoldRebuild("rebuild.write", anyPass, func() { c.BeginRebuild("every: 20", "every: 30") })
		send(5, true, 4)
		send(0, true, 3) // without a version, so its marker takes the row's
		send(2, false, 3)
		c.AwaitDecided("n1", 9)
		release()
		c.AwaitRebuild("n1")
		send(4, false, 1, 21, 41, 2, 3, 4)
		c.AwaitDecided("n1", 15)
		c.WantEvents("n1", []string{"2|5"}, "id", "v")
		if v, err := c.Verify("n1", "events"); err != nil || !v.Result.Exact {
			t.Errorf("verify: %+v, %v", v, err)
		}
	})
}

func TestRebuildAddsAVersionColumn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.NewVersionsCluster(t, 1, 1, "version_column: v", "", "int32", "int32, nullable: true")
		c.StartAll()
		defer c.StopAll()
		c.AwaitRevision(1)
		c.Send(0, `{"id":1,"v":5}`, `{"id":2}`)
		c.AwaitDecided("n1", 2)
		c.BeginRebuild("history:", "version_column: v\n    history:")
		c.AwaitRebuild("n1")
		time.Sleep(2 * c.Flush.Age)
		c.Send(0, `{"id":1,"v":4}`, `{"id":2,"v":-4}`)
		c.AwaitDecided("n1", 4)
		c.WantEvents("n1", []string{"1|5", "2|-4"}, "id", "v")
		if v, err := c.Verify("n1", "events"); err != nil || !v.Result.Exact {
			t.Errorf("verify: %+v, %v", v, err)
		}
	})
}

// The old key has the text too, so several rows get the same id.
func TestRebuildKeepsTheHighestVersionOfCollidingKeys(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.NewVersionsCluster(t, 1, 1, "primary_key: [id]", "primary_key: [id, text]", "string, nullable: true", "string")
		c.StartAll()
		defer c.StopAll()
		c.AwaitRevision(1)
		records := int64(0)
		send := func(writes ...string) { // id, text, version, and whether it deletes
			for _, w := range writes {
				f := strings.Fields(w)
				c.Send(0, fmt.Sprintf(`{"id":%s,"text":%q,"v":%s,"__deleted":%v}`, f[0], f[1], f[2], len(f) > 3))
			}
			records += int64(len(writes))
			c.AwaitDecided("n1", records)
		}
		send("1 a 7", "1 b 3", "2 a 3", "2 b 7", "3 a 7", "3 b 3")
		send("4 a 3", "4 b 5 deletes", "5 a 5 deletes", "5 a 5", "6 a 9", "6 b 5 deletes")
		_, release := c.HoldRebuild("rebuild.write", anyPass, func() { c.BeginRebuild("[id, text]", "[id]") })
		send("2 a 4")                                                                                      // the loser is updated
		c.WriteRow("n1", "events", batch.Delete, clustertest.Int(3), schema.Null, clustertest.String("a")) // the winner leaves no marker
		release()
		c.AwaitRebuild("n1")
		send("4 c 4")
		c.WantEvents("n1", []string{"1|a|7", "2|b|7", "3|b|3", "5|a|5", "6|a|9"}, "id", "text", "v")
	})
}
