package rowset

// Lower bounds of an integer column, for blocks of rows.

import (
	"math"
	"slices"

	"nyala/store/schema"
)

// Floor describes the values of an integer column in some rows.
type Floor struct {
	Least int64 // no value is lower
	Nulls bool  // some may be null
}

// Floors returns a Floor for each block of rows, from the bounds of the pages. They include dead rows.
func (r *RowSet) Floors(column *schema.Column, blockRows int) ([]Floor, error) {
	p, unknown := r.parquet, Floor{math.MinInt64, true}
	blocks, own := (p.rows+blockRows-1)/blockRows, p.column(column.ID)
	if own == nil || own.Type != column.Type || !own.Type.Integral() {
		return slices.Repeat([]Floor{unknown}, blocks), nil
	}
	floors := slices.Repeat([]Floor{{Least: math.MaxInt64}}, blocks)
	for i := range p.groups {
		g := &p.groups[i]
		c, err := p.chunk(g, own.first, streaming)
		if err != nil {
			return nil, err
		}
		index, err := p.columnIndex(c, own)
		if err != nil {
			return nil, err
		}
		for page := range c.pages {
			of := unknown
			if index != nil {
				of = Floor{math.MaxInt64, index.NullCounts[page] > 0}
				if !index.NullPages[page] {
					of.Least = plainOrdinal(own.Type, index.MinValues[page])
				}
			}
			first, next := c.rowsOf(page, g.rows)
			for b := (g.first + first) / blockRows; b*blockRows < g.first+next; b++ {
				floors[b] = Floor{min(floors[b].Least, of.Least), floors[b].Nulls || of.Nulls}
			}
		}
	}
	return floors, nil
}
