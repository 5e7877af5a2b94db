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
	file := r.parquet
	blocks := (file.rows + blockRows - 1) / blockRows
	unknown := Floor{Least: math.MinInt64, Nulls: true}

	// The bounds are of use only if the file has the column as integers of the same type.
	own := file.column(column.ID)
	if own == nil || own.Type != column.Type || !own.Type.Integral() {
		return slices.Repeat([]Floor{unknown}, blocks), nil
	}

	floors := slices.Repeat([]Floor{{Least: math.MaxInt64}}, blocks)
	for i := range file.groups {
		group := &file.groups[i]
		chunk, err := file.chunk(group, own.first, streaming)
		if err != nil {
			return nil, err
		}
		index, err := file.columnIndex(chunk, own)
		if err != nil {
			return nil, err
		}

		// Pages and blocks have different boundaries, so a page lowers the floor of each block that
		// it overlaps.
		for page := range chunk.pages {
			ofPage := unknown
			if index != nil {
				ofPage = Floor{Least: math.MaxInt64, Nulls: index.NullCounts[page] > 0}
				if !index.NullPages[page] {
					ofPage.Least = plainOrdinal(own.Type, index.MinValues[page])
				}
			}

			first, next := chunk.rowsOf(page, group.rows)
			for block := (group.first + first) / blockRows; block*blockRows < group.first+next; block++ {
				floors[block] = Floor{Least: min(floors[block].Least, ofPage.Least), Nulls: floors[block].Nulls || ofPage.Nulls}
			}
		}
	}
	return floors, nil
}
