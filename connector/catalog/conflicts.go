package catalog

// The table of conflicts: what must wait for which job.

import (
	"fmt"
	"slices"
)

// These are not jobs, but they block jobs, or must wait for them.
const (
	swapping  JobKind = "swap"   // the end of a rebuild, for which the connectors are paused
	revising  JobKind = "revise" // storing a revision
	altering  JobKind = "alter"  // dropping a table or its ranges, or changing its columns
	steering  JobKind = "steer"  // adding, pausing, resuming or moving a connector
	finishing JobKind = "finish" // completing a direct write that has begun
)

// conflicts lists, for what is running, what cannot begin: anywhere, or on the same table. All other
// pairs may overlap. Apply consults it, so it is part of the format, and no node's view decides.
var conflicts = map[JobKind]struct{ anywhere, sameTable []JobKind }{
	JobRebuild: {
		anywhere:  []JobKind{JobRebuild, JobRestore, revising},        // it stores the next revision
		sameTable: []JobKind{JobWrite, JobDelete, JobPurge, altering}, // for JobWrite, see RejectsWrites
	},
	swapping:   {sameTable: []JobKind{steering, finishing}},
	JobRestore: {anywhere: []JobKind{JobRebuild, JobRestore, revising, JobPurge}},
	JobClear:   {anywhere: []JobKind{JobRestore}}, // it would delete the restored dead letters
	JobGaps:    {anywhere: []JobKind{JobClear}},   // it may still be writing those of the dropped connector
	JobDelete:  {sameTable: []JobKind{JobRebuild}},
	// A replay or a restore could add a row after the purge has searched for it.
	JobPurge:  {anywhere: []JobKind{JobReplay, JobRestore}, sameTable: []JobKind{JobRebuild}},
	JobReplay: {anywhere: []JobKind{JobPurge}},
}

// hasState reports whether a kind of job is begun by a command of its own, and lasts between runs.
func (k JobKind) hasState() bool { return k == JobRebuild || k == JobRestore || k == JobClear }

// Conflict returns why something cannot begin on a table now, or "".
func (s *Snapshot) Conflict(kind JobKind, table TableID) string {
	blocks := func(running JobKind, on TableID) bool {
		return slices.Contains(conflicts[running].anywhere, kind) || (on == table && slices.Contains(conflicts[running].sameTable, kind))
	}
	switch r := s.Rebuild; {
	case s.Restore != nil && blocks(JobRestore, 0):
		return s.Restore.Busy()
	case r != nil && (blocks(JobRebuild, r.Old) || (r.Pass.Cut && blocks(swapping, r.Old))):
		return r.Busy()
	case blocks(JobClear, 0) && len(s.Clearing()) > 0:
		return "the dead letters of a dropped table are still being deleted: try again shortly"
	}
	for _, j := range s.Jobs {
		if !j.Kind.hasState() && blocks(j.Kind, j.Table) {
			return fmt.Sprintf("node %s runs a %s of %s: try again afterwards, or run nyala job cancel %s",
				j.Node.Node, j.Kind, j.Subject, j.ID)
		}
	}
	return ""
}

// blocked returns why a running job keeps a command from being applied now, or "". For example, a
// table cannot be dropped while it is being rebuilt.
//
// A command that begins a job is not looked up in conflicts here, because its duplicate would
// conflict with the job itself. It makes that check in its apply, after it has recognized a
// duplicate.
func (s *Snapshot) blocked(command Command) string {
	switch cmd := command.(type) {
	case BeginWrite:
		return s.RejectsWrites(cmd.Table)
	case FinishWrite:
		return s.RejectsRetries(cmd.Table)
	case Revise:
		return s.Conflict(revising, 0)
	case DropTable:
		return s.Conflict(altering, s.idOf(cmd.Table))
	case DropRanges:
		return s.Conflict(altering, s.idOf(cmd.Table))
	case ChangeTable:
		return s.Conflict(altering, s.idOf(cmd.Table))
	case Seek:
		// The restore will rewind the connector to offsets of its present run.
		rewinds := func(f Fallen) bool { return f.Connector == cmd.Connector }
		if r := s.Restore; r != nil && r.Replaces != nil && slices.ContainsFunc(r.Replaces.Connectors, rewinds) {
			return r.Busy()
		}
		return s.Conflict(steering, s.tableOf(cmd.Connector))
	case SetDesired:
		return s.Conflict(steering, s.tableOf(cmd.Connector))
	case SetConnector:
		// A restore has reserved the names of the connectors that it will create.
		hasName := func(saved SavedConnector) bool { return saved.Name == cmd.Name }
		if s.Restore != nil && slices.ContainsFunc(s.Restore.Connectors, hasName) {
			return s.Restore.Busy()
		}
		return s.Conflict(steering, s.idOf(cmd.Table))
	case BeginRebuild:
		// A restored connector reads nothing until it is resumed, so the rebuild would wait
		// indefinitely for it to reach its cut.
		if slices.ContainsFunc(s.ConnectorsOf(cmd.Spec.Name), func(k *Connector) bool { return k.Restored && !k.Removed }) {
			return fmt.Sprintf("table %s was restored: resume its connectors before you rebuild it", cmd.Spec.Name)
		}
	case CreateTable:
		return s.reserved(cmd.Spec.Name)
	}
	return ""
}

// reserved returns why a job needs the name of a table, or "".
func (s *Snapshot) reserved(name string) string {
	switch {
	case s.Rebuild != nil && name == s.Rebuild.RetiredName():
		return s.Rebuild.Busy()
	case s.Restore != nil && slices.ContainsFunc(s.Restore.Tables, func(t Table) bool { return t.Name == name && !t.IsSystem() }):
		return s.Restore.Busy()
	}
	return ""
}

// idOf returns the id of a table, or 0.
func (s *Snapshot) idOf(name string) TableID {
	if t, ok := s.Table(name); ok {
		return t.ID
	}
	return 0
}

// tableOf returns the id of a connector's table, or 0.
func (s *Snapshot) tableOf(connector string) TableID {
	if k, ok := s.Connector(connector); ok {
		return s.idOf(k.Table)
	}
	return 0
}

// RejectsWrites returns why a table accepts no new direct writes, or "".
func (s *Snapshot) RejectsWrites(table TableID) string {
	if t, ok := s.TableByID(table); ok && t.Retired && !s.Rebuilding(t.Name) {
		return fmt.Sprintf("table %s was replaced by a rebuild: write to the new table", t.Name)
	}
	if s.copiesWrites(table) && !s.PausesWrites(table) {
		return ""
	}
	return s.Conflict(JobWrite, table)
}

// RejectsRetries returns why a direct write that has begun cannot be finished, or "". A rebuild waits
// for such writes, because the new table's ledgers would not deduplicate them.
func (s *Snapshot) RejectsRetries(table TableID) string {
	if t, ok := s.TableByID(table); !s.Supports(featureUnfinishedWrites) || (ok && t.Retired) {
		return s.RejectsWrites(table)
	}
	if s.copiesWrites(table) { // none is unfinished once its final pass has begun
		return ""
	}
	return s.Conflict(finishing, table)
}
