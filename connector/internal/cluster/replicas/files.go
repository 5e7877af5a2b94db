package replicas

// Files of replicas that were lost with a disk, or reassigned to another node.

import (
	"maps"
	"slices"
	"time"

	"nyala/connector/catalog"
	"nyala/store"
)

const (
	missingAtOnce = 4 // sleeping tablets copied concurrently; a disk may have held thousands
	// returnedFor is how long after startup a node may still learn that its replicas were
	// reassigned.
	returnedFor = time.Minute
	// spareFor is how long it keeps their files after the last use, since rebalancing is about to
	// give it replicas again.
	spareFor = time.Hour
)

// leaveFailedDisks stops the replicas whose disk has failed. When reopened, they are assigned
// another disk, find no files there, and are repaired.
func (r *Set) leaveFailedDisks() {
	for _, lost := range r.Disks.Lost() {
		id := catalog.TabletID(lost)
		if r.underRepair(id) {
			continue
		}
		err := r.stop(id)
		r.Disks.Forget(lost) // before closing the files, since a read may reopen them at any time
		if a := r.takeAsleep(id); a != nil && a.tablet != nil {
			err = r.Tablets.CloseTablet(lost)
		}
		r.Logger.Warn("replica lost with its disk", "tablet", id, "error", err)
		r.mu.Lock()
		r.mu.missing[id] = true
		r.mu.Unlock()
	}
}

// openMissing opens some of the sleeping tablets that have no files, which triggers their repair.
// Otherwise they would stay under-replicated until they are read.
func (r *Set) openMissing() {
	for _, id := range r.nextMissing() {
		if tablet, err := r.Asleep(id); err == nil { // also if it is awake, or not assigned here
			if tablet != nil {
				r.endRepair(id)
			}
			r.mu.Lock()
			delete(r.mu.missing, id)
			r.mu.Unlock()
			r.reconcileNow()
		}
	}
}

func (r *Set) nextMissing() (ids []catalog.TabletID) {
	r.mu.Lock()
	defer r.mu.Unlock()
	free := missingAtOnce
	for id := range r.mu.missing {
		if p := r.mu.repairs[id]; p != nil && p.underway {
			free--
		} else if p == nil || !time.Now().Before(p.retryAt) {
			ids = append(ids, id)
		}
	}
	return ids[:min(len(ids), max(free, 0))]
}

// Lacks lists the replicas that have no files yet, sorted.
func (r *Set) Lacks() []catalog.TabletID {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Sorted(maps.Keys(r.mu.missing))
}

// keepsSpare reports whether the files of a replica that is not assigned here are set aside, because the
// node has just restarted.
func (r *Set) keepsSpare(view *catalog.Snapshot, id catalog.TabletID) bool {
	node, known := view.Node(r.self.Node)
	_, exists := view.Tablet(id)
	return exists && known && node.State != catalog.NodeDraining && time.Since(r.began) < returnedFor
}

// dropFiles deletes the files of a replica that is not assigned here, or sets them aside.
func (r *Set) dropFiles(id catalog.TabletID, spare bool) error {
	drop := r.Tablets.Drop
	if spare {
		drop = r.Tablets.SetAside
	}
	if err := drop(store.ID(id)); err != nil {
		return err
	}
	r.Disks.Forget(store.ID(id))
	return nil
}

// dropSpares deletes spare files when they expire or a disk is full.
func (r *Set) dropSpares() {
	if _, reused := r.Tablets.Refilled(); reused != r.reused {
		r.reused, r.sparesUntil = reused, time.Now().Add(spareFor)
	}
	if r.sparesUntil.IsZero() || time.Now().Before(r.sparesUntil) && r.DiskFull() == "" {
		return
	}
	r.sparesUntil = time.Time{}
	if err := r.Tablets.DropSpares(r.Disks.Working()); err != nil {
		r.Logger.Warn("spare files not deleted", "error", err)
	}
}
