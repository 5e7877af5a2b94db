package replicas

// Repairs damaged replicas from other nodes, and serves the files that those need for their
// repairs.

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/internal/wait"
	"nyala/raftlog"
	"nyala/store"
)

// repair tracks the repair of a replica with damaged files. Set.mu guards its fields.
type repair struct {
	reason   error
	from     string // the node that supplied the last file, or ""
	tries    int
	pauses   wait.Backoff // one for each try
	retryAt  time.Time    // no retry before this time
	underway bool
}

const (
	repairPauseMin = time.Second
	RepairPauseMax = time.Minute
	repairHolds    = 10 * time.Minute // a replica that has run this long after a repair counts as intact
)

// underRepair reports whether a replica's repair is running or backing off.
func (r *Set) underRepair(id catalog.TabletID) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	p := r.mu.repairs[id]
	return p != nil && (p.underway || time.Now().Before(p.retryAt))
}

// forgetRepair drops the repair state of a replica that has run for repairHolds.
func (r *Set) forgetRepair(running *Replica) {
	if time.Since(running.began) < repairHolds {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.mu.repairs, running.ID)
}

// endRepair clears the repair state and the error of a replica that will not be started, because it
// is asleep and intact, or was deleted.
func (r *Set) endRepair(id catalog.TabletID) {
	r.Faults.Set(Fault(id), nil)
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.mu.repairs, id)
}

// repair repairs the files of a stopped replica in a new goroutine. Run starts the replica
// afterwards. Repeated repairs of the same replica back off.
func (r *Set) repair(view *catalog.Snapshot, t *catalog.Tablet, reason error) {
	spec, err := specOf(view, t)
	if err != nil {
		r.Faults.Set(Fault(t.ID), err)
		return
	}
	r.mu.Lock()
	p := r.mu.repairs[t.ID]
	if p == nil {
		p = &repair{pauses: wait.Doubling(repairPauseMin, RepairPauseMax)}
		r.mu.repairs[t.ID] = p
	}
	if p.underway { // two reads of a sleeping tablet found the same damage
		r.mu.Unlock()
		return
	}
	if t.Asleep != nil {
		r.mu.missing[t.ID] = true
	}
	p.reason, p.underway, p.from = reason, true, ""
	p.tries++
	r.mu.Unlock()
	r.Logger.Error("replica is damaged, repairing it", "tablet", t.ID, "try", p.tries, "error", reason)
	r.Go(func(ctx context.Context) {
		first := r.Log.Begin(raftlog.GroupID(t.ID))
		if must, ok := errors.AsType[store.MustCopyError](reason); ok { // its log is of no use up to there
			first = max(first, must.Index+1)
		}
		err := r.Tablets.Repair(ctx, spec, first)
		r.mu.Lock()
		p.underway = false
		pause := p.pauses.NextBackOff()
		if err != nil || p.tries > 1 {
			p.retryAt = time.Now().Add(pause)
		}
		from := p.from
		r.mu.Unlock()
		if err != nil && ctx.Err() == nil {
			r.Faults.Set(Fault(t.ID), err)
			r.Logger.Warn("replica not repaired yet", "tablet", t.ID, "error", err)
		} else if err == nil {
			r.Logger.Info("replica repaired", "tablet", t.ID, "from", from)
		}
		r.reconcileNow()
	})
}

// Damaged describes the replicas that do not run because their files are damaged.
func (r *Set) Damaged() map[catalog.TabletID]api.Replica {
	r.mu.Lock()
	defer r.mu.Unlock()
	out := map[catalog.TabletID]api.Replica{}
	for id, p := range r.mu.repairs {
		if r.mu.running[id] != nil {
			continue
		}
		reason := "rebuilding"
		if p.from != "" {
			reason += " from " + p.from
		}
		out[id] = api.Replica{Node: r.self.Node, State: api.ReplicaDamaged, Reason: reason + ": " + p.reason.Error()}
	}
	return out
}

// otherReplicas lists the other nodes with a replica of a tablet. Each call starts with a different
// node, because one node's copy may be damaged. Nodes that are down come last, or each file could
// wait for seconds.
func (r *Set) otherReplicas(id store.ID) ([]string, error) {
	t, ok := r.catalog.Snapshot().Tablet(catalog.TabletID(id))
	if !ok {
		return nil, fmt.Errorf("connector: tablet %d is not in the catalog", id)
	}
	var nodes []string
	for _, other := range t.Replicas {
		if other.Member != r.self && !t.IsBehind(other.Member) {
			nodes = append(nodes, other.Node)
		}
	}
	if len(nodes) == 0 {
		return nil, fmt.Errorf("connector: tablet %d has no other replica to copy from", id)
	}
	r.mu.Lock()
	r.mu.fetches++
	first := r.mu.fetches % len(nodes)
	r.mu.Unlock()
	var up, down []string
	for _, name := range append(nodes[first:], nodes[:first]...) {
		if n, ok := r.catalog.Snapshot().Node(name); ok && n.State == catalog.NodeDown {
			down = append(down, name)
		} else {
			up = append(up, name)
		}
	}
	return append(up, down...), nil
}

// fetchFile reads a tablet's file, starting at offset off, from the first other replica that has
// it.
func (r *Set) fetchFile(ctx context.Context, id store.ID, name string, off int64) (io.ReadCloser, error) {
	nodes, err := r.otherReplicas(id)
	if err != nil {
		return nil, err
	}
	errs := []error{fmt.Errorf("connector: tablet %d: no other replica supplied file %s", id, name)}
	for _, node := range nodes {
		f, err := r.Log.Fetch(ctx, node, raftlog.GroupID(id), name, off)
		if err == nil {
			r.repairedFrom(catalog.TabletID(id), node)
			return f, nil
		}
		errs = append(errs, err)
	}
	return nil, errors.Join(errs...)
}

// fetchManifest fetches a tablet's manifest, durable up to at least the given index, from another
// replica.
func (r *Set) fetchManifest(ctx context.Context, id store.ID, least uint64) ([]byte, error) {
	nodes, err := r.otherReplicas(id)
	if err != nil {
		return nil, err
	}
	var errs []error
	for _, node := range nodes {
		a, err := RequestManifest(ctx, r.Log, node, raftlog.GroupID(id), least)
		if err == nil {
			r.repairedFrom(catalog.TabletID(id), node)
			return a.Manifest, nil
		}
		errs = append(errs, err)
	}
	return nil, errors.Join(errs...)
}

// repairedFrom records, for the status, which node supplies the files.
func (r *Set) repairedFrom(id catalog.TabletID, node string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if p := r.mu.repairs[id]; p != nil {
		p.from = node
	}
}

// OpenFile opens a tablet's file for another node.
func (r *Set) OpenFile(group raftlog.GroupID, name string, off int64) (io.ReadCloser, error) {
	if _, err := r.OpenTablet(catalog.TabletID(group)); err != nil {
		return nil, err
	}
	return r.Tablets.OpenFile(store.ID(group), name, off)
}

// manifestRequest requests a group's manifest that is durable up to at least a given index.
type manifestRequest struct {
	Group raftlog.GroupID `json:"group"`
	Least uint64          `json:"least"`
}

// Manifest is the response to a manifestRequest.
type Manifest struct {
	Durable  raftlog.Durable `json:"durable"`
	Manifest []byte          `json:"manifest"`
}

// RequestManifest requests the manifest of a group from a node.
func RequestManifest(ctx context.Context, raft *raftlog.Log, node string, id raftlog.GroupID, least uint64) (a Manifest, err error) {
	return manifestMethod.Call(ctx, raft, node, manifestRequest{id, least})
}

// ServeManifest handles a manifestRequest. It serves only replicas that can serve reads.
func (r *Set) ServeManifest(ctx context.Context, q manifestRequest) (a Manifest, err error) {
	if q.Group == raftlog.GroupID(catalog.SystemTablet) {
		a.Durable, a.Manifest, err = r.System.Manifest(ctx, q.Least)
	} else {
		var tablet *store.Tablet
		if tablet, err = r.OpenTablet(catalog.TabletID(q.Group)); err == nil {
			err = tablet.Err()
		}
		if err == nil {
			a.Durable, a.Manifest, err = tabletMachine{Tablet: tablet}.Manifest()
		}
	}
	if err == nil && a.Durable.Index < q.Least {
		err = fmt.Errorf("connector: group %d is durable to %d on %s, want at least %d", q.Group, a.Durable.Index, r.self.Node, q.Least)
	}
	return a, err
}
