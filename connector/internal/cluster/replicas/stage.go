package replicas

// Replicas that a restore fills before their tablets exist.

import (
	"context"
	"errors"

	"nyala/connector/catalog"
	"nyala/raftlog"
	"nyala/store"
)

// Stage writes this node's replica of a tablet of the running restore, and then calls use. It sets
// o.ID, o.Image, o.Fences and o.Seed. Run deletes the replica if the restore ends without it.
func (r *Set) Stage(ctx context.Context, t *catalog.SavedTablet, o store.ImportOptions, use func() error) error {
	r.setStaging(t.ID, true)
	defer r.setStaging(t.ID, false)
	if !r.catalog.Snapshot().Stages(t.ID) { // Run may be deleting it
		return errors.New("the restore has ended")
	}
	var members []raftlog.Member
	for _, m := range t.Replicas {
		members = append(members, raftlog.Member{Node: m.Node, Incarnation: m.Incarnation, Voter: true})
	}
	o.ID, o.Image, o.Fences = store.ID(t.ID), t.Image, t.Fences
	o.Seed = func(index uint64) (store.Durable, error) {
		d, err := r.Log.Seed(raftlog.GroupID(t.ID), index, members)
		return store.Durable(d), err
	}
	if err := r.Tablets.Import(ctx, o); err != nil {
		return err
	}
	return use()
}

func (r *Set) setStaging(id catalog.TabletID, busy bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.mu.staging[id] = busy
}

// holdStaged takes over the replicas that Stage has left, and gives up those that it is writing.
func (r *Set) holdStaged() {
	r.mu.Lock()
	defer r.mu.Unlock()
	for id, busy := range r.mu.staging {
		if busy {
			delete(r.held, id)
			continue
		}
		r.held[id], r.tidy = true, nil
		delete(r.mu.staging, id)
	}
}
