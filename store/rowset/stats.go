package rowset

// Column statistics from a Parquet footer, aggregated over all row groups.

import (
	"bytes"

	"github.com/parquet-go/parquet-go/format"

	"nyala/store/schema"
)

// ColumnStats summarizes one leaf of a file that is outside all lists and maps: a flat column, or a
// field of a struct. Such a leaf has one value or null in each row.
type ColumnStats struct {
	ID    schema.ColumnID `json:"id"`
	Type  schema.Type     `json:"type"` // as stored in the file
	Nulls int64           `json:"nulls,omitempty"`
	// Lower and Upper bound all values. They use Parquet's plain encoding, and long ones are
	// truncated. Upper is empty if the bounds are unknown, because the column has a NaN, no
	// values, or a legacy form.
	Lower []byte `json:"lower,omitempty"`
	Upper []byte `json:"upper,omitempty"`
}

// Stats summarizes the columns of the Parquet file, including dead rows. It performs no I/O, except for a
// wide file that a Handle has loaded. If that fails, it returns nil.
func (r *RowSet) Stats() []ColumnStats {
	stats, _ := r.parquet.stats()
	return stats
}

func (p *parquetFile) stats() (_ []ColumnStats, err error) {
	stats := statsOf(p.leaves, len(p.groups), func(group, column int) *format.ColumnMetaData {
		var c *columnChunk
		if err == nil {
			c, err = p.chunk(&p.groups[group], column, streaming)
		}
		if err != nil {
			return new(format.ColumnMetaData)
		}
		return c.meta
	})
	if err != nil {
		return nil, err
	}
	return stats, nil
}

// Stats summarizes the columns of the finished file.
func (s *Stream) Stats() []ColumnStats { return s.stats }

func (w *parquetWriter) stats() []ColumnStats {
	return statsOf(w.layout.leaves, len(w.groups), func(group, column int) *format.ColumnMetaData {
		return &w.groups[group].Columns[column].MetaData
	})
}

func statsOf(leaves []*node, groups int, chunk func(group, column int) *format.ColumnMetaData) []ColumnStats {
	out := make([]ColumnStats, 0, len(leaves))
	for _, c := range leaves {
		if c.rep > 0 {
			continue
		}
		i := len(out)
		out = append(out, ColumnStats{ID: c.ID, Type: c.Type})
		var lower, upper []byte
		kind, known := physicalOf(c.Type), true
		for g := range groups {
			meta := chunk(g, c.first)
			st := &meta.Statistics
			out[i].Nulls += st.NullCount
			switch {
			case st.NullCount == meta.NumValues:
			case len(st.MaxValue) == 0 || c.legacyWidth > 0:
				known = false
			case upper == nil:
				lower, upper = st.MinValue, st.MaxValue
			default:
				if plainLess(kind, st.MinValue, lower) {
					lower = st.MinValue
				}
				if plainLess(kind, upper, st.MaxValue) {
					upper = st.MaxValue
				}
			}
		}
		if known {
			out[i].Lower, out[i].Upper = bytes.Clone(lower), bytes.Clone(upper)
		}
	}
	return out
}
