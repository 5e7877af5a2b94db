package rowset

// Estimates the memory of scans and the size of rows.

import "nyala/store/schema"

// decoderBytes estimates a scan's memory for decompression.
const decoderBytes = 512 << 10

// ScanBytes estimates the memory of an open scan of these columns: raw and decoded pages,
// dictionaries, and one batch of rows.
func (r *RowSet) ScanBytes(columns []schema.Column) int64 {
	total := int64(decoderBytes)
	for i := range columns {
		position, most := r.parquet.schema.PositionOf(columns[i].ID), int64(0)
		if position < 0 {
			continue
		}
		for g := range r.parquet.groups {
			most = max(most, r.parquet.groups[g].cursorBytes(position))
		}
		total += most
	}
	return total + min(scanBatchRows, int64(r.parquet.rows))*r.RowBytes(columns)
}

// cursorBytes estimates the memory of a cursor for a column of this group.
func (g *rowGroup) cursorBytes(position int) int64 {
	c := &g.chunks[position]
	pages := int64(len(c.pages))
	total := min(readAhead, c.meta.TotalCompressedSize) + g.decodedBytes(position)*min(cursorPages, pages)/pages
	if c.dictionaryPages() > 0 {
		total += min(dictMax, c.meta.TotalUncompressedSize)
	}
	return total
}

// decodedBytes returns the decoded size of a column.
func (g *rowGroup) decodedBytes(position int) int64 {
	m := g.chunks[position].meta
	for kind, t := range physTypes {
		if t == m.Type && physical(kind) != physBytes {
			return int64(g.rows) * int64(physWidths[kind])
		}
	}
	return m.SizeStatistics.UnencodedByteArrayDataBytes + 4*int64(g.rows)
}

// RowBytes returns the average in-memory size of a row of these columns.
func (r *RowSet) RowBytes(columns []schema.Column) int64 {
	total := int64(0)
	for i := range columns {
		if position := r.parquet.schema.PositionOf(columns[i].ID); position >= 0 {
			for g := range r.parquet.groups {
				total += r.parquet.groups[g].decodedBytes(position)
			}
		}
	}
	return total/int64(max(1, r.parquet.rows)) + 1
}
