package clustertest

// Cold ranges, in a directory of the shared disk that can fail.

import (
	"context"
	"errors"
	"fmt"
	"path"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"nyala/connector/catalog"
	"nyala/connector/export/place"
	"nyala/store"
	"nyala/store/rowset"
)

// ColdTo is the destination of cold ranges, which needs AllowVault. ColdSetting is a value of range.cold.
const (
	ColdTo      = "/lake/cold"
	ColdSetting = "{after: 1d, to: " + ColdTo + ", grace: 5m}"
)

// ColdConfig is RangedConfig with ColdSetting.
var ColdConfig = RetainConfig("every: 1d, ahead: 1, cold: "+ColdSetting) + "node: {destinations: [{to: /lake}]}\n"

// ErrColdDown is the error of ColdFaults.Fail.
var ErrColdDown = errors.New("503 Service Unavailable")

// ColdFaults sits between the nodes and their cold storage. Its zero value passes all requests.
type ColdFaults struct {
	Reads atomic.Int64 // the requests for the files of rowsets
	mu    sync.Mutex
	fault func(ctx context.Context, r ColdRequest) error
}

// ColdRequest describes a request to cold storage.
type ColdRequest struct {
	Node      string
	Operation string // the name of the method of place.Place
	Name      string
}

// Set makes all later requests call fault first. They fail if it does. nil ends that.
func (f *ColdFaults) Set(fault func(context.Context, ColdRequest) error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.fault = fault
}

// Fail makes all requests fail at once.
func (f *ColdFaults) Fail() { f.Set(func(context.Context, ColdRequest) error { return ErrColdDown }) }

// Hang makes all requests wait for their deadline.
func (f *ColdFaults) Hang() {
	f.Set(func(ctx context.Context, _ ColdRequest) error { <-ctx.Done(); return ctx.Err() })
}

// Wrap is a value for Cluster.WrapCold.
func (f *ColdFaults) Wrap(node string, p place.Place) place.Place { return faultyPlace{p, f, node} }

type faultyPlace struct {
	place.Place
	faults *ColdFaults
	node   string
}

func (p faultyPlace) before(ctx context.Context, operation, name string) error {
	p.faults.mu.Lock()
	fault := p.faults.fault
	p.faults.mu.Unlock()
	if fault == nil {
		return nil
	}
	return fault(ctx, ColdRequest{p.node, operation, name})
}

func (p faultyPlace) Create(ctx context.Context, name string) (place.Upload, error) {
	if err := p.before(ctx, "Create", name); err != nil {
		return nil, err
	}
	return p.Place.Create(ctx, name)
}

func (p faultyPlace) PutNew(ctx context.Context, name string, data []byte) error {
	if err := p.before(ctx, "PutNew", name); err != nil {
		return err
	}
	return p.Place.PutNew(ctx, name, data)
}

func (p faultyPlace) Open(ctx context.Context, name string) (rowset.ReaderAt, int64, error) {
	if err := p.before(ctx, "Open", name); err != nil {
		return nil, 0, err
	}
	r, size, err := p.Place.Open(ctx, name)
	if err == nil && store.IsColdFile(path.Base(name)) {
		r = countedReader{r, &p.faults.Reads}
	}
	return r, size, err
}

// countedReader counts reads. Opening a file is not one, because a listing does that for the size.
type countedReader struct {
	rowset.ReaderAt
	reads *atomic.Int64
}

func (r countedReader) ReadAt(b []byte, off int64) (int, error) {
	r.reads.Add(1)
	return r.ReaderAt.ReadAt(b, off)
}

func (p faultyPlace) List(ctx context.Context, dir string) ([]string, error) {
	if err := p.before(ctx, "List", dir); err != nil {
		return nil, err
	}
	return p.Place.List(ctx, dir)
}

func (p faultyPlace) Sweep(ctx context.Context, dir string, garbage func(string) bool) error {
	if err := p.before(ctx, "Sweep", dir); err != nil {
		return err
	}
	return p.Place.Sweep(ctx, dir, garbage)
}

// ColdObjects returns the paths of the files of rowsets below a destination, including unfinished uploads.
func (c *Cluster) ColdObjects(to string) (paths []string) {
	c.T.Helper()
	p, err := place.Open(to, place.Options{FS: c.Shared})
	c.Must(err)
	entries, err := place.Walk(context.Background(), p, "", 3)
	c.Must(err)
	for _, e := range entries {
		if store.IsColdFile(path.Base(e.Name)) {
			paths = append(paths, path.Join(to, e.Name))
		}
	}
	return paths
}

// ColdTablets returns the sleeping tablets of a table that have all their rowsets in cold storage.
func (c *Cluster) ColdTablets(node, table string) (cold []*catalog.Tablet) {
	view := c.Nodes[node].Catalog.Snapshot()
	t, ok := view.Table(table)
	if !ok {
		return nil
	}
	for _, tablet := range view.Offloaded(t) {
		if tablet.Asleep != nil && tablet.Asleep.Cold > 0 && tablet.Asleep.Movable() == 0 && !view.IsDropped(tablet) {
			cold = append(cold, tablet)
		}
	}
	return cold
}

// AwaitCold waits until ColdTablets of n1 returns want tablets.
func (c *Cluster) AwaitCold(table string, want int) {
	c.T.Helper()
	for range 1800 {
		if len(c.ColdTablets("n1", table)) == want {
			return
		}
		time.Sleep(time.Second)
	}
	s := c.Nodes["n1"].Cluster.Status(c.T.Context())
	c.T.Fatalf("%d tablets of table %s are cold, want %d; status: %s", len(c.ColdTablets("n1", table)), table, want,
		strings.TrimSpace(fmt.Sprint(s.Reasons, s.Warnings)))
}
