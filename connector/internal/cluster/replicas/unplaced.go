package replicas

// Deletes the replicas that the catalog no longer assigns to this node.

import (
	"context"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"nyala/connector/catalog"
	"nyala/internal/failpoint"
	"nyala/internal/wait"
	"nyala/raftlog"
	"nyala/store"
	"nyala/store/vfs"
)

// A deletion saves the entire catalog first. So small replicas that have moved away are collected, and deleted
// together, at a cost that does not grow with the catalog.
const (
	leftoversMax     = 256
	catalogPerTablet = 400 // bytes of the catalog's file, about
	waitPerTablet    = 2 * time.Millisecond
	leftoverWaitMax  = 20 * time.Second
)

// leftovers are the stopped replicas that wait for their deletion.
type leftovers struct {
	bytes   int64     // of those that were running
	deleted time.Time // when the last ones were deleted
}

// deletionIsDue reports whether the replicas are worth a save of the catalog, or should not wait for others.
func (r *Set) deletionIsDue(view *catalog.Snapshot, ids []catalog.TabletID) bool {
	for _, id := range ids {
		t, ok := view.Tablet(id)
		if !ok || t.Recovered != nil { // it was dropped, or its log may contradict the recovered one
			return true
		}
	}

	self, known := view.Node(r.self.Node)
	isAwaited := !known || self.PurgeDue != 0 || r.DiskFull() != ""
	isWorthIt := len(ids) >= leftoversMax || r.leftovers.bytes >= catalogPerTablet*int64(len(view.Tablets))
	hasWaited := time.Since(r.leftovers.deleted) >= min(waitPerTablet*time.Duration(len(view.Tablets)), leftoverWaitMax)
	return isAwaited || isWorthIt || hasWaited
}

// findUnplaced lists the held replicas that the catalog does not assign to this node.
func (r *Set) findUnplaced(view *catalog.Snapshot) []catalog.TabletID {
	if view.SameExceptWriters(r.tidy) {
		return nil
	}
	placed := func(id catalog.TabletID) bool {
		t, ok := view.Tablet(id)
		if ok {
			_, ok = t.Replica(r.self)
		}
		return ok || view.Stages(id) || id >= view.NextTablet // this node's catalog is lagging
	}
	found := slices.DeleteFunc(slices.Collect(maps.Keys(r.held)), placed)
	if len(found) == 0 {
		r.tidy = view
	}
	slices.Sort(found)
	return slices.DeleteFunc(found, r.underRepair)
}

// deleteUnplaced deletes the replicas that are no longer assigned here. The local catalog may be
// lagging, so it stops them and confirms through the system group's log before deleting anything.
func (r *Set) deleteUnplaced(ctx context.Context, view *catalog.Snapshot) {
	ids := r.findUnplaced(view)
	if stopped := r.stopUnplaced(ids); !stopped {
		return
	}

	// A backup may still be uploading a replica that was moved or dropped.
	ids = slices.DeleteFunc(ids, func(id catalog.TabletID) bool { return r.Tablets.Pinned(store.ID(id)) })
	if len(ids) == 0 || !r.deletionIsDue(view, ids) {
		return
	}
	result, err := r.System.Propose(ctx, catalog.AskFates{Member: r.self, Tablets: ids})
	if err != nil {
		r.Logger.Warn("replicas not deleted yet", "tablets", ids, "error", err)
		return // Run restarts them if they are still assigned here
	}

	// After a crash, an older catalog would treat a half-deleted replica as damaged, and copy it
	// again.
	if err := r.catalog.Save(ctx); vfs.IsFull(err) { // the deletion may be what frees the space
		r.Logger.Warn("catalog not saved before replicas are deleted", "error", err)
	} else if err != nil {
		r.Logger.Warn("replicas not deleted yet", "tablets", ids, "error", err)
		return
	}
	r.leftovers = leftovers{deleted: time.Now()}

	// Each deletion waits for several syncs, which concurrent ones share.
	var mu sync.Mutex // for the fields that the Run goroutine owns
	wait.Each(result.Tablets, startsAtOnce, func(id catalog.TabletID) {
		spare := r.keepsSpare(view, id)
		err := r.deleteReplica(id, spare)
		mu.Lock()
		defer mu.Unlock()
		if spare {
			r.sparesUntil = time.Now().Add(spareFor)
		}
		if err == nil {
			delete(r.slept, id)
			delete(r.held, id)
		}
	})
}

// stopUnplaced stops those of the replicas that run, and reports whether all have stopped.
func (r *Set) stopUnplaced(ids []catalog.TabletID) bool {
	var running []catalog.TabletID
	for _, id := range ids {
		if replica := r.Get(id); replica != nil {
			running = append(running, id)
			r.leftovers.bytes += replica.Tablet.Brief().Bytes
		}
	}

	var failed atomic.Bool
	wait.Each(running, startsAtOnce, func(id catalog.TabletID) {
		if err := r.stop(id); err != nil {
			r.Logger.Error("replica not stopped", "tablet", id, "error", err)
			failed.Store(true)
		}
	})
	return !failed.Load()
}

// deleteReplica deletes the log of a stopped replica, and its files unless they are kept as spares.
func (r *Set) deleteReplica(id catalog.TabletID, spare bool) error {
	r.takeAsleep(id)
	err := r.dropFiles(id, spare) // before the log: a manifest without a log would look like a lost log
	if err == nil {
		failpoint.Reach(r.Reached, FilesDeleted)
		err = r.Log.DropGroup(raftlog.GroupID(id))
	}
	r.Store.Attempted(WorkDelete, store.ID(id), err)
	if err != nil {
		r.Logger.Error("replica not deleted", "tablet", id, "error", err)
		return err
	}

	r.endRepair(id)
	failpoint.Reach(r.Reached, ReplicaDeleted)
	r.Logger.Info("replica deleted", "tablet", id)
	return nil
}
