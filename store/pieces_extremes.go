package store

// Lists only the pieces that may have the least or the greatest value of a key column.

import (
	"cmp"
	"math"
	"slices"

	"nyala/store/batch"
	"nyala/store/internal/deletion"
	"nyala/store/internal/disk"
	"nyala/store/internal/keyrange"
	"nyala/store/internal/mem"
	"nyala/store/rowset"
	"nyala/store/schema"
)

// Extremes names the ends of a column's order that a reader needs.
type Extremes struct{ Least, Greatest bool }

// extremeSearch collects the values of live rows that the manifest knows.
type extremeSearch struct {
	*PieceScan
	wanted     Extremes
	column     *schema.Column
	isFirstKey bool
	known      []schema.Value
	pieces     []Piece
}

// ListExtremes is List for a reader that needs only the extremes of the scan's one column, and accepts
// all rows of the scan. For a key column, the manifest usually has those of each file, so no file is read.
// They are then the rows of one further piece.
func (p *PieceScan) ListExtremes(wanted Extremes) ([]Piece, error) {
	s := p.whole
	position := s.table.PositionOf(s.columns[0].ID)
	if !p.mayBeFinal || !p.hasOnlyBounds || !slices.Contains(s.table.Key, position) {
		return p.List()
	}

	search := &extremeSearch{PieceScan: p, wanted: wanted, column: &s.columns[0], isFirstKey: position == s.table.Key[0]}
	var undecided []*disk.RowSet
	for _, d := range s.disks {
		s.steps.Add(1)
		isDecided, err := search.decide(d)
		if err != nil {
			return nil, err
		}
		if !isDecided {
			undecided = append(undecided, d)
		}
	}

	others, err := p.list(slices.DeleteFunc(undecided, search.isSurpassed))
	return slices.Concat(search.pieces, others, search.knownPiece()), err
}

// decide adds the extremes of a file, unless it would have to be scanned for them.
func (x *extremeSearch) decide(d *disk.RowSet) (isDecided bool, _ error) {
	at := x.whole.at
	if d.Summary.LastInsert > at {
		return false, nil
	}
	inside, err := x.rowsInside(d)
	if err != nil {
		return false, err
	}
	if x.isFirstKey && !slices.ContainsFunc(x.bounds, func(b pieceBound) bool { return !b.isFirstKey }) {
		return true, x.addEnds(d, inside)
	}

	// The range of any other column says nothing about which row has its ends.
	least, greatest := keyrange.OfColumn(d.Summary, x.column.ID)
	isUnknown := least == math.MinInt64 || greatest == math.MaxInt64
	if isUnknown || d.AnyDeadBy(at) || cutsOf(inside, 0, int(d.Rows)) != 0 {
		return false, nil
	}
	x.known = append(x.known, schema.Value{Int: least}, schema.Value{Int: greatest})
	return true, nil
}

// addEnds adds the first and the last live row of a file inside the bounds.
func (x *extremeSearch) addEnds(d *disk.RowSet, inside []rowset.Spans) (err error) {
	rows := rowset.Spans{}.Add(0, int(d.Rows))
	for _, ofBound := range inside {
		rows = rows.Intersect(ofBound)
	}
	if len(rows) == 0 {
		return nil
	}
	first, next := rows.Bounds()
	dead := d.DeadAt(x.whole.at)
	if x.wanted.Least {
		for first < next && dead.Has(uint32(first)) {
			first++
		}
	}
	if x.wanted.Greatest {
		for first < next && dead.Has(uint32(next-1)) {
			next--
		}
	}

	if x.wanted.Least && first < next {
		err = x.addRow(d, first)
	}
	if x.wanted.Greatest && first < next && err == nil {
		err = x.addRow(d, next-1)
	}
	return cmp.Or(dead.Err, err)
}

// addRow adds a live row. The manifest has the keys of a file's first and last rows.
func (x *extremeSearch) addRow(d *disk.RowSet, row int) (err error) {
	table := x.whole.table
	switch row {
	case 0:
		x.known = append(x.known, table.KeyValues(d.Summary.Least)[0])
	case int(d.Rows) - 1:
		x.known = append(x.known, table.KeyValues(d.Summary.Greatest)[0])
	default:
		x.pieces = append(x.pieces, Piece{Source: sourceOf(d), First: row, Next: row + 1, disk: d})
		if !x.whole.keys.All() {
			_, err = x.whole.locate(d) // for Read
		}
	}
	return err
}

// isSurpassed reports whether known values are at least as extreme as all of a file's.
func (x *extremeSearch) isSurpassed(d *disk.RowSet) bool {
	least, greatest := keyrange.OfColumn(d.Summary, x.column.ID)
	hasLower := slices.ContainsFunc(x.known, func(v schema.Value) bool { return v.Int <= least })
	hasHigher := slices.ContainsFunc(x.known, func(v schema.Value) bool { return v.Int >= greatest })
	return x.column.Type.Integral() && (hasLower || !x.wanted.Least) && (hasHigher || !x.wanted.Greatest)
}

// knownPiece returns the known values as a piece in memory, or nothing if there are none.
func (x *extremeSearch) knownPiece() []Piece {
	if len(x.known) == 0 {
		return nil
	}
	rows := batch.NewBuilder(x.whole.columns, len(x.known))
	for _, v := range x.known {
		rows.Columns[0].AppendValue(v)
	}
	view := memView{batches: []mem.Batch{{Rows: new(rows.View()), InsertTime: x.whole.at}}, deletions: &deletion.Vector{}}
	return []Piece{{Next: len(x.known), view: view}}
}
