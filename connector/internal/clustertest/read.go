package clustertest

// Reads of tables, and assertions on their rows.

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"nyala/connector/catalog"
	"nyala/connector/internal/node"
	"nyala/connector/read"
	"nyala/connector/read/query"
	"nyala/store"
	"nyala/store/batch"
	"nyala/store/schema"
)

// Count queries a node for the number of rows at a timestamp; 0 means now.
func (c *Cluster) Count(id string, at int64) (rows, timestamp int64) {
	c.T.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
	defer cancel()
	r, err := c.Nodes[id].Reader.Rows(ctx, "events", query.Request{Count: true, At: at})
	if err != nil {
		c.T.Fatalf("node %s: count as of %d: %v", id, at, err)
	}
	defer r.Stream.Close()
	for {
		b, err := r.Stream.Next()
		if err != nil {
			return rows, r.Timestamp
		}
		rows += int64(b.Rows)
	}
}

// EventsTable returns the table events from the catalog of n1.
func (c *Cluster) EventsTable() *catalog.Table {
	t, _ := c.Nodes["n1"].Catalog.Snapshot().Table("events")
	return t
}

// Rows reads the entire table from one node.
func (c *Cluster) Rows(id string) (map[int64]int, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
	defer cancel()
	r, err := c.Nodes[id].Reader.Rows(ctx, "events", query.Request{Columns: []string{"kafka_partition", "kafka_offset", "text"}})
	if err != nil {
		return nil, err
	}
	defer r.Stream.Close()
	out := map[int64]int{}
	err = read.Each(r.Stream, func(b *batch.Batch) error {
		for i := range b.Rows {
			out[b.Columns[0].Int(i)<<40|b.Columns[1].Int(i)]++
		}
		return nil
	})
	return out, err
}

// Await waits, in the bubble's time, until the table has want rows, each offset once.
func (c *Cluster) Await(id string, want int) {
	c.T.Helper()
	var got map[int64]int
	var err error
	for range 600 {
		if got, err = c.Rows(id); err == nil && len(got) == want {
			break
		}
		time.Sleep(100 * time.Millisecond)
	}
	if err != nil || len(got) != want {
		c.T.Fatalf("node %s: got %d offsets, %v, want %d; status %+v",
			id, len(got), err, want, c.Nodes[id].Cluster.Status(context.Background()).Reasons)
	}
	for at, times := range got {
		if times != 1 {
			c.T.Fatalf("partition %d offset %d is there %d times", at>>40, at&(1<<40-1), times)
		}
	}
}

// EventsSchema returns the newest schema of the table events in a node's catalog.
func (c *Cluster) EventsSchema(id string) *schema.Schema {
	table, _ := c.Nodes[id].Catalog.Snapshot().Table("events")
	return table.Newest()
}

// WantEvents compares columns of the table events with lines of text, in any order.
func (c *Cluster) WantEvents(id string, want []string, columns ...string) {
	c.T.Helper()
	got, err := c.Table(id, "events", columns...)
	slices.Sort(got)
	if err != nil || !slices.Equal(got, slices.Sorted(slices.Values(want))) {
		c.T.Fatalf("%s: got %v, %v\nwant %v", id, got, err, want)
	}
}

// Table reads all of a table as text, a line for each row.
func (c *Cluster) Table(id, table string, columns ...string) ([]string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
	defer cancel()
	r, err := c.Nodes[id].Reader.Rows(ctx, table, query.Request{Columns: columns, Order: query.OrderKey})
	if err != nil {
		return nil, err
	}
	defer r.Stream.Close()
	return TableRows(r.Stream, r.Columns...)
}

// TableRows reads rows as texts. It needs their columns if one is nested.
func TableRows(in query.Stream, columns ...schema.Column) (out []string, err error) {
	err = read.Each(in, func(b *batch.Batch) error {
		for row := range b.Rows {
			var cells []string
			for i := range b.Columns {
				c := &schema.Column{Type: b.Columns[i].Type}
				if columns != nil {
					c = &columns[i]
				}
				cells = append(cells, string(c.AppendText(nil, b.Columns[i].Value(row))))
			}
			out = append(out, strings.Join(cells, "|"))
		}
		return nil
	})
	return out, err
}

// AwaitTables waits until a node is ready, and can route rows to the table events.
func (c *Cluster) AwaitTables(id string) {
	c.T.Helper()
	for range 600 {
		if n := c.Nodes[id]; n != nil {
			if l, err := n.Router.Layout("events"); err == nil && len(l.Ranges) > 0 {
				if _, err := n.Router.Layout(schema.ReplaysTable); err == nil && n.Local.NotReady() == "" {
					return
				}
			}
		}
		time.Sleep(100 * time.Millisecond)
	}
	c.T.Fatalf("node %s has no tables", id)
}

// WantColumn compares the sorted values of a column.
func (c *Cluster) WantColumn(table, column string, want ...string) {
	c.T.Helper()
	got, err := c.Table("n1", table, column)
	slices.Sort(got)
	if err != nil || !slices.Equal(got, want) {
		c.T.Fatalf("%s of %s: got %q, %v, want %q", column, table, got, err, want)
	}
}

// ReadAt reads columns of a table on a node, at a timestamp or, for 0, now. It returns the timestamp.
func (c *Cluster) ReadAt(id, table string, at int64, columns []string, limit time.Duration) (query.Stream, int64, error) {
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	r, err := c.Nodes[id].Reader.Rows(ctx, table, query.Request{Columns: columns, At: at})
	if err != nil {
		cancel()
		return nil, 0, err
	}
	return &canceled{r.Stream, cancel}, r.Timestamp, nil
}

// canceled is a stream that cancels its context when it is closed.
type canceled struct {
	query.Stream
	cancel context.CancelFunc
}

func (c *canceled) Close() error {
	defer c.cancel()
	return c.Stream.Close()
}

// UpToDate waits until a node's replica has all rows up to a settled timestamp. A sleeping tablet
// always has.
func UpToDate(n *node.Node, id catalog.TabletID, at int64) (*store.Tablet, error) {
	for end := time.Now().Add(time.Minute); ; time.Sleep(100 * time.Millisecond) {
		t, ok := n.Catalog.Snapshot().Tablet(id)
		replica, err := n.Replicas.OpenTablet(id)
		if ok && err == nil {
			closed, _ := replica.Closed()
			if t.Asleep != nil && t.Asleep.Closed == closed || replica.LastTimestamp() >= at {
				return replica, nil
			}
		}
		if time.Now().After(end) {
			return nil, fmt.Errorf("tablet %d of %s is behind %d: %+v, %v", id, n.Identity.Node, at, t, err)
		}
	}
}

// AwaitTexts waits until the table has these rows, each as id|text, in any order.
func (c *Cluster) AwaitTexts(id string, want ...string) {
	c.T.Helper()
	slices.Sort(want)
	for tries := 0; ; tries++ {
		got, err := c.Table(id, "events", "id", "text")
		slices.Sort(got)
		if err == nil && slices.Equal(got, want) {
			return
		}
		if tries == 120 {
			c.T.Fatalf("got %q %v, want %q", got, err, want)
		}
		time.Sleep(time.Second)
	}
}
