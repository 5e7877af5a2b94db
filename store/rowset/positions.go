package rowset

// Files that list row positions in other files.

import (
	"maps"
	"slices"

	"nyala/store/batch"
	"nyala/store/schema"
)

// Positions returns a file with the two columns of s: a string that is path in every row, and an
// int64 position.
func (e *Encoder) Positions(s *schema.Schema, path string, positions []uint32) ([]byte, error) {
	return e.PositionsByPath(s, map[string][]uint32{path: positions})
}

// PositionsByPath is like Positions for several paths, which it writes in ascending order.
func (e *Encoder) PositionsByPath(s *schema.Schema, positions map[string][]uint32) ([]byte, error) {
	w, err := e.writer(s)
	if err != nil {
		return nil, err
	}
	defer w.src.forget()

	// PyIceberg reads the path as a dictionary, which pyarrow cannot build from deltas.
	w.plans[0].dictAlways = true
	var out appender
	w.begin(&out, false)

	left := 0
	for _, rows := range positions {
		left += len(rows)
	}

	// A row group may have several paths, and a path may span several row groups. A group is
	// written when it is full, or has the last position.
	group := newPositionColumns(&w.src, s, min(left, groupRows))
	for _, path := range slices.Sorted(maps.Keys(positions)) {
		for rows := positions[path]; len(rows) > 0; {
			n := min(len(rows), groupRows-len(group.pathOf))
			group.add(path, rows[:n])
			rows = rows[n:]
			left = left - n
			if len(group.pathOf) < groupRows && left > 0 {
				continue
			}
			if err := w.writeColumns(group, len(group.pathOf)); err != nil {
				return nil, err
			}
			group = newPositionColumns(&w.src, s, min(left, groupRows))
		}
	}

	_, err = w.end()
	return out.bytes, err
}

// positionColumns is a row group. It reads each column from its own batch, so that a path is stored
// only once.
type positionColumns struct {
	*source
	paths, numbers *batch.Builder
	pathOf         []Ref // for each row, its row of paths
}

func newPositionColumns(src *source, s *schema.Schema, rows int) *positionColumns {
	return &positionColumns{
		source:  src,
		paths:   batch.NewBuilder(s.Columns[:1], 1),
		numbers: batch.NewBuilder(s.Columns[1:], rows),
		pathOf:  make([]Ref, 0, rows),
	}
}

func (p *positionColumns) add(path string, positions []uint32) {
	ref := Ref{Row: uint32(p.paths.View().Rows)}
	p.paths.Columns[0].AppendBytes([]byte(path))
	for _, position := range positions {
		p.numbers.Columns[0].AppendInt64(int64(position))
		p.pathOf = append(p.pathOf, ref)
	}
}

// reset implements columns.
func (p *positionColumns) reset(c *schema.Column) error {
	p.batches, p.refs = []*batch.Batch{new(p.paths.View())}, p.pathOf
	if p.batches[0].Column(c.ID) == nil {
		p.batches[0] = new(p.numbers.View())
		p.refs = make([]Ref, len(p.pathOf))
		for i := range p.refs {
			p.refs[i].Row = uint32(i)
		}
	}
	return p.source.reset(c)
}
