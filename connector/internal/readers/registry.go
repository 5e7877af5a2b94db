package readers

// The open reads, and those that may continue.

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"nyala/connector/catalog"
)

const (
	// LongAfter is the age of its timestamp from which a read is long. No table's history is shorter.
	LongAfter = 30 * time.Second
	// PauseMax is how long a reader may pause between two reads, as an export does between two tablets.
	PauseMax = 10 * time.Minute
	// heldAtMost ends the hold of any read, because unbounded history would fill the disk.
	heldAtMost = 24 * time.Hour
)

// Registry has the reads of one node. The zero value is empty, and a nil Registry ignores reads. It is safe
// for concurrent use.
type Registry struct {
	mu struct {
		sync.Mutex
		reads map[*Read]struct{}
		count uint64
	}
}

// Read is a read of one table as of one time.
type Read struct {
	of     *Registry
	ctx    context.Context // identifies the reader, which is looked up only for a long read
	what   string
	table  catalog.TableID
	at     catalog.Micros
	number uint64 // in the order of Begin

	// Registry.mu guards these.
	long  bool      // set by Long
	until time.Time // set by End
}

// Begin registers a read. what describes it, such as "a scan". The caller calls End.
func (g *Registry) Begin(ctx context.Context, what string, table catalog.TableID, at int64) *Read {
	if g == nil {
		return nil
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.mu.reads == nil {
		g.mu.reads = map[*Read]struct{}{}
	}
	g.mu.count++
	r := &Read{of: g, ctx: ctx, what: what, table: table, at: catalog.Micros(at), number: g.mu.count}
	g.mu.reads[r] = struct{}{}
	return r
}

// End ends a read. If it was long, it still holds its table during pause, in which its client may continue
// with another request. The read of a job does so for PauseMax, or until the job ends.
func (r *Read) End(pause time.Duration) {
	if r == nil {
		return
	}
	r.of.mu.Lock()
	defer r.of.mu.Unlock()
	switch {
	case !r.long:
		delete(r.of.mu.reads, r)
	case jobOf(r.ctx) != nil:
		r.until = time.Now().Add(PauseMax)
	default:
		r.until = time.Now().Add(pause)
	}
}

func (r *Read) hasEnded() bool { return !r.until.IsZero() }

func (r *Read) isOver() bool {
	j := jobOf(r.ctx)
	return r.hasEnded() && (!time.Now().Before(r.until) || j != nil && j.ctx.Err() != nil)
}

// Long returns the hold of each table's oldest long read, oldest first, and without Node and Until. It omits
// the reads of a rebuild, which has its own hold. client describes who sent a request, or returns "".
func (g *Registry) Long(now time.Time, rebuild *catalog.Rebuild, client func(context.Context) string) (holds []catalog.HoldTable) {
	for _, r := range g.markLong(now) {
		ofRebuild := rebuild != nil && r.table == rebuild.Old && r.at == rebuild.Pass.At
		if ofRebuild || slices.ContainsFunc(holds, func(h catalog.HoldTable) bool { return h.Table == r.table }) {
			continue
		}
		h := catalog.HoldTable{Table: r.table, At: r.at, Reader: r.what}
		if j := jobOf(r.ctx); j != nil {
			h.Reader, h.Job = "job "+j.id, j.id
		} else if who := client(r.ctx); who != "" {
			h.Reader += " by " + who
		}
		h.Paused = r.hasEnded() && h.Job == ""
		holds = append(holds, h)
	}
	return holds
}

// markLong returns copies of the long reads, by timestamp. Among equal ones, those that are open come first.
func (g *Registry) markLong(now time.Time) (long []Read) {
	g.mu.Lock()
	defer g.mu.Unlock()
	maps.DeleteFunc(g.mu.reads, func(r *Read, _ struct{}) bool { return r.isOver() })
	for r := range g.mu.reads {
		if age := now.Sub(time.UnixMicro(int64(r.at))); age >= LongAfter && age < heldAtMost {
			r.long = true
			long = append(long, *r)
		}
	}
	slices.SortFunc(long, func(a, b Read) int {
		return cmp.Or(cmp.Compare(a.at, b.at), a.until.Compare(b.until), cmp.Compare(a.number, b.number))
	})
	return long
}

type jobKey struct{}

type job struct {
	id  string
	ctx context.Context
}

// OfJob returns a context whose reads belong to a job. They hold nothing once they and ctx have ended.
func OfJob(ctx context.Context, id string) context.Context {
	return context.WithValue(ctx, jobKey{}, &job{id, ctx})
}

func jobOf(ctx context.Context) *job {
	j, _ := ctx.Value(jobKey{}).(*job)
	return j
}
