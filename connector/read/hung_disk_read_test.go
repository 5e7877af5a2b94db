package read_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"nyala/connector/internal/clustertest"
	"nyala/connector/read/query"
	"nyala/store/vfs"
)

// TestReadFromHungDisk reads through a node whose disk hangs on reads: the rows come from the other
// replicas. If the table has no other replica, the read still ends at the reader's timeout.
func TestReadFromHungDisk(t *testing.T) {
	for _, replicas := range []int{3, 1} {
		synctest.Test(t, func(t *testing.T) {
			c := clustertest.New(t, 3, replicas, 1)
			c.StartAll()
			c.Produce(0, 2000)
			c.Await("n1", 2000)
			var holder string // holds the table's first tablet
			for id, n := range c.Nodes {
				if err := n.Checkpoint(context.Background()); err != nil {
					t.Fatal(err)
				}
				table, _ := n.Catalog.Snapshot().Table("events")
				if n.Replicas.Get(table.Partitions[0].Tablets[0]) != nil {
					holder = id
				}
			}
			d := c.Disks[holder]
			d.Hang = make(chan struct{})
			d.Add(vfs.Rule{Op: vfs.OpRead, Path: "*.parquet", Hang: d.Hang})
			begin := time.Now()
			rows, err := c.Rows(holder)
			switch took := time.Since(begin); {
			case replicas == 3 && (err != nil || len(rows) != 2000):
				t.Errorf("%d rows, %v, want 2000", len(rows), err)
			case replicas == 1 && err == nil:
				t.Error("rows of a disk that does not answer")
			case took > 21*time.Second:
				t.Errorf("%d replicas: the answer took %v", replicas, took)
			}
			ctx, cancel := context.WithTimeout(context.Background(), time.Second)
			defer cancel()
			r, err := c.Nodes[holder].Reader.Rows(ctx, "events", query.Request{Columns: []string{"text"}})
			for err == nil {
				_, err = r.Stream.Next()
			}
			if !errors.Is(err, context.DeadlineExceeded) && replicas == 1 {
				t.Errorf("read with a deadline: %v", err)
			}
			if r != nil {
				r.Stream.Close()
			}
			d.Heal()
			c.Await("n1", 2000)
			c.StopAll()
		})
	}
}

// TestSlowScanIsNotAHungDisk: a read may take long to find its first row. With one replica, some
// tablets are read locally and some remotely.
func TestSlowScanIsNotAHungDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const files, each = 3, 200
		c := clustertest.New(t, 3, 1, 1)
		c.StartAll()
		defer c.StopAll()
		for file := range files {
			var values []string
			for id := file * each; id < (file+1)*each; id++ {
				values = append(values, fmt.Sprintf(`{"tenant":%d,"id":%d,"text":"%c%d"}`, id%7, id, "az"[id%2], id))
			}
			c.ProduceValues(values...)
			c.Await("n1", (file+1)*each)
			for _, n := range c.Nodes {
				if err := n.Checkpoint(t.Context()); err != nil {
					t.Fatal(err)
				}
			}
		}
		for _, d := range c.Disks {
			d.Add(vfs.Rule{Op: vfs.OpRead, Path: "*.parquet", Delay: 1400 * time.Millisecond})
			defer d.Heal()
		}
		begin := time.Now()
		r, err := c.Nodes["n1"].Reader.Rows(t.Context(), "events", query.Request{Where: []string{"text = 'm'"}})
		if err != nil {
			t.Fatal(err)
		}
		defer r.Stream.Close()
		if _, err := r.Stream.Next(); err != io.EOF || time.Since(begin) < 4*time.Second {
			t.Errorf("got %v after %s, want the end after a long search", err, time.Since(begin))
		}
	})
}
