package cold

// Brings the rows of a table with cold: none back to the local disks.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"nyala/connector/catalog"
	"nyala/connector/internal/cluster/diskspace"
	"nyala/internal/wait"
	"nyala/store"
)

// recallLimit is how long an attempt waits for one tablet to get fewer cold files.
const recallLimit = 5 * time.Minute

// dueForRecall lists the tablets that may have cold rowsets, the newest first. One of a dropped range cannot
// be woken, so the recall waits until its history has passed.
func dueForRecall(view *catalog.Snapshot, table *catalog.Table) []*catalog.Tablet {
	tablets := slices.DeleteFunc(view.Offloaded(table), view.IsDropped)
	slices.SortStableFunc(tablets, func(a, b *catalog.Tablet) int { return cmp.Compare(b.Low, a.Low) })
	return tablets
}

// recall keeps a tablet awake while its leader compacts the cold rowsets into local ones. It ends the tablet's
// permit once no replica has a cold rowset, or can get one.
func (s *Service) recall(ctx context.Context, id catalog.TabletID) error {
	left, advanced := -1, time.Now()
	for ; ; wait.Sleep(ctx, 2*poll) {
		view, table, t, err := s.find(ctx, id)
		if err != nil || t.Offloaded == nil || !table.Recalls() {
			return err
		}
		v := s.survey(ctx, view, []*catalog.Tablet{t}, left == 0)[id]
		files := v.coldFiles()
		if len(files) != left {
			left, advanced = len(files), time.Now()
			if err := s.checkSpace(ctx, t, files); err != nil {
				return destinationError{err}
			}
		}
		rejectsOffloads := func(a *inventory) bool { return a.RejectsOffloads(t.Offloaded.Wakes) }
		switch {
		case left == 0 && v.proves(rejectsOffloads):
			if ended, err := s.endPermit(ctx, v); ended || err != nil {
				return err
			}
		case time.Since(advanced) > recallLimit, v.failure != nil && left == 0 && time.Since(advanced) > replicaLimit:
			return cmp.Or(v.failure, errors.New("its files are not being rewritten: see the compactions of its leader"))
		case t.Asleep != nil:
			if err := s.wake(ctx, t); err != nil {
				return err
			}
		case left == 0 && len(v.answers) > 0:
			s.close(ctx, id, v.answers[0].Wakes)
		}
	}
}

func (s *Service) endPermit(ctx context.Context, v *survey) (ended bool, _ error) {
	view, err := s.latest(ctx)
	if err != nil || !v.isCurrent(view) {
		return false, err
	}
	_, err = s.commit(ctx, catalog.NoteRecalled{Tablet: v.tablet.ID, Permit: v.tablet.Offloaded.Index})
	s.close(ctx, v.tablet.ID, v.tablet.Wakes)
	return err == nil, err
}

// checkSpace fails if a node of the tablet would have to pause its ingestion for these files.
func (s *Service) checkSpace(ctx context.Context, t *catalog.Tablet, files []store.ColdFile) error {
	var need int64
	for _, f := range files {
		need += f.Size
	}
	if need == 0 {
		return nil
	}
	reports := s.SharedCluster.Nodes(ctx).Said
	for _, r := range t.Replicas {
		node := reports[r.Node].Node
		err := diskspace.OfNode(node, node.DiskPercent).Check("its return", need, "add disks or nodes, or set cold as it was")
		if err != nil {
			return fmt.Errorf("the rows do not fit: %w", err)
		}
	}
	return nil
}
