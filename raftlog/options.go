package raftlog

// Options and Timings of a Log.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"strings"
	"time"

	"nyala/store/vfs"
)

// Options configure a Log. Node, Incarnation, Cluster, FS, Dir, Listener, Dial and Address are
// required.
type Options struct {
	Node        string // this node's name
	Incarnation string // identifies the data directory: a node that lost its disk is a new server
	Cluster     string // connections from other clusters are rejected

	FS        vfs.FS
	Dir       string // the WAL's directory
	Used      bool   // tablet files exist, so an empty log means data loss and is rejected
	PageCache bool   // acknowledge without fsync; a machine crash loses entries

	Listener net.Listener // Log.Close closes it
	Dial     func(ctx context.Context, addr string) (net.Conn, error)
	Address  func(node string) string // the address of a node, empty if unknown

	// Authorize returns an error unless an accepted connection may act as the node that its hello
	// names. The dialler receives the error's text. nil accepts all.
	Authorize func(conn net.Conn, node string) error

	// Preferred returns the node that should lead a group, or "" for any. That node campaigns first
	// after a start. nil means any.
	Preferred func(group GroupID) string

	// Watched is the group whose members react to applied entries even when no caller is waiting
	// for them. 0 means all groups.
	Watched GroupID

	// Gone reports whether this incarnation of a node was permanently lost or replaced. If it runs
	// anyway, the local groups ignore it: together with others, it could lead under the membership
	// from before a recovery. nil means that none is gone.
	Gone func(node, incarnation string) bool
	// Lost reports whether a recovery has declared this incarnation lost, and none has replaced it. The
	// handshake rejects it, because its logs may have other entries with the same terms. It may be nil.
	Lost func(node, incarnation string) bool

	// ClusterID returns the cluster that this node's state belongs to, or the zero value while it
	// has none. Peers with another id are rejected. nil means that it never has one.
	ClusterID func() ClusterID

	// Knows reports whether this incarnation of a node is, or was, a member of the cluster. It
	// decides on peers that present no cluster id. nil means that none is.
	Knows func(node, incarnation string) bool

	// Format is the newest data format that this node supports, which it presents to its peers.
	// FormatMin returns the one that a peer must present; nil means 0.
	Format    int
	FormatMin func() int

	// VotesFrom returns, for a joining local replica, the index of a committed membership in which
	// it is not a voter, and otherwise 0. The index must not precede the replica's last removal.
	// nil means that a dropped replica never rejoins.
	VotesFrom func(group GroupID) uint64

	// Files opens a group's file at an offset, for another node. nil means that there are no files.
	Files func(group GroupID, name string, off int64) (io.ReadCloser, error)
	// Requests serves calls from other nodes. If it is nil, calls are rejected.
	Requests func(ctx context.Context, from string, method uint8, body []byte) ([]byte, error)
	// OnReport receives what another node has passed to SetReport, with each ping or response. It may
	// keep the report, and must not block. nil ignores reports.
	OnReport func(node string, report []byte)
	// HTTP takes ownership of a connection on which another node will send HTTP requests, and
	// eventually closes it. It must not block. If it is nil, such connections are not served.
	HTTP func(net.Conn)

	// AwaitMemory waits until there is memory for more entries, or ctx is done. Large entries from
	// other nodes wait for it, but only for a bounded time, because the entry that frees memory may
	// be queued after them. nil means no limit.
	AwaitMemory func(ctx context.Context) error

	SegmentBytes int64 // size of a WAL segment; 0 means the WAL's default
	CacheBytes   int64 // size of the entry cache; 0 means the WAL's default
	AppendMax    int   // entries per append, all held in memory at once; 0 means 64

	SlowWrite    time.Duration // after a write this slow, the node gives up its leaderships; 0 means 1s
	WriteTimeout time.Duration // for one WAL write and sync; 0 means the WAL's default
	Timings      Timings

	OnSync  func(took time.Duration, bytes int64) // called after each WAL write and sync; must be fast
	Logger  *slog.Logger                          // nil disables logging
	Reached func(Point)                           // called at each failpoint; only tests set it
	Yield   func()                                // waits for a CPU; nil means runtime.Gosched; only tests set it

	test switches
}

// Timings are the groups' timeouts and intervals. A zero field means its default.
type Timings struct {
	// Heartbeat is how late a node's heartbeat may be. Nodes send one every half of this, so a node
	// counts as failed after one and a half times this long without a message. 0 means 500ms.
	Heartbeat time.Duration
	Commit    time.Duration // delay until followers of an idle watched group learn the commit index; 0 means 200ms
	Append    time.Duration // timeout of an append, plus 1s per MiB; 0 means 10s
	Install   time.Duration // timeout for sending a manifest and fetching its files; 0 means 1h
	Stall     time.Duration // timeout for the next frame of a file; 0 means 30s
	PinGrace  time.Duration // how long the log after a manifest is kept once that was sent; 0 means 10s
	Retain    time.Duration // how long a live follower whose lag does not shrink can block a truncation; 0 means 1m
	Transfer  time.Duration // timeout of a leadership transfer or membership change; 0 means 10s
	Watchdog  time.Duration // a leader resigns after sending a follower no entries for this long; 0 means 15s
}

func (t Timings) withDefaults() Timings {
	t.Heartbeat = cmp.Or(t.Heartbeat, 500*time.Millisecond)
	t.Commit = cmp.Or(t.Commit, 200*time.Millisecond)
	t.Append = cmp.Or(t.Append, 10*time.Second)
	t.Install = cmp.Or(t.Install, time.Hour)
	t.Stall = cmp.Or(t.Stall, 30*time.Second)
	t.PinGrace = cmp.Or(t.PinGrace, 10*time.Second)
	t.Retain = cmp.Or(t.Retain, time.Minute)
	t.Transfer = cmp.Or(t.Transfer, 10*time.Second)
	t.Watchdog = cmp.Or(t.Watchdog, 15*time.Second)
	return t
}

// beat is the interval of heartbeats, and failure is the silence after which a node counts as failed.
func (t Timings) beat() time.Duration    { return t.Heartbeat / 2 }
func (t Timings) failure() time.Duration { return t.beat() + t.Heartbeat }

// commitLater replaces Commit for unwatched groups. A write that no other follows within it
// costs another round trip per follower.
func (t Timings) commitLater() time.Duration { return 5 * t.Commit }

// ping is the keepalive interval of a connection, and silence is its read timeout.
func (t Timings) ping() time.Duration    { return 2 * t.Heartbeat }
func (t Timings) silence() time.Duration { return 8 * t.Heartbeat }

func (o Options) validate() error {
	var errs []error
	for _, f := range []struct {
		name    string
		missing bool
	}{
		{"Node", o.Node == ""}, {"Incarnation", o.Incarnation == ""}, {"Cluster", o.Cluster == ""}, {"FS", o.FS == nil},
		{"Dir", o.Dir == ""},
		{"Listener", o.Listener == nil}, {"Dial", o.Dial == nil}, {"Address", o.Address == nil},
	} {
		if f.missing {
			errs = append(errs, fmt.Errorf("raftlog: options: %s is missing", f.name))
		}
	}
	if strings.Contains(o.Node+o.Incarnation, "#") {
		errs = append(errs, fmt.Errorf("raftlog: options: node %q, incarnation %q: want no #", o.Node, o.Incarnation))
	}
	if o.Timings.Heartbeat < 0 || (o.Timings.Heartbeat > 0 && o.Timings.Heartbeat < 50*time.Millisecond) {
		errs = append(errs, fmt.Errorf("raftlog: options: Timings.Heartbeat is %v, want at least 50ms", o.Timings.Heartbeat))
	}
	return errors.Join(errs...)
}

// switches are for this package's tests. They disable safeguards, to show that each is needed, and
// inject faults.
type switches struct {
	rules      uint32 // bit n disables rule n
	noPipeline bool
	storeLogs  func(GroupID) error // called before each append to the log
}

func (s switches) without(rule int) bool { return s.rules&(1<<rule) != 0 }
