package export

import (
	"context"
	"math"
	"testing"
	"time"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/read"
	"nyala/store"
	"nyala/store/schema"
)

// swapping is a node whose catalog changes with the first barrier.
type swapping struct {
	read.Node
	view, next *catalog.Snapshot
}

func (n *swapping) Catalog() *catalog.Snapshot           { return n.view }
func (n *swapping) Clock() int64                         { return 0 }
func (n *swapping) Checkpoints() []catalog.Checkpoint    { return nil }
func (n *swapping) Offsets(context.Context) []api.Offset { return nil }

func (n *swapping) Barrier(context.Context, int64) (*catalog.Snapshot, error) {
	n.view = n.next
	return n.view, nil
}

// With the identity of the retired table, a first export would claim the destination, and all later
// ones would fail.
func TestSnapshotKeepsItsOriginAcrossASwap(t *testing.T) {
	before := catalog.Table{ID: 12, Rebuilt: catalog.Rebuilt{Origin: 8, Schema: 3}}
	before.Name, before.Schema = "events", &schema.Schema{}
	before.Floor = math.MinInt64
	retired := before
	retired.Name, retired.Retired, retired.Rebuilt.Origin = "events_before_4", true, 0
	viewOf := func(t *catalog.Table) *catalog.Snapshot {
		return &catalog.Snapshot{Cluster: catalog.Cluster{ID: "c"}, Tables: []*catalog.Table{t}}
	}
	node := &swapping{view: viewOf(&before), next: viewOf(&retired)}
	server := Server{Reader: read.New(read.Options{
		Node: node, Now: time.Now, Budget: &store.Budget{}, Go: func(f func(context.Context)) { go f(t.Context()) },
	})}
	got, err := server.Snapshot(t.Context(), "events", 0)
	if err != nil || got.TableID != "c/12" || got.Origin != "c/8" || got.FirstSchema != 3 {
		t.Errorf("got %+v, %v, want table c/12 with the origin c/8 and the first schema 3", got, err)
	}
}
