package catalog

// Archives: exports that must have a range before retention drops it.

import (
	"math"
	"slices"
)

// Archive is the progress of an export with keep_dropped.
type Archive struct {
	Location string `json:"location"`
	At       Micros `json:"at"` // it has the table as of this time
}

// NoteArchive records a committed export.
type NoteArchive struct {
	Table TableID `json:"table"`
	Archive
}

// Kind implements Command.
func (NoteArchive) Kind() Kind { return KindNoteArchive }

func (cmd NoteArchive) apply(c *change) Result {
	t, ok := c.view().TableByID(cmd.Table)
	switch {
	case !ok:
		return reject(TableNotFound, "there is no table with id %d", cmd.Table)
	case cmd.At <= t.archivedIn(cmd.Location):
		return c.unchanged()
	}
	next := *t
	others := slices.DeleteFunc(slices.Clone(t.Archives), func(a Archive) bool { return a.Location == cmd.Location })
	next.Archives = append(others, cmd.Archive)
	return c.withTable(&next)
}

// archivedIn returns the time as of which all these exports have the table.
func (t *Table) archivedIn(locations ...string) Micros {
	at := Micros(math.MaxInt64)
	for _, l := range locations {
		i := slices.IndexFunc(t.Archives, func(a Archive) bool { return a.Location == l })
		if i < 0 {
			return 0
		}
		at = min(at, t.Archives[i].At)
	}
	return at
}

// isArchived reports whether a range sleeps, and has not changed since these exports were written.
func (s *Snapshot) isArchived(t *Table, p Partition, locations ...string) bool {
	at := t.archivedIn(locations...)
	return !slices.ContainsFunc(p.Tablets, func(id TabletID) bool {
		tablet, ok := s.Tablet(id)
		return ok && (tablet.Asleep == nil || tablet.Asleep.Last > at)
	})
}

// AwaitsArchive reports whether a table's oldest range waits for an export so that it can be dropped.
func (s *Snapshot) AwaitsArchive(table, location string, at Times) bool {
	t, ok := s.Table(table)
	if !ok || t.Retain == 0 || len(t.Partitions) == 0 {
		return false
	}
	p := t.Partitions[0]
	return p.Low < t.Due(at) && s.Sleeps(p) && !s.isArchived(t, p, location)
}
