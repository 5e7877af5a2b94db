package replicas

// This node's replicas of tablets that sleep: their group does not run, reads open their files.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"nyala/connector/catalog"
	"nyala/connector/internal/peer"
	"nyala/ingest"
	"nyala/internal/failpoint"
	"nyala/raftlog"
	"nyala/store"
)

const (
	asleepOpen   = 256              // sleeping tablets whose files are open at a time
	asleepIdle   = time.Minute      // since the last read, after which they are closed
	asleepAtMost = 30 * time.Second // that a group may go on to get rid of its log
)

// asleepReplica is a replica whose files somebody has opened.
type asleepReplica struct {
	opened chan struct{} // closed by who opened the files, when tablet and err are there
	tablet *store.Tablet // nil: it could not be opened
	err    error
	used   time.Time // when somebody asked for it last; under Set.mu
}

// putToSleep stops a replica that runs although its tablet sleeps. First it lets the log forget the
// tablet's entries: they would keep a segment of the log for as long as the tablet sleeps.
func (r *Set) putToSleep(running *Replica) {
	if running.sleepy.IsZero() {
		running.sleepy = time.Now()
	}
	if err := running.Tablet.Rest(); err != nil {
		r.Logger.Warn("tablet sleeps, and its manifest cannot be written yet", "tablet", running.ID, "error", err)
	}
	running.Group.Cut()
	if r.Log.Bytes(raftlog.GroupID(running.ID), 0) > 0 && time.Since(running.sleepy) < asleepAtMost {
		return // run looks again soon
	}
	if running.told.IsZero() && running.Group.IsLeader() {
		running.Group.TellFollowers()
		running.told = time.Now()
	}
	if time.Since(running.told) < ReconcileInterval {
		return // the followers let go of their logs first
	}
	failpoint.Reach(r.Reached, LogLetGo)
	if err := r.stop(running.ID); err != nil {
		r.Logger.Error("replica not stopped", "tablet", running.ID, "error", err)
		return
	}
	failpoint.Reach(r.Reached, ReplicaStopped)
	r.noteSleeps(running.ID)
	r.Logger.Info("replica sleeps", "tablet", running.ID)
}

// noteSleeps has run pass over a replica while its tablet sleeps. Its last repair would never end then, so
// openMissing looks whether the files are whole.
func (r *Set) noteSleeps(id catalog.TabletID) {
	r.slept[id] = true
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.mu.repairs[id] != nil {
		r.mu.missing[id] = true
	}
}

// Asleep opens the files of a tablet that sleeps. It returns nil if the tablet is awake or has no
// replica here.
func (r *Set) Asleep(id catalog.TabletID) (*store.Tablet, error) {
	view := r.catalog.Snapshot()
	t, ok := view.Tablet(id)
	if !ok || t.Asleep == nil {
		return nil, nil
	}
	if _, here := t.Replica(r.self); !here {
		return nil, nil
	}
	if r.underRepair(id) {
		return nil, fmt.Errorf("connector: tablet %d is being repaired on %s", id, r.self.Node)
	}
	r.mu.Lock()
	if running := r.mu.running[id]; running != nil {
		r.mu.Unlock()
		return running.Tablet, nil
	}
	a, known := r.mu.asleep[id]
	if !known {
		a = &asleepReplica{opened: make(chan struct{})}
		r.mu.asleep[id] = a
	}
	a.used = time.Now()
	tooMany := len(r.mu.asleep) > asleepOpen
	r.mu.Unlock()
	if tooMany {
		r.lookNow()
	}
	if !known {
		var spec store.Spec
		if spec, a.err = specOf(view, t); a.err == nil {
			a.tablet, a.err = r.Tablets.OpenAbove(spec, r.Log.Begin(raftlog.GroupID(id)))
		}
		close(a.opened)
	}
	<-a.opened
	if a.err != nil && r.takeAsleep(id) == a && errors.Is(a.err, store.ErrDamaged) {
		r.repair(view, t, a.err)
	}
	return a.tablet, a.err
}

// allAsleep lists the tablets with a replica here that sleep, for whoever looks for damaged files.
func (r *Set) allAsleep() map[store.ID]func() (*store.Tablet, error) {
	all := map[store.ID]func() (*store.Tablet, error){}
	for _, t := range r.catalog.Snapshot().ReplicasOn(r.self) {
		if t.Asleep != nil {
			all[store.ID(t.ID)] = func() (*store.Tablet, error) { return r.Asleep(t.ID) }
		}
	}
	return all
}

// OpenTablet returns this node's replica of a tablet, whether it runs or sleeps.
func (r *Set) OpenTablet(id catalog.TabletID) (*store.Tablet, error) {
	if running := r.Get(id); running != nil {
		return running.Tablet, nil
	}
	tablet, err := r.Asleep(id)
	if tablet == nil && err == nil {
		err = notRunning(store.ID(id), r.self.Node)
	}
	return tablet, err
}

// closeUnread closes the files of sleeping tablets that nobody has read for a while, and of the longest
// unread if there are too many. Reads that have begun go on. run calls it.
func (r *Set) closeUnread() {
	r.mu.Lock()
	unread := r.unreadLocked()
	r.mu.Unlock()
	for _, id := range unread {
		if a := r.takeAsleep(id); a != nil && a.tablet != nil {
			if err := r.Tablets.CloseTablet(store.ID(id)); err != nil {
				r.Logger.Warn("files of a sleeping tablet not closed", "tablet", id, "error", err)
			}
		}
	}
}

func (r *Set) unreadLocked() (unread []catalog.TabletID) {
	ids := slices.Collect(maps.Keys(r.mu.asleep))
	slices.SortFunc(ids, func(a, b catalog.TabletID) int {
		return cmp.Or(r.mu.asleep[a].used.Compare(r.mu.asleep[b].used), cmp.Compare(a, b))
	})
	for i, id := range ids {
		if len(ids)-i > asleepOpen || time.Since(r.mu.asleep[id].used) > asleepIdle {
			unread = append(unread, id)
		}
	}
	return unread
}

// takeAsleep takes out a tablet that was opened for reads, so that it can run or be closed; nil: there
// is none.
func (r *Set) takeAsleep(id catalog.TabletID) *asleepReplica {
	r.mu.Lock()
	a := r.mu.asleep[id]
	delete(r.mu.asleep, id)
	r.mu.Unlock()
	if a != nil {
		<-a.opened
	}
	return a
}

// restedRequest asks a node which of these tablets are ready to sleep there.
type restedRequest struct {
	Tablets []catalog.TabletID `json:"tablets"`
}

// restedAnswer has the index of the Close behind which each tablet has everything on the disk and
// nothing left to merge; 0: it is not ready.
type restedAnswer struct {
	Closed []uint64 `json:"closed"`
}

// GiveRested answers a restedRequest.
func (r *Set) GiveRested(_ context.Context, q restedRequest) (restedAnswer, error) {
	closed := make([]uint64, len(q.Tablets))
	for i, id := range q.Tablets {
		if running := r.Get(id); running != nil {
			if at, ok := running.Tablet.Rested(); ok {
				closed[i] = at
			}
		}
	}
	return restedAnswer{closed}, nil
}

// Rested asks a node which tablets are ready to sleep there.
func (r *Set) Rested(ctx context.Context, node string, ids []catalog.TabletID) ([]uint64, error) {
	if node == r.self.Node {
		a, err := r.GiveRested(ctx, restedRequest{ids})
		return a.Closed, err
	}
	a, err := peer.Call[restedAnswer](ctx, r.Log, node, peer.MethodRested, restedRequest{ids})
	if err == nil && len(a.Closed) != len(ids) {
		err = errors.New("its answer is of another length")
	}
	if err != nil {
		return nil, fmt.Errorf("connector: node %s: tablets that may sleep: %w", node, err)
	}
	return a.Closed, nil
}

// Wake has the catalog wake a tablet that has to take rows. wakes is how often it was woken, as far as
// the caller knows.
func (r *Set) Wake(ctx context.Context, t *catalog.Tablet, wakes uint32) error {
	result, err := r.System.Propose(ctx, catalog.Wake{Tablet: t.ID, Wakes: wakes})
	if err == nil {
		failpoint.Reach(r.Reached, TabletWoken)
		_, err = r.catalog.Await(ctx, result.Generation)
	}
	if no := (*catalog.RefusedError)(nil); errors.As(err, &no) && no.Code == catalog.TabletNotFound {
		return fmt.Errorf("%w: %w", err, ingest.ErrTabletGone)
	}
	return err
}
