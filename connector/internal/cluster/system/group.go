package system

// This node's access to the system group, whose log carries the catalog's commands.

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"nyala/connector/catalog"
	"nyala/connector/internal/cluster/peer"
	"nyala/connector/web"
	"nyala/internal/wait"
	"nyala/offsets"
	"nyala/raftlog"
)

// Options are the dependencies of a Group.
type Options struct {
	Self         catalog.Member
	Catalog      *catalog.Catalog
	Now          func() time.Time     // the cluster's timestamp
	SlowestWrite func() time.Duration // of the node's log, which is opened after the Group is created
	// Fence gives a tablet a settings floor, wherever its leader is.
	Fence func(context.Context, catalog.TabletID, offsets.SettingsFloor) error
}

// Group proposes commands to the catalog, wherever the group's leader is.
type Group struct {
	Options
	member   atomic.Pointer[raftlog.Group] // this node's; set by Start, replaced by StartAlone
	log      atomic.Pointer[raftlog.Log]   // set by Start
	attempts sync.Map                      // func(result []byte) by catalog.Fenced.Attempt, while CommitUrgent waits
	reads    struct {                      // of Current
		turn      chan struct{} // holds an element while a caller reads
		begun     atomic.Uint64
		confirmed bool // the result of the last one; guarded by turn
	}
}

// ID is the id of the system group in the log.
const ID = raftlog.GroupID(catalog.SystemTablet)

// New returns a Group that rejects commands until it is started.
func New(o Options) *Group {
	s := &Group{Options: o}
	s.reads.turn = make(chan struct{}, 1)
	return s
}

// Start starts this node's member. founders are the members of a new group, or nil to join one.
func (s *Group) Start(log *raftlog.Log, founders []raftlog.Member) error {
	s.log.Store(log)
	g, err := log.StartGroup(ID, s.machine(), founders)
	if err == nil {
		s.member.Store(g)
	}
	return err
}

// StartAlone restarts this node's member as the only voter, with first as its first command.
func (s *Group) StartAlone(ctx context.Context, log *raftlog.Log, first catalog.Command) error {
	now := s.Now().UnixMicro()
	entry, err := catalog.Encode(catalog.Micros(now), first)
	if err != nil {
		return err
	}
	if log.Group(ID) != nil { // a failed attempt has already stopped it
		if err := log.StopGroup(ID); err != nil {
			return err
		}
	}
	// The group restarts after the saved index, and the catalog must not apply an entry twice.
	if err := s.Catalog.Save(ctx); err != nil {
		return err
	}
	g, err := log.StartAlone(ID, s.machine(), raftlog.Recovery{Number: uint64(now), Entries: [][]byte{entry}})
	if err == nil {
		s.member.Store(g)
	}
	return err
}

// Leads reports whether this node leads the group.
func (s *Group) Leads() bool {
	g := s.Member()
	return g != nil && g.IsLeader()
}

// callWrites bounds the disk writes that a proposal waits for. It is written here, on the leader and
// on a voter, and each write may queue after another.
const callWrites = 8

// Timeout returns how long to wait for a proposal. It scales with this node's disk latency: if a
// call is abandoned before the disks can write, its retry queues after it, and progress stops. It
// is no longer than necessary, so that the caller soon tries a new leader.
func (s *Group) Timeout() time.Duration {
	return min(peer.CallLimit+callWrites*s.SlowestWrite(), peer.CallMost)
}

// Member returns this node's member of the group, or nil until it runs.
func (s *Group) Member() *raftlog.Group { return s.member.Load() }

type fenceKey struct{}

// WithFence returns a context in which every command passes through fence, barriers included.
func WithFence(ctx context.Context, fence func(catalog.Command) catalog.Command) context.Context {
	return context.WithValue(ctx, fenceKey{}, fence)
}

type electionsKey struct{}

// ThroughElections returns a context for a caller that does not retry, such as an operator's request. Each of
// its commands waits up to Timeout for a leader. None is repeated if it may have been applied.
func ThroughElections(ctx context.Context) context.Context {
	return context.WithValue(ctx, electionsKey{}, true)
}

// Propose replicates a command through the group's log. A rejection is a *catalog.RefusedError.
func (s *Group) Propose(ctx context.Context, c catalog.Command) (catalog.Result, error) {
	return s.ProposeAt(ctx, s.Now().UnixMicro(), c)
}

// ProposeAt proposes a command with a timestamp in microseconds since 1970. Anything that later
// commands create gets a later timestamp. It ends the leases that block the command.
func (s *Group) ProposeAt(ctx context.Context, at int64, c catalog.Command) (catalog.Result, error) {
	for {
		r, err := s.proposeToLeader(ctx, at, c)
		if !r.Leased() {
			return r, err
		}
		if err := s.endLease(ctx, r.Table); err != nil {
			r.Reason += fmt.Sprintf(": start the nodes that are down, and try again: %v", err)
			return r, r.Err()
		}
	}
}

// proposeToLeader is proposeOnce, unless ctx is from ThroughElections.
func (s *Group) proposeToLeader(ctx context.Context, at int64, c catalog.Command) (catalog.Result, error) {
	propose := func() (catalog.Result, error) { return s.proposeOnce(ctx, at, c) }
	if ctx.Value(electionsKey{}) == nil {
		return propose()
	}
	waiting, cancel := context.WithTimeout(ctx, s.Timeout())
	defer cancel()
	return repeatAfter(waiting, propose, raftlog.ErrUnavailable)
}

// repeatAfter repeats a proposal while it fails with one of the errors. It returns the last outcome,
// which explains more than the end of ctx would.
func repeatAfter(ctx context.Context, propose func() (catalog.Result, error), temporary ...error) (r catalog.Result, err error) {
	_ = wait.Retry(ctx, 10*time.Millisecond, 250*time.Millisecond, func() error {
		r, err = propose()
		if slices.ContainsFunc(temporary, func(target error) bool { return errors.Is(err, target) }) {
			return err
		}
		return nil
	})
	return r, err
}

func (s *Group) proposeOnce(ctx context.Context, at int64, c catalog.Command) (catalog.Result, error) {
	g := s.Member()
	if g == nil {
		return catalog.Result{}, fmt.Errorf("connector: command %s: the system group does not run on this node yet", c.Kind())
	}
	if fence, ok := ctx.Value(fenceKey{}).(func(catalog.Command) catalog.Command); ok {
		c = fence(c)
	}
	data, err := catalog.Encode(catalog.Micros(at), c)
	if err != nil {
		return catalog.Result{}, err
	}
	out, err := g.Propose(ctx, data)
	if err != nil {
		return catalog.Result{}, err
	}
	r, err := catalog.ParseResult(out)
	if err != nil {
		return catalog.Result{}, err
	}
	return r, r.Err()
}

// Commit proposes a command, and waits until this node's catalog has applied it.
func (s *Group) Commit(ctx context.Context, c catalog.Command) (*catalog.Snapshot, error) {
	result, err := s.Propose(ctx, c)
	if err != nil {
		return nil, err
	}
	return s.Catalog.Await(ctx, result.Generation)
}

// AsConflict converts a rejected command to an HTTP error, and returns any other error as it is.
func AsConflict(err error) error {
	if rejected, ok := errors.AsType[*catalog.RefusedError](err); ok {
		return web.Errorf(http.StatusConflict, rejected.Code.String(), "%s", rejected.Reason)
	}
	return err
}

// Barrier returns a catalog that contains everything committed before the call. Whatever is created
// afterwards is stamped later than at, in microseconds since 1970.
func (s *Group) Barrier(ctx context.Context, at int64) (view *catalog.Snapshot, err error) {
	return s.pass(ctx, at, catalog.Barrier(s.Self))
}

// pass proposes a barrier until it is applied here.
func (s *Group) pass(ctx context.Context, at int64, barrier catalog.Command) (view *catalog.Snapshot, err error) {
	err = wait.Retry(ctx, 10*time.Millisecond, 250*time.Millisecond, func() error {
		result, err := s.ProposeAt(ctx, at, barrier)
		if err == nil {
			view, err = s.Catalog.Await(ctx, result.Generation)
		}
		return err
	})
	if err != nil {
		return nil, web.Errorf(http.StatusServiceUnavailable, "catalog_unavailable",
			"the catalog is unavailable without a quorum of the nodes that vote on it: start those that are down: %v", err)
	}
	return view, nil
}

// Latest is Barrier at the current timestamp.
func (s *Group) Latest(ctx context.Context) (*catalog.Snapshot, error) {
	return s.Barrier(ctx, s.Now().UnixMicro())
}

// CreateCheckpoints creates the sources' first checkpoints, and returns their values. An existing
// checkpoint is kept. incarnation is that of the sources' connector.
func (s *Group) CreateCheckpoints(ctx context.Context, incarnation uint32, sources []offsets.Source, starts []int64) ([]int64, error) {
	c := catalog.CreateCheckpoints{}
	for i, source := range sources {
		c.Checkpoints = append(c.Checkpoints, catalog.Checkpoint{Source: catalog.WithLife(source, incarnation), Next: starts[i]})
	}
	ctx, cancel := context.WithTimeout(ctx, s.Timeout())
	defer cancel()
	r, err := s.Propose(ctx, c)
	if err == nil && len(r.Values) != len(sources) {
		err = fmt.Errorf("connector: the catalog returned %d checkpoints, want %d", len(r.Values), len(sources))
	}
	if err == nil {
		_, err = s.Catalog.Await(ctx, r.Generation) // this view numbers the logs of the sources
	}
	return r.Values, err
}
