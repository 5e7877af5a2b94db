package clustertest

// Cold ranges, in a directory of the shared disk that can fail.

import (
	"bytes"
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
	"nyala/store/vfs"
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

// ErrColdResponseLost is the error of a request that takes effect nevertheless.
var ErrColdResponseLost = errors.New("connection reset by peer")

// ColdLate is the error of a request that takes effect so long after it has failed.
type ColdLate time.Duration

func (ColdLate) Error() string { return "i/o timeout" }

// ColdFaults sits between the nodes and their cold storage. Its zero value passes all requests.
type ColdFaults struct {
	Reads atomic.Int64 // the requests for the files of rowsets
	// Shared is Cluster.Shared. Only ColdLate needs it, because the request's node may be dead by then.
	Shared vfs.FS
	// Arrived, if set, is called when a late request takes effect.
	Arrived func(ColdRequest)

	late  sync.WaitGroup
	mu    sync.Mutex
	fault func(ctx context.Context, r ColdRequest) error
}

// ColdRequest describes a request to cold storage.
type ColdRequest struct {
	Node      string
	Operation string // the name of the method of place.Place, or Commit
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

// AwaitLate waits until all late requests have taken effect.
func (f *ColdFaults) AwaitLate() { f.late.Wait() }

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

// change sends a request that changes the destination.
func (p faultyPlace) change(ctx context.Context, operation, name string, do func(context.Context, place.Place) error) error {
	return p.outcome(ctx, p.before(ctx, operation, name), ColdRequest{p.node, operation, name}, do)
}

// outcome lets a request take effect now, later or never, depending on its fault.
func (p faultyPlace) outcome(ctx context.Context, fault error, r ColdRequest, do func(context.Context, place.Place) error) error {
	if fault == nil {
		return do(ctx, p.Place)
	}
	if errors.Is(fault, ErrColdResponseLost) {
		_ = do(ctx, p.Place) // its own error is lost too
	}
	if delay, isLate := errors.AsType[ColdLate](fault); isLate {
		p.faults.late.Go(func() {
			time.Sleep(time.Duration(delay))
			if p.faults.Arrived != nil {
				p.faults.Arrived(r)
			}
			direct, _ := place.Open(p.URI(""), place.Options{FS: p.faults.Shared, SharesNames: true})
			_ = do(context.Background(), direct) // nobody waits for the response
		})
	}
	return fault
}

func (p faultyPlace) Create(ctx context.Context, name string) (place.Upload, error) {
	if err := p.before(ctx, "Create", name); err != nil {
		return nil, err
	}
	u, err := p.Place.Create(ctx, name)
	if err != nil {
		return nil, err
	}
	return &faultyUpload{Upload: u, ctx: ctx, to: p, name: name}, nil
}

type faultyUpload struct {
	place.Upload
	ctx     context.Context
	to      faultyPlace
	name    string
	content []byte
}

func (u *faultyUpload) Write(b []byte) (int, error) {
	u.content = append(u.content, b...)
	return u.Upload.Write(b)
}

// Commit leaves the upload unfinished if it fails, as in a bucket that cannot be reached. A late one is like a
// single PUT, which no listing shows before it has arrived.
func (u *faultyUpload) Commit() error {
	fault := u.to.before(u.ctx, "Commit", u.name)
	do := func(context.Context, place.Place) error { return u.Upload.Commit() }
	if _, isLate := errors.AsType[ColdLate](fault); isLate {
		_ = u.Abort() // it fails on a dead node
		do = func(ctx context.Context, p place.Place) error {
			return place.Write(ctx, p, u.name, bytes.NewReader(u.content))
		}
	}
	return u.to.outcome(u.ctx, fault, ColdRequest{u.to.node, "Commit", u.name}, do)
}

func (p faultyPlace) PutNew(ctx context.Context, name string, data []byte) error {
	return p.change(ctx, "PutNew", name, func(ctx context.Context, p place.Place) error { return p.PutNew(ctx, name, data) })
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

// Sweep selects its files at once. If it is late, only their deletion is.
func (p faultyPlace) Sweep(ctx context.Context, dir string, garbage func(string) bool) error {
	selected := map[string]bool{}
	if err := p.Place.Sweep(ctx, dir, func(name string) bool { selected[name] = garbage(name); return false }); err != nil {
		return err
	}
	return p.change(ctx, "Sweep", dir, func(ctx context.Context, p place.Place) error {
		return p.Sweep(ctx, dir, func(name string) bool { return selected[name] })
	})
}

func (p faultyPlace) AbortUploads(ctx context.Context, dir string, garbage func(string) bool) error {
	return p.change(ctx, "AbortUploads", dir, func(ctx context.Context, p place.Place) error {
		return p.(place.Aborter).AbortUploads(ctx, dir, garbage)
	})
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
