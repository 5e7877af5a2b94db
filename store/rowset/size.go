package rowset

// Estimates the memory of scans and the size of rows.

import "nyala/store/schema"

// decoderBytes estimates a scan's memory for decompression.
const decoderBytes = 512 << 10

// ScanBytes estimates the memory of an open scan of these columns: raw and decoded pages,
// dictionaries, and one batch of rows.
func (r *RowSet) ScanBytes(columns []schema.Column) int64 {
	total := int64(decoderBytes)
	for _, leaf := range r.parquet.leavesOf(columns) {
		most := int64(0)
		for g := range r.parquet.groups {
			most = max(most, r.parquet.groups[g].cursorBytes(leaf))
		}
		total += most
	}
	return total + min(scanBatchRows, int64(r.parquet.rows))*r.RowBytes(columns)
}

// cursorBytes estimates the memory of a cursor for a leaf of this group.
func (g *rowGroup) cursorBytes(leaf *node) int64 {
	c := &g.chunks[leaf.first]
	pages := int64(len(c.pages))
	total := min(readAhead, c.meta.TotalCompressedSize) + g.decodedBytes(leaf)*min(cursorPages, pages)/pages
	if c.dictionaryPages() > 0 {
		total += min(dictMax, c.meta.TotalUncompressedSize)
	}
	return total
}

// decodedBytes returns the decoded size of a leaf.
func (g *rowGroup) decodedBytes(leaf *node) int64 {
	m, kind := g.chunks[leaf.first].meta, physicalOf(leaf.Type)
	slots, bytes := m.NumValues, m.SizeStatistics.UnencodedByteArrayDataBytes
	if leaf.parent != nil {
		slots, bytes = slots-m.Statistics.NullCount, bytes+levelBytes*slots
	}
	if kind == physBytes {
		return bytes + 4*slots
	}
	return bytes + slots*int64(kind.width())
}

// leavesOf returns the file's leaves of these columns.
func (p *parquetFile) leavesOf(columns []schema.Column) (leaves []*node) {
	leaves = make([]*node, 0, len(columns))
	for i := range columns {
		if n := p.column(columns[i].ID); n != nil {
			leaves = append(leaves, p.leaves[n.first:n.next]...)
		}
	}
	return leaves
}

// RowBytes returns the average in-memory size of a row of these columns.
func (r *RowSet) RowBytes(columns []schema.Column) int64 { return r.parquet.rowBytes(columns) }

func (p *parquetFile) rowBytes(columns []schema.Column) int64 {
	total := int64(0)
	for _, leaf := range p.leavesOf(columns) {
		for g := range p.groups {
			total += p.groups[g].decodedBytes(leaf)
		}
	}
	return total/int64(max(1, p.rows)) + 1
}

// footerBytes estimates the memory of r, which is mostly the decoded Parquet footer and indexes.
func (r *RowSet) footerBytes() int64 {
	const fixed, perLeaf, perChunk, perPage, perDeferredPage = 1024, 512, 900, 100, 10
	p := r.parquet
	n := r.footer.bytes() + 2*(p.size-p.tail) + int64(fixed+len(p.leaves)*(perLeaf+perChunk*len(p.groups))+perPage*len(p.sums))
	for _, g := range p.groups {
		for _, c := range g.chunks {
			if c.deferred != nil {
				n -= 2*c.deferred.size + int64((perPage-perDeferredPage)*len(c.pages))
			}
		}
	}
	return n
}
