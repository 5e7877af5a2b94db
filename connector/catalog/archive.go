package catalog

// Archives: exports that must have a range before retention drops it.

import (
	"cmp"
	"math"
	"slices"
)

// Archive is the progress of an export with keep_dropped below format 7. Export supersedes it.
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
	if !ok {
		return reject(TableNotFound, "there is no table with id %d", cmd.Table)
	}
	if e, _ := c.view().ExportAt(t, cmd.Location); cmd.At <= e.At {
		return c.unchanged()
	}
	next := *t
	others := slices.DeleteFunc(slices.Clone(t.Archives), func(a Archive) bool { return a.Location == cmd.Location })
	next.Archives = append(others, cmd.Archive)
	return c.withTable(&next)
}

// AwaitArchive makes a table's retention wait for an archive. That lasts if the definition leaves the
// export out, until another archive replaces it or ReleaseArchive ends it.
type AwaitArchive struct {
	Table    TableID `json:"table"`
	Location string  `json:"location"`
	Replaces string  `json:"replaces,omitempty"` // a location that is no longer awaited
}

// ReleaseArchive is an operator's decision to stop relying on an archive. If the definition still has
// it, it is awaited again, and continues from whatever its destination has.
type ReleaseArchive struct {
	Table    string `json:"table"`
	Location string `json:"location"`
}

// Kind implements Command.
func (AwaitArchive) Kind() Kind   { return KindAwaitArchive }
func (ReleaseArchive) Kind() Kind { return KindReleaseArchive }

func (cmd AwaitArchive) apply(c *change) Result {
	t, ok := c.view().TableByID(cmd.Table)
	if !ok {
		return reject(TableNotFound, "there is no table with id %d", cmd.Table)
	}
	e, _ := c.view().ExportAt(t, cmd.Location)
	if e.Awaited {
		return c.unchanged()
	}
	if old, known := c.view().ExportAt(t, cmd.Replaces); known {
		old.Awaited = false
		c.edit().putExport(old)
	}
	e.Awaited = true
	c.edit().putExport(e)
	return c.done()
}

func (cmd ReleaseArchive) apply(c *change) Result {
	t, ok := c.view().Table(cmd.Table)
	if !ok {
		return reject(TableNotFound, "there is no table %s", cmd.Table)
	}
	e, known := c.view().ExportAt(t, cmd.Location)
	if !known {
		return reject(Conflict, "table %s was never exported to %s: copy the location from nyala status", t.Name, cmd.Location)
	}
	c.edit().putExport(Export{Table: t.ID, Location: e.Location, Below: math.MinInt64, Replaced: e.Replaced || e.At != 0,
		Started: e.Started, Ahead: e.Ahead})
	return c.done()
}

// AwaitedArchives lists the locations for which a table's retention waits, except the given ones.
func (s *Snapshot) AwaitedArchives(t *Table, except ...string) (locations []string) {
	for _, e := range s.Exports {
		if e.Table == t.ID && e.Awaited && !slices.Contains(except, e.Location) {
			locations = append(locations, e.Location)
		}
	}
	return locations
}

// planArchives awaits a new archive of the definition. It replaces one that was left out, because
// that is what a move, a rename, a rebuild or a restore looks like.
func (s *Snapshot) planArchives(t *Table, wanted []string) []Command {
	for _, location := range wanted {
		if e, _ := s.ExportAt(t, location); !e.Awaited {
			return []Command{AwaitArchive{t.ID, location, cmp.Or(s.AwaitedArchives(t, wanted...)...)}}
		}
	}
	return nil
}

// hasRange reports whether an export was written after a range was due and last changed.
func (s *Snapshot) hasRange(t *Table, location string, p Partition) bool {
	e, _ := s.ExportAt(t, location)
	return p.High <= e.Below && !slices.ContainsFunc(p.Tablets, func(id TabletID) bool {
		tablet, ok := s.Tablet(id)
		return ok && (tablet.Asleep == nil || tablet.Asleep.Last > e.At)
	})
}

// isArchived reports whether a range sleeps, no record of it will be read again, and these and all
// awaited archives have it.
func (s *Snapshot) isArchived(t *Table, p Partition, locations ...string) bool {
	all := slices.Concat(locations, s.AwaitedArchives(t, locations...))
	sleepsAhead := t.SleepLedger != nil && t.SleepLedger.Low <= p.Low
	return s.Sleeps(p) && !sleepsAhead && !slices.ContainsFunc(all, func(l string) bool { return !s.hasRange(t, l, p) })
}

// AwaitsArchive reports whether a table's oldest range waits for an export so that it can be dropped.
func (s *Snapshot) AwaitsArchive(table, location string, at Times) bool {
	t, ok := s.Table(table)
	if !ok || t.Retain == 0 || len(t.Partitions) == 0 {
		return false
	}
	p := t.Partitions[0]
	return p.Low < s.Due(t, at) && s.Sleeps(p) && !s.hasRange(t, location, p)
}
