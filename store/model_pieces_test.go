package store

import (
	"fmt"
	"io"
	"slices"

	"nyala/store/batch"
	"nyala/store/schema"
)

// checkPieces expects the pieces of a scan to have its rows. Like a cache, it takes the rows of a final
// piece from the first scan that had that piece, on any replica and at any time. It draws no random numbers.
func (m *model) checkPieces(r *modelReplica, h history, o ScanOptions, want string) {
	if o.From != nil || o.To != nil { // no predicate implies them
		return
	}
	o.Ordered, o.Schema = false, m.schemas[h.version]
	scan, pieces, err := listSmallPieces(r.tablet, o, (*PieceScan).List)
	if err != nil {
		m.failf("pieces at %d: %v", o.At, err)
		return
	}
	defer scan.Close()
	if m.pieces == nil {
		m.pieces = map[string][]string{}
	}

	bounds, others := SplitBounds(o.Schema, o.Where)
	var got []string
	for i, rows := range m.readPieces(scan, pieces) {
		p := &pieces[i]
		identity := fmt.Sprint(o.Schema.Version, others, p.Source, p.First, p.Next, p.Dead)
		for i, bound := range bounds {
			if p.Cuts&(1<<i) != 0 {
				identity += fmt.Sprint(bound)
			}
		}
		if remembered, ok := m.pieces[identity]; ok && p.IsFinal {
			rows = remembered
		} else if p.IsFinal {
			m.pieces[identity] = rows
		}
		got = append(got, rows...)
	}
	slices.Sort(got)
	if fmt.Sprint(got) != want {
		m.failf("replica at %d, pieces at %d where %v: got %s, want %s", r.applied, o.At, o.Where, got, want)
	}
	m.checkExtremes(r, o)
}

func listSmallPieces(t *Tablet, o ScanOptions, list func(*PieceScan) ([]Piece, error)) (*PieceScan, []Piece, error) {
	scan, err := t.ScanPieces(o)
	if err != nil {
		return nil, nil, err
	}
	scan.diskRows, scan.memRows = 2, 2
	pieces, err := list(scan)
	if err != nil {
		scan.Close()
	}
	return scan, pieces, err
}

// eachPieceBatch reads consecutive pieces together, and passes each batch with the index of its piece.
func (m *model) eachPieceBatch(scan *PieceScan, pieces []Piece, visit func(piece int, b *batch.Batch)) {
	for first, next := 0, 0; first < len(pieces); first = next {
		for next++; next < len(pieces) && pieces[next].Follows(&pieces[next-1]); {
			next++
		}
		s := scan.Read(pieces[first:next])
		b, err := s.Next()
		for ; err == nil; b, err = s.Next() {
			visit(first+slices.IndexFunc(pieces[first:next], func(p Piece) bool { return s.Position() < p.Next }), b)
		}
		if err != io.EOF {
			m.failf("read of pieces: %v", err)
		}
		s.Close()
	}
}

// readPieces returns the rows of each piece, as modelRowText formats them.
func (m *model) readPieces(scan *PieceScan, pieces []Piece) [][]string {
	rows := make([][]string, len(pieces))
	m.eachPieceBatch(scan, pieces, func(piece int, b *batch.Batch) {
		for i := range b.Rows {
			rows[piece] = append(rows[piece], modelRowText(b, i))
		}
	})
	return rows
}

// checkExtremes expects ListExtremes to keep the first and the last key of a scan.
func (m *model) checkExtremes(r *modelReplica, o ScanOptions) {
	o.Columns = []schema.ColumnID{1}
	endsOf := func(list func(*PieceScan) ([]Piece, error)) string {
		scan, pieces, err := listSmallPieces(r.tablet, o, list)
		if err != nil {
			return err.Error()
		}
		defer scan.Close()
		var keys []string
		m.eachPieceBatch(scan, pieces, func(_ int, b *batch.Batch) {
			for i := range b.Rows {
				keys = append(keys, string(schema.AppendKeyValue(nil, b.Columns[0].Type, b.Columns[0].Value(i))))
			}
		})
		if len(keys) == 0 {
			return ""
		}
		return slices.Min(keys) + " to " + slices.Max(keys)
	}

	got := endsOf(func(p *PieceScan) ([]Piece, error) { return p.ListExtremes(Extremes{Least: true, Greatest: true}) })
	if want := endsOf((*PieceScan).List); got != want {
		m.failf("replica at %d, extremes at %d where %v: got %q, want %q", r.applied, o.At, o.Where, got, want)
	}
}
