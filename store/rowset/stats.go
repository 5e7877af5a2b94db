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
	// values, a row group of only empty strings, or a legacy form.
	Lower []byte `json:"lower,omitempty"`
	Upper []byte `json:"upper,omitempty"`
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

// statsOf combines the statistics of each leaf's chunks. It skips the leaves inside lists and maps.
func statsOf(leaves []*node, groups int, chunk func(group, column int) *format.ColumnMetaData) []ColumnStats {
	out := make([]ColumnStats, 0, len(leaves))
	for _, leaf := range leaves {
		if leaf.rep > 0 {
			continue
		}
		i := len(out)
		out = append(out, ColumnStats{ID: leaf.ID, Type: leaf.Type})

		// A chunk of only nulls does not affect the bounds. Any other chunk without usable bounds
		// makes those of the file unknown.
		var lower, upper []byte
		kind := physicalOf(leaf.Type)
		known := true
		for g := range groups {
			meta := chunk(g, leaf.first)
			stats := &meta.Statistics
			out[i].Nulls += stats.NullCount
			switch {
			case stats.NullCount == meta.NumValues:
			case len(stats.MaxValue) == 0 || leaf.legacyWidth > 0:
				known = false
			case upper == nil:
				lower, upper = stats.MinValue, stats.MaxValue
			default:
				if plainLess(kind, stats.MinValue, lower) {
					lower = stats.MinValue
				}
				if plainLess(kind, upper, stats.MaxValue) {
					upper = stats.MaxValue
				}
			}
		}

		// The bounds are copied, so that the result does not retain the footer.
		if known {
			out[i].Lower, out[i].Upper = bytes.Clone(lower), bytes.Clone(upper)
		}
	}
	return out
}
