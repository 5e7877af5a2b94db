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
	row := r.RowBytes(columns)
	return total + min(min(scanBatchRows, int64(r.parquet.rows))*row, row+min(int64(len(columns))*batchColumnBytes, batchBytes))
}

// chunkSize has the sizes of a column chunk in bytes, and its number of pages.
type chunkSize struct {
	stored, uncompressed, decoded int64
	dictionary, pages             int32 // dictionary is its stored size, or 0
}

// sizeOf performs no I/O.
func (g *rowGroup) sizeOf(leaf *node) chunkSize {
	if g.refs != nil {
		return g.refs[leaf.first].chunkSize
	}
	c := &g.chunks[leaf.first]
	s := chunkSize{c.meta.TotalCompressedSize, c.meta.TotalUncompressedSize, g.decodedBytes(leaf), 0, int32(len(c.pages))}
	if off, size := c.dictionaryAt(); off > 0 {
		s.dictionary = int32(size)
	}
	return s
}

// cursorBytes estimates the memory of a cursor for a leaf of this group.
func (g *rowGroup) cursorBytes(leaf *node) int64 {
	c := g.sizeOf(leaf)
	total := min(readAhead, c.stored)
	decoded := c.decoded
	if c.dictionary > 0 {
		total += min(dictMax, c.uncompressed)
	}
	if c.dictionary > 0 && leaf.rep == 0 { // a page keeps the id of each row
		decoded = min(decoded, c.uncompressed+8*int64(g.rows))
	}
	return total + decoded*int64(min(cursorPages, c.pages))/int64(c.pages)
}

// decodedBytes returns the decoded size of a leaf.
func (g *rowGroup) decodedBytes(leaf *node) int64 {
	if g.refs != nil {
		return g.refs[leaf.first].decoded
	}
	m := g.chunks[leaf.first].meta
	kind := physicalOf(leaf.Type)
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

// The approximate memory of a RowSet's fixed part, of a leaf in its schema, and of a columnChunk.
const rowSetBytes, leafBytes, chunkBytes = 1024, 512, 900

// footerBytes estimates the memory of r.
func (r *RowSet) footerBytes() int64 {
	p := r.parquet
	if !p.wide {
		return r.decodedFooterBytes()
	}
	n := r.footer.bytes() + rowSetBytes + int64(4*len(p.sums))
	for g := range p.groups {
		n += (int64(len(p.leaves))*chunkRefBytes + int64(len(p.groups[g].pages))*pageRefBytes) * 9 / 8 // the allocator rounds up
	}
	if p.borrowsSchema {
		return n + int64(len(p.leaves))*leafBytes/8 // a share, because the first file may be evicted
	}
	return n + int64(len(p.leaves))*leafBytes
}

// decodedFooterBytes estimates the memory of r with the metadata of all its chunks.
func (r *RowSet) decodedFooterBytes() int64 {
	const perPage, perDeferredPage = 100, 10
	p := r.parquet
	n := r.footer.bytes() + 2*(p.size-p.tail) + int64(rowSetBytes+len(p.leaves)*(leafBytes+chunkBytes*len(p.groups))+perPage*len(p.sums))
	for _, g := range p.groups {
		for _, c := range g.chunks {
			if c.deferred != nil {
				n -= 2*c.deferred.size + int64((perPage-perDeferredPage)*len(c.pages))
			}
		}
	}
	return n
}
