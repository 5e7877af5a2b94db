package erase_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"nyala/connector/api"
	"nyala/connector/internal/clustertest"
	"nyala/store"
	"nyala/store/vfs"
)

// parquetWith lists a node's Parquet files that have a text.
func parquetWith(c *clustertest.Cluster, node, text string) []string {
	return slices.DeleteFunc(filesWith(c, node, text), func(name string) bool { return !strings.HasSuffix(name, ".parquet") })
}

// Each version has its own file. The street is only in versions that do not match.
func TestPurgeRewritesOnlyFilesWithVersionsOfItsRows(t *testing.T) {
	for _, local := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			c := newPeople(t, 3, "history: 1h", "history: 1h\n    replicas: 1")
			defer c.StopAll()
			var holder string
			for i, row := range []string{
				person(0, 1, "a", street), person(0, 1, ann, ""), person(0, 2, "z", street), person(0, 2, zoe, ""),
				person(0, 3, "bob", "bystander"), person(0, 3, "bob", ""),
			} {
				rows := []string{row}
				for n := range 5 { // too few rows die for an ordinary compaction
					rows = append(rows, person(0, 10+10*i+n, "eve", ""))
				}
				c.ProduceValues(rows...)
				c.AwaitDecided("n1", int64(6*(i+1)))
				tablet, _ := c.Nodes["n1"].Catalog.Snapshot().Tablet(c.EventsTable().Partitions[0].Tablets[0])
				holder = tablet.Replicas[0].Node
				c.Must(c.Nodes[holder].Tablets.Flush(t.Context(), store.ID(tablet.ID)))
			}
			wantDeleted(c, "events", api.DeleteRequest{Where: []string{"id = 2"}}, 1, 0)
			before, via := parquetWith(c, holder, "bystander"), holder
			if !local {
				via = map[string]string{"n1": "n2", "n2": "n3", "n3": "n1"}[holder]
			}
			if d, err := clustertest.RequestDelete(t.Context(), c.AsAdmin(via, false), "events", purging(isErased)); !d.Complete {
				t.Fatalf("got %+v, %v", d, err)
			}
			wantErased(c, holder)
			if after := parquetWith(c, holder, "bystander"); len(before) != 1 || !slices.Equal(before, after) {
				t.Errorf("the dead row of another key was in %q, and is in %q", before, after)
			}
		})
	}
}

// n3 misses two purges of different ranges.
func TestPurgeOpensOnlyTabletsThatCanHaveItsRows(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newPeople(t, 3, "exports: [{table: events, to: /lake, keep_dropped: true}]", "")
		defer c.StopAll()
		c.ProduceValues(person(6, 1, "bob", ""), person(5, 2, "bob", ""), person(4, 3, zoe, ""), person(0, 4, "bob", ""))
		c.AwaitDecided("n1", 4)
		c.AwaitAsleep(3, 1)
		ranges := c.EventsTable().Partitions
		time.Sleep(70 * time.Second) // their files are closed
		c.Kill("n3", 1)
		c.Must(vfs.ReplaceFile(c.Disks["n3"].Mem, fmt.Sprint("data/n3/tablets/", ranges[1].Tablets[0], "/compacted.keys"), []byte(ann)))
		for rows, p := range ranges[1:3] {
			where := fmt.Sprintf("%s and at = '%s'", isErased, time.UnixMicro(p.Low).UTC().Format(time.RFC3339))
			wantDeleted(c, "events", purging(where), int64(rows), 0, "node n3 is down")
		}
		c.Start("n3")
		c.AwaitThat("the node is ready", c.Nodes["n3"].Ready)
		for id, n := range c.Nodes {
			wantErased(c, id)
			if n.Tablets.Tablet(store.ID(ranges[0].Tablets[0])) != nil {
				t.Errorf("%s has opened a tablet of another range", id)
			}
		}
		if scope := c.Nodes["n3"].Catalog.Snapshot().PurgeScope; scope != nil {
			t.Errorf("the catalog still has the scope %v", scope)
		}
	})
}
