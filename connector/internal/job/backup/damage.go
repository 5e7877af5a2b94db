package backup

// Leaves damaged tables out of a backup, so that the others are still backed up.

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"nyala/connector/catalog"
	"nyala/connector/internal/cluster/coldstore"
	"nyala/connector/internal/job/vault"
	"nyala/store"
)

// A backup lacks the entire table of a damaged tablet. With only that tablet missing, the checkpoints of
// the table's connectors would vouch for rows that it lacks, and a restore would create a table that looks
// complete.
//
// Only damage that another attempt cannot get past counts. An outage, or a node that is down, fails the
// backup, which is then tried again soon.

// leaveOut records the damage of a tablet, and reports whether the backup can continue without its table.
// damage is "" if the tablet is not known to be damaged.
func (b *run) leaveOut(p *part, damage string) bool {
	view := b.System.Catalog.Snapshot()
	table, exists := view.TableByID(p.Table)
	if damage == "" || !exists || table.IsSystem() {
		return false
	}
	b.leftOut.LoadOrStore(p.Table, damage)
	return true
}

func (b *run) isLeftOut(p *part) bool {
	_, out := b.leftOut.Load(p.Table)
	return out
}

// pinDamage returns the damage that explains why no replica of a tablet could be pinned, or "".
func (b *run) pinDamage(p *part) string {
	view := b.System.Catalog.Snapshot()
	if t, exists := view.Tablet(p.ID); exists && view.HasLostAllReplicas(t) {
		return fmt.Sprintf("tablet %d has lost all its replicas", p.ID)
	}

	// A write that waits for a lost object keeps the tablet from being flushed.
	for _, known := range view.ColdStores {
		if i := slices.IndexFunc(known.Lost, func(o catalog.LostObject) bool { return o.Tablet == p.ID }); i >= 0 {
			return fmt.Sprintf("the object %s %s", known.Lost[i].Location, known.Lost[i].Problem)
		}
	}
	return ""
}

// uploadDamage returns the damage that explains why an object could not be uploaded, or "".
func (b *run) uploadDamage(ctx context.Context, p *part, o store.Object, cause error) string {
	i := slices.IndexFunc(p.Cold, func(f store.ColdFile) bool { return f.Object == o })
	if i < 0 {
		if errors.Is(cause, vault.ErrDamaged) && len(p.Replicas) == 1 {
			return fmt.Sprintf("a file of the only replica of tablet %d is damaged", p.ID)
		}
		return ""
	}

	// The cause may be the destination's, or may have lost its type on the way from another node.
	f := p.Cold[i]
	problem := coldstore.ProblemOf(b.Cold.Verify(ctx, f))
	if problem == "" {
		return ""
	}
	b.Cold.Lost(store.ID(p.ID), f.Location, problem)
	return fmt.Sprintf("the object %s %s", f.Location, problem)
}

// removeLeftOut removes the damaged tables from a manifest.
func (b *run) removeLeftOut(m *vault.Manifest) {
	for _, t := range slices.Clone(m.Tables) {
		if damage, out := b.leftOut.Load(t.ID); out {
			m.LeaveOut(&t, damage.(string))
		}
	}
}
