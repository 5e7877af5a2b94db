package system

// Ends the lease of a table's puts, for a command that it blocks.

import (
	"context"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"

	"nyala/connector/catalog"
	"nyala/internal/wait"
	"nyala/offsets"
	"nyala/raftlog"
)

const fencesAtOnce = 64

// endLease takes the steps that catalog.PutLease describes.
func (s *Group) endLease(ctx context.Context, table catalog.TableID) error {
	ctx, cancel := context.WithTimeout(ctx, s.Timeout())
	defer cancel()

	// Both commands are idempotent, so they are also repeated if an election has hidden their outcome.
	setLease := func(to catalog.SetPutLease) (catalog.Result, error) {
		propose := func() (catalog.Result, error) { return s.Propose(ctx, to) }
		return repeatAfter(ctx, propose, raftlog.ErrUnavailable, raftlog.ErrUnknown)
	}
	revoked, err := setLease(catalog.SetPutLease{Table: table, State: catalog.LeaseRevoked})
	if err != nil {
		return err
	}
	view, err := s.Catalog.Await(ctx, revoked.Generation)
	if err != nil {
		return err
	}
	t, ok := view.TableByID(table)
	if !ok || t.Lease.State != catalog.LeaseRevoked {
		return nil
	}
	var fences errgroup.Group
	fences.SetLimit(fencesAtOnce)
	for _, tablet := range view.Tablets {
		if tablet.Table == table {
			fences.Go(func() error { return s.fencePuts(ctx, tablet.ID, t.Lease.Floor) })
		}
	}
	if err := fences.Wait(); err != nil {
		return err
	}
	_, err = setLease(catalog.SetPutLease{Table: table, State: catalog.LeaseEnded, Floor: t.Lease.Floor})
	return err
}

// fencePuts returns when a tablet has the floor, sleeps, or is dropped.
func (s *Group) fencePuts(ctx context.Context, id catalog.TabletID, floor uint32) error {
	err := wait.Retry(ctx, 10*time.Millisecond, 250*time.Millisecond, func() error {
		if t, ok := s.Catalog.Snapshot().Tablet(id); !ok || t.Asleep != nil {
			return nil
		}
		return s.Fence(ctx, id, offsets.SettingsFloor{Connector: offsets.PutConnector, Version: floor})
	})
	if err != nil {
		return fmt.Errorf("tablet %d: %w", id, err)
	}
	return nil
}
