package simulation

// Which reads of the past may be rejected.

import (
	"errors"
	"slices"

	"nyala/configs"
	"nyala/connector/web"
	"nyala/store"
)

// tooOld reports whether a read was rejected for its age, and rightly so.
func (s *simulation) tooOld(table string, at int64, err error) bool {
	known, ok := errors.AsType[*web.Error](err)
	rejected := errors.Is(err, store.ErrTooOld) || ok && known.Code == "history_too_old"
	if rejected && (s.expired(table, at) || s.endedByPurge(table, at)) {
		s.compared["expired reads"]++
		return true
	}
	return false
}

// expired reports whether a timestamp has left a short history, by the fastest clock of the cluster.
func (s *simulation) expired(table string, at int64) bool {
	if !slices.ContainsFunc(s.streams, func(st *stream) bool { return st.table == table && st.short }) {
		return false
	}
	var now int64
	for _, n := range s.Nodes {
		now = max(now, n.System.Now().UnixMicro(), int64(n.Catalog.Clock()))
		for _, t := range n.Tablets.Tablets() {
			now = max(now, t.LastTimestamp())
		}
	}
	first := s.Config.Tables[slices.IndexFunc(s.Config.Tables, func(t configs.Table) bool { return t.Name == table })]
	return at <= now-first.History.Microseconds() // later definitions only lengthen it
}

// endedByPurge reports whether a purge has removed a dropped range that a read needs. That is allowed
// only up to the last drop that a replica has missed.
func (s *simulation) endedByPurge(table string, at int64) bool {
	if !slices.Contains(s.Events(), "job.purge.record_purge") {
		return false
	}
	for _, n := range s.Nodes {
		if t, ok := n.Catalog.Snapshot().Table(table); ok && at <= int64(min(t.Forgotten, s.drops.lastOf(t.ID))) {
			return true
		}
	}
	return false
}
