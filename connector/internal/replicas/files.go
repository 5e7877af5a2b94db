package replicas

// The files of replicas that went with a disk, or that the node has given away.

import (
	"time"

	"nyala/connector/catalog"
	"nyala/store"
)

const (
	missingAtOnce = 4 // sleeping tablets that are copied at a time: a disk may have held thousands
	// returnedFor is how long after its start a node may still learn that others took its replicas.
	returnedFor = time.Minute
	// spareFor is how long it keeps their files after the last use: it is about to get its share again.
	spareFor = time.Hour
)

// leaveFailedDisks stops the replicas whose disk has failed. When they are opened again they get
// another disk, find nothing there, and are repaired.
func (r *Set) leaveFailedDisks() {
	for _, lost := range r.Disks.Lost() {
		id := catalog.TabletID(lost)
		if r.underRepair(id) {
			continue
		}
		err := r.stop(id)
		r.Disks.Forget(lost) // before the files are closed: a read opens them again at any time
		if a := r.takeAsleep(id); a != nil && a.tablet != nil {
			err = r.Tablets.CloseTablet(lost)
		}
		r.Logger.Warn("replica went with its disk", "tablet", id, "error", err)
		r.mu.Lock()
		r.mu.missing[id] = true
		r.mu.Unlock()
	}
}

// openMissing opens some of the sleeping tablets that have no files, which has them repaired. Else
// they would lack a replica until somebody reads them.
func (r *Set) openMissing() {
	for _, id := range r.nextMissing() {
		if tablet, err := r.Asleep(id); err == nil { // also if it is awake, or not placed here
			if tablet != nil {
				r.endRepair(id)
			}
			r.mu.Lock()
			delete(r.mu.missing, id)
			r.mu.Unlock()
			r.lookNow()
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

// Missing counts the replicas that have no files yet.
func (r *Set) Missing() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.mu.missing)
}

// dropFiles deletes the files of a replica that is not placed here. A node that has just returned
// sets them aside.
func (r *Set) dropFiles(view *catalog.Snapshot, id catalog.TabletID) error {
	drop := r.Tablets.Drop
	node, known := view.Node(r.self.Node)
	if _, exists := view.Tablet(id); exists && known && node.State != catalog.NodeDraining && time.Since(r.began) < returnedFor {
		drop, r.sparesUntil = r.Tablets.SetAside, time.Now().Add(spareFor)
	}
	if err := drop(store.ID(id)); err != nil {
		return err
	}
	r.Disks.Forget(store.ID(id))
	return nil
}

// dropSpares deletes spare files when their time is over, or a disk is full.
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
