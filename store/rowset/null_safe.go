package rowset

// Keeps DuckDB from skipping the nulls that a condition selects.
//
// DuckDB 1.5 skips row groups by an OR of comparisons between one column and constants. It judges the
// term x IS DISTINCT FROM c, which x IS NOT TRUE also becomes, as if it were x <> c. So it wrongly
// skips the nulls in three cases:
//
//   - The statistics say that a chunk has only nulls.
//   - They say that its other values all equal c. DuckDB concludes that only for types of fixed width.
//   - The file lacks the column.
//
// Files for other engines therefore have no statistics for such chunks, and a Served file has all
// columns. Column indexes and Iceberg's manifests stay complete, because DuckDB does not misread them.
// So does a DiskRowSet on disk, which every release must write alike, and by which our own scans prune.

import (
	"bytes"
	"encoding/binary"
	"math"

	"github.com/parquet-go/parquet-go/format"

	"nyala/store/batch"
	"nyala/store/schema"
)

// The ids of fields in Parquet's ColumnChunk and ColumnMetaData.
const (
	chunkMetadataField      = 3
	metadataStatisticsField = 12
)

// misleadsDuckDB reports whether a chunk's statistics can make DuckDB skip its nulls.
func misleadsDuckDB(m *format.ColumnMetaData) bool {
	stats := &m.Statistics
	switch {
	case stats.NullCount == 0, len(m.PathInSchema) > 1: // an OR of fields skips nothing
		return false
	case stats.NullCount == m.NumValues:
		return true
	case m.Type == format.ByteArray, len(stats.MaxValue) == 0:
		return false
	case m.Type == format.Float: // the bounds of zero are -0 and +0
		return math.Float32frombits(binary.LittleEndian.Uint32(stats.MinValue)) ==
			math.Float32frombits(binary.LittleEndian.Uint32(stats.MaxValue))
	case m.Type == format.Double:
		return math.Float64frombits(binary.LittleEndian.Uint64(stats.MinValue)) ==
			math.Float64frombits(binary.LittleEndian.Uint64(stats.MaxValue))
	}
	return bytes.Equal(stats.MinValue, stats.MaxValue)
}

// nullSafeFooter returns a copy of an encoded footer without the statistics that mislead DuckDB.
//
// It edits the bytes, because parquet-go always encodes statistics, with a count of zero nulls. Empty
// statistics would not do either, because older readers take a missing count for zero.
func nullSafeFooter(footer []byte) ([]byte, error) {
	t := encodedThrift(footer)
	out := make([]byte, 0, len(footer))
	copied := 0

	groups, group := t.list(t.field(0, footerRowGroupsField))
	for range groups {
		chunks, chunk := t.list(t.field(group, groupColumnsField))
		for range chunks {
			start := t.field(chunk, chunkMetadataField)
			var meta format.ColumnMetaData
			if err := unmarshal(t[start:t.skip(start, thriftStruct)], &meta); err != nil {
				return nil, err
			}
			chunk = t.skip(chunk, thriftStruct)
			if !misleadsDuckDB(&meta) {
				continue
			}

			// The byte before a field has the step from the previous field's id in its upper half. So the
			// next field, unless the struct ends there, takes over the step of the removed one.
			stats := t.field(start, metadataStatisticsField)
			end := t.skip(stats, thriftStruct)
			next := t[end]
			if next != 0 {
				next += t[stats-1] & 0xf0
			}
			out = append(append(out, t[copied:stats-1]...), next)
			copied = end + 1
		}
		group = t.skip(group, thriftStruct)
	}
	return append(out, t[copied:]...), nil
}

// nullSafeTail replaces the footer at the end of a tail with its nullSafeFooter, in place.
func nullSafeTail(tail []byte) ([]byte, error) {
	start, end := footerIn(tail)
	footer, err := nullSafeFooter(tail[start:end])
	if err != nil {
		return nil, err
	}
	tail = append(tail[:start], footer...)
	return append(binary.LittleEndian.AppendUint32(tail, uint32(len(footer))), parquetMagic...), nil
}

// addedColumns supplies the columns that a file lacks. A table can have hundreds without a default, and
// thousands of files, so their nulls are not gathered row by row.
type addedColumns struct {
	*source
	isNull bool // the current column
}

func (a *addedColumns) reset(c *schema.Column) error {
	a.isNull = !hasDefault(c)
	return a.source.reset(c)
}

func (a *addedColumns) take(at, n, limit int) span {
	if a.isNull {
		return span{rows: n, nulls: n, valid: make([]byte, (n+7)/8+slack)}
	}
	return a.source.take(at, n, limit)
}

// hasDefault reports whether a column has a value in the rows that are older than it.
func hasDefault(c *schema.Column) bool {
	v := c.Initial()
	return v != nil && !v.Null
}

// writeAdded writes a row group in which each column has its default, or null.
func (w *parquetWriter) writeAdded(rows int) error {
	for i := range w.plans {
		if p := &w.plans[i]; p.leaf.parent == nil && !hasDefault(p.leaf.Column) {
			p.dict = false
			p.pageBytes = 16 * groupRows // one page, whatever the type
		}
	}
	defer w.src.forget()
	w.src.batches, w.src.refs = []*batch.Batch{{Rows: 1}}, make([]Ref, rows)
	return w.writeColumns(&addedColumns{source: &w.src}, rows)
}

// countsNulls reports whether the footer certainly has the count of a chunk's nulls. Removed statistics decode
// like those of a chunk that has neither nulls nor bounds.
func (p *parquetFile) countsNulls(c *columnChunk, leaf *node) bool {
	isDiskRowSet := p.sums != nil
	stats := &c.meta.Statistics
	return isDiskRowSet || leaf.parent != nil || !leaf.Nullable || stats.NullCount > 0 || stats.MaxValue != nil
}

// footerIn returns where the footer starts and ends in the tail of a file.
func footerIn(tail []byte) (start, end int) {
	end = len(tail) - parquetEnd
	return end - int(binary.LittleEndian.Uint32(tail[end:])), end
}
