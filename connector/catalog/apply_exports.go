package catalog

// The destinations to which tables were exported.

import (
	"math"
	"slices"
)

// Export is what the catalog knows of a table's copy at one location. It outlives the export's
// definition and the table, because the files do.
//
// The destination cannot hold this knowledge: a volume that is not mounted looks like a new one.
type Export struct {
	Table    TableID `json:"table"` // a rebuild and a restore pass it on to the new table
	Location string  `json:"location"`
	Node     string  `json:"node,omitempty"` // as in the definition
	// UUID identifies the Iceberg table, and At is the id of a snapshot: for an archive the last one.
	// Both are empty until the first commit.
	UUID string `json:"uuid,omitempty"`
	At   Micros `json:"at,omitempty"`
	// Below is the bound of the ranges that were due at the last commit. Only those may be dropped,
	// because the destination may have been lost since.
	Below int64 `json:"below"`
	// Archive is set by a commit with keep_dropped: it may have the only copy of rows. Awaited is set
	// by AwaitArchive: retention waits for it. ReleaseArchive resets both.
	Archive bool `json:"archive,omitempty"`
	Awaited bool `json:"awaited,omitempty"`
	// Replaced is set once an earlier copy at this location was abandoned. That may still exist.
	Replaced bool `json:"replaced,omitempty"`
	// TextUUID is the export's setting at its last commit.
	TextUUID bool `json:"text_uuid,omitempty"`
	// Started is the timestamp of the latest attempt of an Iceberg export, which is recorded before its
	// commit. Ahead is that of a commit that was found to be later, and so belongs to a lost history. It stays,
	// because the attempt that has found it may fail.
	Started Micros `json:"started,omitempty"`
	Ahead   Micros `json:"ahead,omitempty"`
}

// ExportAt returns the record of a table's export, or an empty one.
func (s *Snapshot) ExportAt(t *Table, location string) (e Export, known bool) {
	if i := slices.IndexFunc(s.Exports, func(e Export) bool { return e.Table == t.ID && e.Location == location }); i >= 0 {
		return s.Exports[i], true
	}
	e = Export{Table: t.ID, Location: location, Below: math.MinInt64}
	if !s.Supports(featureExportRecords) {
		e.Below = math.MaxInt64
	}
	if i := slices.IndexFunc(t.Archives, func(a Archive) bool { return a.Location == location }); i >= 0 {
		e.At, e.Archive = t.Archives[i].At, true
	}
	return e, e.Archive
}

// ExportsOf lists every location to which a table was exported.
func (s *Snapshot) ExportsOf(t *Table) (list []Export) {
	for _, e := range s.Exports {
		if e.Table == t.ID {
			list = append(list, e)
		}
	}
	for _, a := range t.Archives {
		if e, _ := s.ExportAt(t, a.Location); !slices.Contains(list, e) {
			list = append(list, e)
		}
	}
	return list
}

// putExport must be called on a copy returned by edit.
func (s *Snapshot) putExport(e Export) {
	same := func(o Export) bool { return o.Table == e.Table && o.Location == e.Location }
	s.Exports = append(slices.DeleteFunc(slices.Clone(s.Exports), same), e)
}

// inheritExports passes exports on to a table that continues theirs. They have none of its tablets
// yet. It must be called on a copy returned by edit.
func (s *Snapshot) inheritExports(exports []Export, successor TableID) {
	for _, e := range exports {
		e.Table = successor
		e.Below = math.MinInt64
		if s.Supports(featureExportRecords) {
			s.putExport(e)
		}
	}
}

// NoteExport records a commit. With At 0, it records a location before the first write.
type NoteExport struct {
	Table    TableID `json:"table"`
	Location string  `json:"location"`
	Node     string  `json:"node,omitempty"`
	UUID     string  `json:"uuid,omitempty"`
	At       Micros  `json:"at,omitempty"`
	Archive  bool    `json:"archive,omitempty"` // it was written with keep_dropped
	Below    int64   `json:"below,omitempty"`   // with Archive
	TextUUID bool    `json:"text_uuid,omitempty"`

	// With Starts, it records only the start of an export with that timestamp. Continues is the timestamp of
	// the commit at the destination, or 0, and UUID is that of its table.
	Starts    Micros `json:"starts,omitempty"`
	Continues Micros `json:"continues,omitempty"`
}

// Kind implements Command.
func (NoteExport) Kind() Kind { return KindNoteExport }

func (cmd NoteExport) apply(c *change) Result {
	t, ok := c.view().TableByID(cmd.Table)
	if !ok {
		return reject(TableNotFound, "there is no table with id %d", cmd.Table)
	}
	if cmd.Starts != 0 {
		return cmd.start(c, t)
	}

	e, known := c.view().ExportAt(t, cmd.Location)
	another := cmd.At != 0 && e.UUID != "" && cmd.UUID != e.UUID
	isSame := cmd.UUID == e.UUID && cmd.TextUUID == e.TextUUID
	switch {
	case another && e.Archive:
		return reject(Conflict, "another copy of the archive in %s was written meanwhile", e.Location)
	case known && cmd.At <= e.At, known && isSame && !e.Archive && !cmd.Archive:
		return c.unchanged()
	}
	e.Node = cmd.Node
	e.UUID = cmd.UUID
	e.At = cmd.At
	e.Below = math.MinInt64
	e.Replaced = e.Replaced || another
	e.TextUUID = cmd.TextUUID
	if cmd.Archive {
		e.Archive, e.Below = true, cmd.Below
	}
	c.edit().putExport(e)
	return c.done()
}

func (cmd NoteExport) start(c *change, t *Table) Result {
	// The definition may have spelled the same location in another way before.
	hasStart := func(e Export) bool {
		isSameCopy := e.Location == cmd.Location || e.UUID == cmd.UUID
		return isSameCopy && e.Started >= cmd.Continues && e.Ahead != cmd.Continues
	}

	e, _ := c.view().ExportAt(t, cmd.Location)
	if cmd.Continues != 0 && !slices.ContainsFunc(c.view().ExportsOf(t), hasStart) {
		e.Ahead = cmd.Continues
	}
	e.Started = max(e.Started, cmd.Starts)
	c.edit().putExport(e)
	return c.done()
}
