package replicas

// This node's replicas of sleeping tablets. Their Raft groups are stopped unless they move, and reads
// open their files on demand.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"nyala/connector/catalog"
	"nyala/connector/control"
	"nyala/ingest"
	"nyala/internal/failpoint"
	"nyala/raftlog"
	"nyala/store"
)

const (
	asleepBytes     = 16 << 10         // the memory of an open tablet, without its rowsets and what the cache has
	asleepShare     = 8                // open sleeping tablets may use an eighth of the budget
	asleepIdle      = time.Minute      // their files are closed this long after the last read
	sleepLogTimeout = 30 * time.Second // how long a group may keep running to truncate its log
)

// asleepReplica is a sleeping replica whose files are open or being opened.
type asleepReplica struct {
	opened chan struct{} // closed by the opener once tablet and err are set
	tablet *store.Tablet // nil if opening failed
	err    error
	used   time.Time // time of the last use; guarded by Set.mu
	bytes  int64     // its memory, including rowsets; 0 until it is open; guarded by Set.mu
}

// putToSleep stops a running replica of a sleeping tablet. It first truncates the tablet's log
// entries, which would otherwise pin a log segment for as long as the tablet sleeps.
func (r *Set) putToSleep(running *Replica) {
	if running.sleepy.IsZero() {
		running.sleepy = time.Now()
	}
	if err := running.Tablet.Rest(); err != nil {
		r.Logger.Warn("manifest of a sleeping tablet cannot be written yet", "tablet", running.ID, "error", err)
	}
	running.Group.Cut()
	if r.Log.Bytes(raftlog.GroupID(running.ID), 0) > 0 && time.Since(running.sleepy) < sleepLogTimeout {
		return // Run retries soon
	}
	if running.notified.IsZero() && running.Group.IsLeader() {
		running.Group.TellFollowers()
		running.notified = time.Now()
	}
	if time.Since(running.notified) < ReconcileInterval {
		return // let the followers truncate their logs first
	}
	failpoint.Reach(r.Reached, LogTruncated)
	if err := r.stop(running.ID); err != nil {
		r.Logger.Error("replica not stopped", "tablet", running.ID, "error", err)
		return
	}
	failpoint.Reach(r.Reached, ReplicaStopped)
	r.Logger.Info("replica sleeps", "tablet", running.ID)
}

// markAsleep makes Run skip a replica while its tablet sleeps. A pending repair would then never
// finish, so openMissing checks whether the files are intact.
func (r *Set) markAsleep(id catalog.TabletID) {
	r.slept[id] = true
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.mu.repairs[id] != nil {
		r.mu.missing[id] = true
	}
}

// Asleep opens the files of a sleeping tablet. It returns nil if the tablet is awake, or if this
// node has no replica or missed the sleep.
func (r *Set) Asleep(id catalog.TabletID) (*store.Tablet, error) { return r.openAsleep(id, false) }

// Behind is Asleep for a replica that missed the sleep. Only a recovery may use it.
func (r *Set) Behind(id catalog.TabletID) (*store.Tablet, error) { return r.openAsleep(id, true) }

func (r *Set) openAsleep(id catalog.TabletID, behind bool) (*store.Tablet, error) {
	view := r.catalog.Snapshot()
	t, ok := view.Tablet(id)
	if !ok || t.Asleep == nil || t.IsBehind(r.self) != behind {
		return nil, nil
	}
	if _, here := t.Replica(r.self); !here {
		return nil, nil
	}
	if r.underRepair(id) {
		return nil, fmt.Errorf("connector: tablet %d is being repaired on %s", id, r.self.Node)
	}
	return r.openShared(view, t)
}

// openShared opens the files of a sleeping tablet once, for all callers. It starts the repair of damaged ones.
func (r *Set) openShared(view *catalog.Snapshot, t *catalog.Tablet) (*store.Tablet, error) {
	id := t.ID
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
	r.mu.Unlock()
	if !known {
		var spec store.Spec
		if spec, a.err = specOf(view, t); a.err == nil {
			a.tablet, a.err = r.Tablets.OpenAbove(spec, r.Log.Begin(raftlog.GroupID(id)))
		}
		if a.err == nil {
			r.charge(a, a.tablet.Brief().Resident)
		}
		close(a.opened)
	}
	<-a.opened
	if a.err != nil && r.takeAsleep(id) == a && errors.Is(a.err, store.ErrDamaged) {
		r.repair(view, t, a.err)
	}
	return a.tablet, a.err
}

// AlreadyOpen is Asleep for a tablet whose files are open. It never waits, and otherwise returns nil.
func (r *Set) AlreadyOpen(id catalog.TabletID) *store.Tablet {
	r.mu.Lock()
	defer r.mu.Unlock()
	a := r.mu.asleep[id]
	if a == nil || a.bytes == 0 {
		return nil
	}
	a.used = time.Now()
	return a.tablet
}

// charge accounts for a tablet that was opened, until takeAsleep. The store has charged its rowsets to the
// budget already.
func (r *Set) charge(a *asleepReplica, rowSetBytes int64) {
	r.Tablets.Budget().AddResident(asleepBytes)
	r.mu.Lock()
	a.bytes = asleepBytes + rowSetBytes
	r.mu.asleepBytes += a.bytes
	tooMany := r.mu.asleepBytes > r.asleepLimit()
	r.mu.Unlock()
	if tooMany {
		r.reconcileNow()
	}
}

func (r *Set) asleepLimit() int64 { return r.Tablets.Budget().Limit() / asleepShare }

// allAsleep lists this node's replicas of sleeping tablets, for the scan for damaged files.
func (r *Set) allAsleep() map[store.ID]func() (*store.Tablet, error) {
	all := map[store.ID]func() (*store.Tablet, error){}
	for _, t := range r.catalog.Snapshot().ReplicasOn(r.self) {
		if t.Asleep != nil {
			all[store.ID(t.ID)] = func() (*store.Tablet, error) { return r.Asleep(t.ID) }
		}
	}
	return all
}

// OpenTablet returns this node's replica of a tablet, running or sleeping.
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

// closeIdle closes the files of sleeping tablets that have not been read for a while, and of the
// least recently read if they exceed their share. Reads in progress continue. Run calls it.
func (r *Set) closeIdle() {
	r.mu.Lock()
	unread := r.idleLocked()
	r.mu.Unlock()
	for _, id := range unread {
		if a := r.takeAsleep(id); a != nil && a.tablet != nil {
			if err := r.Tablets.CloseTablet(store.ID(id)); err != nil {
				r.Logger.Warn("closing the files of a sleeping tablet failed", "tablet", id, "error", err)
			}
		}
	}
}

func (r *Set) idleLocked() (unread []catalog.TabletID) {
	ids := slices.Collect(maps.Keys(r.mu.asleep))
	slices.SortFunc(ids, func(a, b catalog.TabletID) int {
		return cmp.Or(r.mu.asleep[a].used.Compare(r.mu.asleep[b].used), cmp.Compare(a, b))
	})
	excess := r.mu.asleepBytes - r.asleepLimit()
	for i, id := range ids {
		isLatest := i == len(ids)-1 // it may exceed the share alone
		if a := r.mu.asleep[id]; excess > 0 && !isLatest || time.Since(a.used) > asleepIdle {
			unread, excess = append(unread, id), excess-a.bytes
		}
	}
	return unread
}

// takeAsleep removes a tablet from those opened for reads, so that it can be started or closed. It
// returns nil if the tablet is not among them.
func (r *Set) takeAsleep(id catalog.TabletID) *asleepReplica {
	r.mu.Lock()
	a := r.mu.asleep[id]
	delete(r.mu.asleep, id)
	r.mu.Unlock()
	if a == nil {
		return nil
	}
	<-a.opened
	if a.err == nil {
		r.Tablets.Budget().AddResident(-asleepBytes)
		r.mu.Lock()
		r.mu.asleepBytes -= a.bytes
		r.mu.Unlock()
	}
	return a
}

// restedRequest queries which of these tablets are ready to sleep on a node.
type restedRequest struct {
	Tablets []catalog.TabletID `json:"tablets"`
}

// restedAnswer is the wire format of control.Readiness.
type restedAnswer struct {
	Rested    []uint64 `json:"rested"`
	Compacted []uint64 `json:"closed"`
}

// ServeRested handles a restedRequest.
func (r *Set) ServeRested(_ context.Context, q restedRequest) (restedAnswer, error) {
	a := restedAnswer{make([]uint64, len(q.Tablets)), make([]uint64, len(q.Tablets))}
	for i, id := range q.Tablets {
		running := r.Get(id)
		if running == nil {
			continue
		}
		if at, ok := running.Tablet.Rested(); ok {
			a.Rested[i] = at
			if !running.Tablet.CompactionDue() {
				a.Compacted[i] = at
			}
		}
	}
	return a, nil
}

// Readiness queries a node for the tablets that are ready to sleep there.
func (r *Set) Readiness(ctx context.Context, node string, ids []catalog.TabletID) (_ control.Readiness, err error) {
	var a restedAnswer
	if node == r.self.Node {
		a, err = r.ServeRested(ctx, restedRequest{ids})
	} else {
		a, err = restedMethod.Call(ctx, r.Log, node, restedRequest{ids})
	}
	if err == nil && (len(a.Compacted) != len(ids) || len(a.Rested) != len(ids)) {
		err = errors.New("response has the wrong length")
	}
	if err != nil {
		return control.Readiness{}, fmt.Errorf("connector: node %s: tablets ready to sleep: %w", node, err)
	}
	return control.Readiness(a), nil
}

// Rested implements control.Node.
func (r *Set) Rested(ctx context.Context, node string, ids []catalog.TabletID) ([]uint64, error) {
	ready, err := r.Readiness(ctx, node, ids)
	return ready.Compacted, err
}

// Wake proposes to wake a tablet that has to accept rows.
func (r *Set) Wake(ctx context.Context, command catalog.Wake) error {
	result, err := r.System.Propose(ctx, command)
	if err == nil {
		failpoint.Reach(r.Reached, TabletWoken)
		_, err = r.catalog.Await(ctx, result.Generation)
	}
	if no := (*catalog.RefusedError)(nil); errors.As(err, &no) && no.Code == catalog.TabletNotFound {
		return fmt.Errorf("%w: %w", err, ingest.ErrTabletGone)
	}
	return err
}
