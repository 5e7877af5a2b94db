package read

// Reader, and what it needs of the node that it runs on.

import (
	"cmp"
	"context"
	"log/slog"
	"net/http"
	"net/url"
	"sync"
	"time"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/raftlog"
	"nyala/store"
)

// Node is what reads ask of the node that they run on.
type Node interface {
	// Catalog returns the catalog as this node knows it. Other nodes may know a later one.
	Catalog() *catalog.Snapshot
	// Clock returns a time, in microseconds since 1970. Each range that a view of the catalog lacks,
	// if it is taken after the call, begins at that time or later.
	Clock() int64
	// Barrier returns a catalog that has all that was committed before the call. What is made after
	// it is stamped later than at, which is in microseconds since 1970.
	Barrier(ctx context.Context, at int64) (*catalog.Snapshot, error)
	// Checkpoints returns where the next owner of each source starts. All records below are
	// decided.
	Checkpoints() []catalog.Checkpoint
	// Offsets returns how far the cluster has read each partition of Kafka.
	Offsets(ctx context.Context) []api.Offset
	// Replica returns this node's replica of a tablet; false: it has none, or does not run it yet.
	Replica(id catalog.TabletID) (Replica, bool)
	// Asleep opens this node's replica of a tablet whose group does not run; nil: it has none, or the
	// tablet is about to run. It may be closed as soon as nobody has asked for it for a while.
	Asleep(id catalog.TabletID) (*store.Tablet, error)
	// Propose appends an entry to a tablet's log, wherever its leader is, and returns what applying
	// it answered.
	Propose(ctx context.Context, id catalog.TabletID, entry []byte) ([]byte, error)
	// Ask sends a GET to one of the routes that nodes have for each other. The caller closes the
	// answer's body.
	Ask(ctx context.Context, node *catalog.Node, path string, query url.Values) (*http.Response, error)
}

// Replica is a tablet's replica on this node.
type Replica struct {
	Tablet *store.Tablet
	Group  *raftlog.Group // nil: it does not run, because the tablet sleeps
}

// Options are what a Reader is made from.
type Options struct {
	Node    Node
	Member  catalog.Member // this node, as the catalog names it
	Budget  *store.Budget  // counts the memory of reads
	Now     func() time.Time
	Logger  *slog.Logger
	Go      func(func(ctx context.Context)) // runs a function in a goroutine; the node ends ctx and waits for it when it closes
	Scanned func(rows int)                  // is told of the rows that tablets gave
	Reading func(at int64) (done func())    // is told of each read of a replica here as of a time, and of its end
	// Order puts those replicas last whose nodes may not answer; nil: none.
	Order func([]catalog.Replica) []catalog.Replica
	// QueueMax is how many of users' reads may wait for memory, each with its connection; 0 means 1024.
	QueueMax int
}

// Reader reads tables. Any number of goroutines may use it.
type Reader struct {
	Options
	admission *admission
	rounds    *rounds
	mu        struct {
		sync.Mutex
		reached map[catalog.TabletID]int64 // the latest timestamp that a tablet has answered
	}
}

// New makes a Reader.
func New(o Options) *Reader {
	r := &Reader{Options: o, admission: newAdmission(o.Budget, cmp.Or(o.QueueMax, queueMax))}
	r.rounds = newRounds(o.Go, r.settleNow)
	r.mu.reached = map[catalog.TabletID]int64{}
	return r
}

// Waiting says why reads wait, "" if none does.
func (r *Reader) Waiting() string { return r.admission.reason() }
