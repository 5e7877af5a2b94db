package store

// Divides a scan into pieces, which can be read at the same time, and recognized without reading them.

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"

	"nyala/offsets/assert"
	"nyala/store/batch"
	"nyala/store/internal/disk"
	"nyala/store/internal/mem"
	"nyala/store/rowset"
)

const (
	diskPieceRows = 1 << 16
	memPieceRows  = 1 << 13
	// memPieceBatches ends a piece of small batches early, because each batch costs as much as many rows.
	memPieceBatches = 128
)

// PieceSource identifies a DiskRowSet by its id and its hash, or a MemRowSet by a number that is
// unique in the process.
type PieceSource struct{ RowSet, Hash, Memory uint64 }

func sourceOf(d *disk.RowSet) PieceSource {
	part := partIDOf(d)
	return PieceSource{RowSet: part.RowSet, Hash: part.Hash}
}

// Piece is consecutive rows of one rowset.
//
// A stored row never changes, and a dead row stays dead. So Source, First, Next and Dead identify the
// live rows of a final piece at any timestamp, and a reader may reuse what it has computed from them.
// That also holds for the sum of Dead over consecutive pieces. Nothing has to be invalidated.
type Piece struct {
	Source      PieceSource
	First, Next int // the rows [First, Next)
	Dead        int // how many of them were dead at the time of the scan; only set if IsFinal

	// IsFinal is false if the fields above do not identify the rows, for example because some are
	// newer than the scan.
	IsFinal bool
	// Cuts are the scan's bounds that some of the rows may not satisfy. The other bounds have no effect on
	// the piece.
	Cuts BoundSet

	disk *disk.RowSet // nil for a piece in memory
	view memView      // its batches, for a piece in memory
}

// Rows returns the number of rows, dead or alive.
func (p *Piece) Rows() int { return p.Next - p.First }

// Follows reports whether p continues another piece, so that PieceScan.Read can read both.
func (p *Piece) Follows(previous *Piece) bool {
	return p.Source == previous.Source && p.First == previous.Next && p.Cuts == previous.Cuts
}

// PieceScan is a scan without an order whose caller chooses the pieces to read. It pins the rowsets
// that it started with. After List, Read and Steps are safe for concurrent use.
type PieceScan struct {
	whole  *Scanner
	bounds []pieceBound
	inside *rowset.Filter // the predicates without the bounds
	// mayBeFinal is false if something else than its predicates selects the scan's rows.
	mayBeFinal    bool
	hasOnlyBounds bool

	diskRows, memRows int // the sizes of pieces
}

// ScanPieces starts a PieceScan, which the caller must close. o must have a Schema. From and To must
// exclude only rows that the caller would reject anyway.
func (t *Tablet) ScanPieces(o ScanOptions) (*PieceScan, error) {
	if o.Ordered || o.Deleted || o.Dead || o.Markers {
		return nil, fmt.Errorf("store: tablet %d: a scan of pieces returns live rows, without an order", t.spec.ID)
	}
	whole, err := t.Scan(o)
	if err != nil {
		return nil, err
	}
	whole.located = map[*disk.RowSet]rowset.Spans{}
	p := &PieceScan{whole: whole, mayBeFinal: o.After == 0 && whole.keys.Keys == nil}
	p.diskRows, p.memRows = diskPieceRows, memPieceRows
	if assert.Invariants { // so that the tables of tests have many pieces
		p.diskRows, p.memRows = 128, 16
	}

	if err := p.bind(SplitBounds(o.Schema, o.Where)); err != nil {
		return nil, errors.Join(fmt.Errorf("store: tablet %d: %w", t.spec.ID, err), whole.Close())
	}
	return p, nil
}

func (p *PieceScan) bind(bounds, others []rowset.Predicate) (err error) {
	table := p.whole.table
	p.bounds = make([]pieceBound, len(bounds))
	for i := range bounds {
		if p.bounds[i], err = newPieceBound(table, bounds[i]); err != nil {
			return err
		}
	}
	p.hasOnlyBounds = len(others) == 0
	p.inside, err = rowset.NewFilter(others, table.Columns)
	return err
}

// List returns the pieces that may have rows of the scan: those of each file in order, and then those
// in memory. It may read indexes and deletions, but no rows.
func (p *PieceScan) List() ([]Piece, error) { return p.list(p.whole.disks) }

func (p *PieceScan) list(disks []*disk.RowSet) (pieces []Piece, err error) {
	for _, d := range disks {
		p.whole.steps.Add(1)
		if pieces, err = p.appendDisk(pieces, d); err != nil {
			return nil, err
		}
	}
	for _, view := range p.whole.mems {
		pieces = p.appendMem(pieces, view)
	}
	return pieces, p.whole.spills.err()
}

// appendDisk appends the pieces of a file.
func (p *PieceScan) appendDisk(pieces []Piece, d *disk.RowSet) ([]Piece, error) {
	s := p.whole
	if slices.ContainsFunc(p.bounds, func(b pieceBound) bool { return b.excludes(d) }) {
		return pieces, nil
	}
	first, next := 0, int(d.Rows)
	if !s.keys.All() {
		rows, err := s.locate(d)
		if err != nil || len(rows) == 0 {
			return pieces, err
		}
		first, next = rows.Bounds()
	}

	// A scan of listed keys combines scattered rows in a batch, which may then cross any border.
	piece := Piece{Source: sourceOf(d), Next: int(d.Rows), Cuts: p.allCuts(), disk: d}
	if s.keys.Keys != nil {
		return append(pieces, piece), nil
	}

	inside, err := p.rowsInside(d)
	if err != nil {
		return nil, err
	}
	piece.IsFinal = p.mayBeFinal && d.Summary.LastInsert <= s.at
	dead := d.DeadAt(s.at)
	for piece.First = first - first%p.diskRows; piece.First < next; piece.First = piece.Next {
		piece.Next = min(piece.First+p.diskRows, int(d.Rows))
		piece.Cuts = cutsOf(inside, piece.First, piece.Next)
		if piece.IsFinal && d.AnyDeadBy(s.at) { // DeletedBy would only estimate them
			piece.Dead = s.countDead(piece.First, piece.Next, dead.Mask)
		}

		// Each piece of a cold file would need its own requests, so they are as large as possible.
		if last := len(pieces) - 1; d.IsCold() && last >= 0 && piece.Follows(&pieces[last]) {
			pieces[last].Next = piece.Next
			pieces[last].Dead += piece.Dead
		} else {
			pieces = append(pieces, piece)
		}
	}
	return pieces, dead.Err
}

// countDead returns how many of the rows [first, next) a mask clears.
func (s *Scanner) countDead(first, next int, mask func(first int, selection []uint64)) int {
	s.selection = batch.SelectAll(s.selection, next-first)
	mask(first, s.selection)
	return next - first - batch.CountBits(s.selection)
}

// appendMem appends the pieces of a MemRowSet. Their borders depend only on the earlier batches, so
// later scans find the same ones.
func (p *PieceScan) appendMem(pieces []Piece, view memView) []Piece {
	s := p.whole
	source := PieceSource{Memory: view.of.serial}
	mask := func(first int, selection []uint64) { view.deletions.Mask(first, selection, s.at) }
	for left := view.insertedIn(0, s.at).batches; len(left) > 0; {
		n, isComplete := p.memPieceLength(left)
		piece := Piece{Source: source, First: int(left[0].First), Next: int(left[n-1].End()), Cuts: p.allCuts(), view: view}
		piece.view.batches, left = left[:n], left[n:]

		// A scan of a range of keys may have kept only some batches, and some of their rows.
		isNarrowed := piece.view.batches[0].Only != nil
		if p.mayBeFinal && isComplete && !isNarrowed {
			piece.IsFinal = true
			piece.Cuts = p.cutsOfBatches(piece.view.batches)
			piece.Dead = s.countDead(piece.First, piece.Next, mask)
		}
		pieces = append(pieces, piece)
	}
	return pieces
}

// memPieceLength returns the number of batches in the next piece, and whether no later one will join it.
func (p *PieceScan) memPieceLength(batches []mem.Batch) (n int, isComplete bool) {
	for rows := 0; n < len(batches) && !isComplete; n++ {
		rows += batches[n].Rows.Rows
		isComplete = rows >= p.memRows || n+1 == memPieceBatches
	}
	return n, isComplete
}

// Read starts a scan of pieces of List, each of which Follows the previous one. Each of its batches
// has rows of only one piece (Scanner.Position). The caller closes it before p.
func (p *PieceScan) Read(run []Piece) *Scanner {
	whole, first := p.whole, &run[0]
	s := &Scanner{
		at: whole.at, after: whole.after, columns: whole.columns, requested: whole.requested, fetch: whole.fetch, fields: whole.fields,
		borrow: whole.borrow, filter: p.filterFor(first), keys: whole.keys, older: whole.older, short: whole.short,
		run: &pieceRun{first: first.First, next: run[len(run)-1].Next, steps: &whole.steps},
	}
	if first.disk != nil {
		s.disks = []*disk.RowSet{first.disk.Hold()}
		s.located = map[*disk.RowSet]rowset.Spans{first.disk: whole.located[first.disk]}
		if len(run) > 1 {
			s.run.splitRows = p.diskRows
		}
		return s
	}
	for i := range run {
		s.mems = append(s.mems, run[i].view)
	}
	if first.view.of != nil {
		s.spills, _ = holdSpillFiles(first.view) // which cannot fail, because whole holds them too
	}
	return s
}

// filterFor returns the predicates that have to be evaluated for a piece.
func (p *PieceScan) filterFor(piece *Piece) *rowset.Filter {
	if piece.Cuts != 0 || p.whole.keys.Keys != nil { // listed keys replace some predicates
		return p.whole.filter
	}
	return p.inside
}

// Steps is Scanner.Steps, for List and all scans of Read.
func (p *PieceScan) Steps() int64 { return p.whole.Steps() }

// Close ends the scan.
func (p *PieceScan) Close() error { return p.whole.Close() }

// pieceRun is the part of a Scanner that reads pieces.
type pieceRun struct {
	first, next int
	splitRows   int           // the size of the pieces, if it has several of a file
	position    int           // the first row that the last batch could have had
	steps       *atomic.Int64 // of the PieceScan
}

// Position returns a row of the piece that the last batch was from. s must be from PieceScan.Read.
func (s *Scanner) Position() int { return s.run.position }

// StopAt leaves out the pieces from this row on. s must be from PieceScan.Read, and have returned a batch of
// an earlier piece.
func (s *Scanner) StopAt(row int) {
	s.mems = slices.DeleteFunc(s.mems, func(view memView) bool { return len(view.batches) > 0 && int(view.batches[0].First) >= row })
	if s.scan != nil {
		s.scan.StopAt(row)
	}
}

// step records that the scan examines the rows from first on.
func (s *Scanner) step(first int) {
	s.steps.Add(1)
	if s.run != nil {
		s.run.position = first
		s.run.steps.Add(1)
	}
}

// scanRun is scanDisk for the rows of s.run, or for all rows if there is none.
func (s *Scanner) scanRun(d *disk.RowSet, o rowset.ScanOptions) (*diskScan, error) {
	run := cmp.Or(s.run, &pieceRun{})
	o.First, o.Next = run.first, run.next

	// Each refresh reads the same few pieces, and a large dictionary costs more than their pages.
	o.CachedDictionaries = s.run != nil && run.next-run.first <= 2*diskPieceRows
	scan, err := s.scanDisk(d, o)
	if err == nil && run.splitRows > 0 && scan != emptyScan {
		scan.SplitEvery(run.splitRows)
	}
	return scan, err
}
