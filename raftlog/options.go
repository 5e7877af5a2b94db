package raftlog

// Options and Timings of a Log.

import (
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
	Incarnation string // of the data directory: a node that lost its disk is another server
	Cluster     string // connections of other clusters are refused

	FS        vfs.FS
	Dir       string // of the WAL
	Used      bool   // there are files of tablets: an empty log was lost then, and is refused
	PageCache bool   // acknowledge without fsync; a crash of the machine loses entries

	Listener net.Listener // Log.Close closes it
	Dial     func(ctx context.Context, addr string) (net.Conn, error)
	Address  func(node string) string // the address of a node, empty if unknown

	// Preferred names the node that should lead a group, or "" for any. That node is the first to
	// stand for election after a start. nil means any.
	Preferred func(group GroupID) string

	// Watched is the group whose members act on what they apply, also those that wait for nothing.
	// 0: all are.
	Watched GroupID

	// Gone tells whether a node was lost for good, or replaced, with this incarnation. If it runs all the
	// same, the groups here do not listen to it: together with others it might lead members of before a
	// recovery. nil: none was.
	Gone func(node, incarnation string) bool

	// ClusterID returns the cluster that this node's state belongs to, the zero value while it has
	// none. Peers with another id are rejected. nil: it never has one.
	ClusterID func() ClusterID

	// Knows reports whether a node is, or was, a member of the cluster with this incarnation. It decides
	// about peers that show no cluster id. nil: none is.
	Knows func(node, incarnation string) bool

	// RejectOlder reports whether releases that show no credentials are rejected. nil: they are not.
	RejectOlder func() bool

	// VotesFrom returns, for a replica here that is joining, the index of committed members among which
	// it has no vote; otherwise 0. It must not be older than the replica's last removal. nil: no replica
	// that was dropped joins again.
	VotesFrom func(group GroupID) uint64

	// Files opens a file of a group at an offset, for another node. nil: there are none.
	Files func(group GroupID, name string, off int64) (io.ReadCloser, error)
	// Requests answers the calls of other nodes. nil: they are refused.
	Requests func(ctx context.Context, from string, method uint8, body []byte) ([]byte, error)
	// HTTP takes a connection over which another node will ask by HTTP, and closes it in the end.
	// It must not block. nil: none is taken.
	HTTP func(net.Conn)

	// AwaitMemory waits until there is memory for more entries, or ctx is done. Large entries of
	// other nodes wait for it, but only for a while: the entry that frees memory may be behind
	// them. nil: there always is memory.
	AwaitMemory func(ctx context.Context) error
	// Deprecated: use AwaitMemory, which takes precedence.
	Room func(ctx context.Context) error

	SegmentBytes int64 // of the WAL; 0 means the WAL's default
	CacheBytes   int64 // of entries that stay in memory; 0 means the WAL's default
	AppendMax    int   // entries in one append, which are in memory at once; 0 means 64

	SlowWrite    time.Duration // a write that takes so long costs this node its leaderships; 0 means 1s
	WriteTimeout time.Duration // of one write and sync of the WAL; 0 means the WAL's default
	Timings      Timings

	OnSync  func(took time.Duration, bytes int64) // called after each write and sync of the WAL; must be quick
	Logger  *slog.Logger                          // nil: nothing is logged
	Reached func(Point)                           // called at each Point; only tests set it

	test switches
}

// Timings are the clocks of the groups. The zero value of each means its default.
type Timings struct {
	// Heartbeat is the heartbeat limit: a follower that hears no leader for so long, up to twice
	// that, stands for election. 0 means 500ms.
	Heartbeat time.Duration
	Commit    time.Duration // followers of an idle watched group learn of the last commit so soon; 0 means 200ms
	Append    time.Duration // limit for the answer to an append, plus 1s for each MiB; 0 means 10s
	Install   time.Duration // limit for a manifest and the fetching of its files; 0 means 1h
	Stall     time.Duration // limit for the next frame of a file; 0 means 30s
	PinGrace  time.Duration // the log is not cut for so long after a manifest was sent; 0 means 10s
	Retain    time.Duration // a living follower that lags keeps the log from being cut for so long; 0 means 1m
	Transfer  time.Duration // limit for a transfer of leadership or a change of members; 0 means 10s
	Watchdog  time.Duration // a leader that sends a follower no entries for so long hands over; 0 means 15s
}

func (t Timings) withDefaults() Timings {
	for _, f := range []struct {
		value *time.Duration
		def   time.Duration
	}{
		{&t.Heartbeat, 500 * time.Millisecond}, {&t.Commit, 200 * time.Millisecond}, {&t.Append, 10 * time.Second},
		{&t.Install, time.Hour}, {&t.Stall, 30 * time.Second}, {&t.PinGrace, 10 * time.Second},
		{&t.Retain, time.Minute}, {&t.Transfer, 10 * time.Second}, {&t.Watchdog, 15 * time.Second},
	} {
		if *f.value == 0 {
			*f.value = f.def
		}
	}
	return t
}

// tick is how long a heartbeat waits for those of other groups to the same peer.
func (t Timings) tick() time.Duration { return t.Heartbeat / 10 }

// commitLater is Commit for groups that nobody watches. Each time takes a message and its answer, for
// each follower of each group.
func (t Timings) commitLater() time.Duration { return 5 * t.Commit }

// ping is how often a quiet connection is tried, silence how long a peer may say nothing at all.
func (t Timings) ping() time.Duration    { return 2 * t.Heartbeat }
func (t Timings) silence() time.Duration { return 8 * t.Heartbeat }

func (o Options) validate() error {
	var errs []error
	for _, f := range []struct {
		name    string
		missing bool
	}{
		{"Node", o.Node == ""}, {"Incarnation", o.Incarnation == ""}, {"Cluster", o.Cluster == ""}, {"FS", o.FS == nil}, {"Dir", o.Dir == ""},
		{"Listener", o.Listener == nil}, {"Dial", o.Dial == nil}, {"Address", o.Address == nil},
	} {
		if f.missing {
			errs = append(errs, fmt.Errorf("raftlog: options: %s is missing", f.name))
		}
	}
	if strings.Contains(o.Node+o.Incarnation, "#") {
		errs = append(errs, fmt.Errorf("raftlog: options: node %q, incarnation %q: want no #", o.Node, o.Incarnation))
	}
	if o.Timings.Heartbeat < 0 || o.Timings.Heartbeat > 0 && o.Timings.Heartbeat < 50*time.Millisecond {
		errs = append(errs, fmt.Errorf("raftlog: options: Timings.Heartbeat is %v, want at least 50ms", o.Timings.Heartbeat))
	}
	return errors.Join(errs...)
}

// switches are for the tests of this package. They turn safeguards off, to show that each is
// needed, and bring in faults.
type switches struct {
	rules      uint32 // bit n: without rule n
	noPipeline bool
	storeLogs  func(GroupID) error // asked before each append to the log
}

func (s switches) without(rule int) bool { return s.rules&(1<<rule) != 0 }
