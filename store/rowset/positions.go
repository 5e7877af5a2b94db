package rowset

// Files that list row positions in another file.

import (
	"slices"

	"nyala/store/batch"
	"nyala/store/schema"
)

// Positions returns a file with the two columns of s: a string that is path in every row, and an
// int64 position.
func (e *Encoder) Positions(s *schema.Schema, path string, positions []uint32) ([]byte, error) {
	w, err := e.writer(s)
	if err != nil {
		return nil, err
	}
	defer w.src.forget()
	w.plans[0].dictAlways = true // PyIceberg reads it as a dictionary, which pyarrow cannot build from deltas
	paths := batch.NewBuilder(s.Columns[:1], 1)
	paths.Columns[0].AppendBytes([]byte(path))
	var out appender
	w.begin(&out, false)
	for group := range slices.Chunk(positions, groupRows) {
		numbers := batch.NewBuilder(s.Columns[1:], len(group))
		for _, p := range group {
			numbers.Columns[0].AppendInt64(int64(p))
		}
		if err := w.writeColumns(positionColumns{&w.src, new(paths.View()), new(numbers.View())}, len(group)); err != nil {
			return nil, err
		}
	}
	_, err = w.end()
	return out.bytes, err
}

// positionColumns reads each column from its own batch, so that the path is stored only once.
type positionColumns struct {
	*source
	path, numbers *batch.Batch
}

// reset implements columns.
func (p positionColumns) reset(c *schema.Column) error {
	p.batches, p.refs = []*batch.Batch{p.path}, make([]Ref, p.numbers.Rows)
	if p.path.Column(c.ID) == nil {
		p.batches[0] = p.numbers
		for i := range p.refs {
			p.refs[i].Row = uint32(i)
		}
	}
	return p.source.reset(c)
}
