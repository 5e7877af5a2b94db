package system

// Linearizable reads of the catalog and of tablets, without log entries.

import (
	"context"

	"nyala/connector/catalog"
	"nyala/raftlog"
)

// ReadIndex is raftlog's ReadIndex for tablets, which may include the catalog's. It returns a
// position for each, or 0 if the caller must use the log instead. That of a tablet is its last
// timestamp. The catalog has reached its position when ReadIndex returns.
func (s *Group) ReadIndex(ctx context.Context, at int64, tablets []catalog.TabletID) []int64 {
	view, log, positions := s.Catalog.Snapshot(), s.log.Load(), make([]int64, len(tablets))
	if log == nil || !view.Supports(catalog.FeatureReadIndex) { // a read does not wait until the node is ready
		return positions
	}
	reads := make([]raftlog.Read, len(tablets))
	for i, id := range tablets {
		group := raftlog.GroupID(id)
		if id == catalog.CurrentView {
			group = ID
		}
		reads[i] = raftlog.Read{Group: group, Leader: s.LikelyLeader(catalog.TabletID(group)), Untimed: id == catalog.CurrentView}
	}
	log.ReadIndex(ctx, at, reads)
	for i, read := range reads {
		if read.Group == ID {
			if _, err := s.Catalog.Await(ctx, uint64(read.Position)); err != nil {
				continue
			}
		}
		positions[i] = read.Position
	}
	return positions
}

// LikelyLeader returns the node to try first for a tablet that has no replica here. A read that it
// does not confirm is followed by a proposal, which finds the leader.
func (s *Group) LikelyLeader(id catalog.TabletID) string {
	if log := s.log.Load(); log != nil {
		if node := log.LastLeader(raftlog.GroupID(id)); node != "" {
			return node
		}
	}
	return s.PreferredLeader(raftlog.GroupID(id))
}

// Current returns a catalog that contains everything committed before the call. Unlike Barrier, it
// usually needs no log entry, and it passes no fence. Concurrent callers take turns, and one whose
// turn follows a read that began after its call uses that read's result.
func (s *Group) Current(ctx context.Context) (*catalog.Snapshot, error) {
	r, confirmed := &s.reads, false
	before := r.begun.Load()
	select {
	case r.turn <- struct{}{}:
		if r.begun.Load() == before {
			r.begun.Add(1)
			r.confirmed = s.ReadIndex(ctx, 0, []catalog.TabletID{catalog.SystemTablet})[0] != 0
		}
		confirmed = r.confirmed
		<-r.turn
	case <-ctx.Done():
	}
	if !confirmed {
		return s.Barrier(ctx, 0)
	}
	return s.Catalog.Snapshot(), nil
}

// Followed returns this node's catalog, which may be stale, or nil if the node hears no leader.
func (s *Group) Followed() *catalog.Snapshot {
	if g := s.Member(); g != nil {
		if _, known := g.Leader(); known {
			return s.Catalog.Snapshot()
		}
	}
	return nil
}

// Reserve is a Barrier after which ReadIndex succeeds for timestamps up to until.
func (s *Group) Reserve(ctx context.Context, at, until int64) error {
	_, err := s.pass(ctx, at, catalog.Reserve{Until: catalog.Micros(until)})
	return err
}
