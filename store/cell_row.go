package store

// The row of one key while an entry's cells are merged into it.

import (
	"maps"
	"math"
	"slices"
	"strings"

	"nyala/store/batch"
	"nyala/store/internal/celltext"
	"nyala/store/schema"
)

// mergedRow is such a row.
//
// versions has all its deletes, but only the cells that a write has named. The others stay in
// untouched, and are copied as text. So a write of one cell neither hashes nor prints the rest.
type mergedRow struct {
	first  int    // the entry's first row with the key
	last   int    // the last one that had an effect, or -1
	inMem  uint32 // the live row's number in the MemRowSet plus one, or 0
	alive  bool   // the key had a live row before the entry
	exists bool   // it has one after the rows so far
	pruned bool   // it has lost the versions of dropped columns, so that even an outdated write replaces it
	stored cell   // that row or the marker; zero if there is neither

	forgotten bool // the entry has deleted it without a version, so no marker covers its cells

	versions  batch.CellVersions
	untouched []celltext.Member // without their text once they are touched
	touched   int               // how many of those are
	changes   []cellChange      // in order

	familyDeleted batch.Version // up to which a family delete covers it (qualifiers.go)
}

// cellChange says where a cell has its value from now on, unless it is deleted.
type cellChange struct {
	name  string
	value cell
}

// parse reads the stored cell versions.
func (r *mergedRow) parse(v schema.Value) {
	cells, deleted, ok := celltext.Parse(string(v.Bytes))
	if !ok {
		r.versions, _ = batch.ParseCellVersions(v)
		for _, name := range celltext.SortedNames(r.versions.Cells) {
			r.changes = append(r.changes, cellChange{name, r.stored})
		}
		return
	}
	r.untouched = cells
	r.versions = batch.CellVersions{Cells: map[string]int64{}, Deleted: map[string]int64{}}
	for _, m := range deleted {
		r.versions.Deleted[m.Name] = m.Version
	}
}

// cells returns the number of cells.
func (r *mergedRow) cells() int { return len(r.versions.Cells) + len(r.untouched) - r.touched }

// touch moves a cell into versions.
func (r *mergedRow) touch(m *celltext.Member) {
	if m.Text != "" {
		r.versions.Cells[m.Name] = m.Version
		m.Text = ""
		r.changes = append(r.changes, cellChange{m.Name, r.stored})
		r.touched++
	}
}

func (r *mergedRow) touchAll() {
	for i := range r.untouched {
		r.touch(&r.untouched[i])
	}
	r.untouched, r.touched = nil, 0
}

// touchNamed touches the cells that the puts or the deletes of a write can affect.
func (r *mergedRow) touchNamed(names map[string]int64) {
	if len(r.untouched) == 0 {
		return
	}
	byName := func(m celltext.Member, name string) int { return strings.Compare(m.Name, name) }
	for _, name := range celltext.SortedNames(names) {
		if strings.HasSuffix(name, batch.AllCells) {
			r.touchAll()
		} else if i, found := slices.BinarySearchFunc(r.untouched, name, byName); found {
			r.touch(&r.untouched[i])
		}
	}
}

// forget deletes the row without a version. A family delete stays, because it is about other rows too.
func (r *mergedRow) forget() {
	r.forgotten = true
	r.touchAll()
	clear(r.versions.Cells)
	maps.DeleteFunc(r.versions.Deleted, func(name string, _ int64) bool { return name != batch.AllQualifiers })
}

// deleteAtOwnVersion deletes an existing row, and keeps out the cells that are older than its newest.
func (r *mergedRow) deleteAtOwnVersion() {
	version := r.highest()
	r.touchAll()
	clear(r.versions.Cells)
	r.versions.Apply(batch.CellVersions{Deleted: map[string]int64{batch.AllCells: max(version, math.MinInt64+1) - 1}}, nil)
}

// highest is batch.CellVersions.Highest of all cells.
func (r *mergedRow) highest() int64 {
	version := int64(math.MinInt64 + 1)
	if len(r.versions.Cells) > 0 || r.cells() == 0 {
		version = r.versions.Highest()
	}
	for _, m := range r.untouched {
		if m.Text != "" {
			version = max(version, m.Version)
		}
	}
	return version
}
