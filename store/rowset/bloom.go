package rowset

// Parquet's split block Bloom filters, for the columns that have schema.Column.Bloom.

import (
	"encoding/binary"
	"hash/crc32"
	"math"
	"math/bits"
	"slices"

	"github.com/parquet-go/parquet-go/bloom"
	"github.com/parquet-go/parquet-go/format"

	"nyala/store/schema"
)

// bloomPiece is the part of a filter that has one checksum. A scan reads the piece that has a
// value's block, so no filter is ever kept in memory.
const bloomPiece = 4 << 10

// bloomWriter builds the filter of one column chunk. It starts with a filter that is large enough
// for all rows, counts the values that are new to it, and then folds it to the size that they need.
// An exact count would have to keep and sort all hashes.
type bloomWriter struct {
	filter   bloom.SplitBlockFilter // empty if the column has none
	distinct int
	// short is the fewest bytes that hold a wide decimal's precision, or 0. Iceberg's Java library
	// looks up that form, although the file has 16 bytes, so the filter has both.
	short int
	// widens is set for a 4-byte number that can be widened to 8 bytes. After a widening, Trino 476
	// looks up the wide form in older files too, and would skip their rows, so the filter has both.
	widens bool
}

// bloomBlocks returns the size of a filter. Arrow's reader accepts only powers of two.
func bloomBlocks(values int) int {
	return 1 << bits.Len(uint(max(bloom.NumSplitBlocksOf(int64(values), bloomBits), 1)-1))
}

// begin starts the filter of a chunk, if its column has one.
func (b *bloomWriter) begin(c *schema.Column, rows int) {
	b.filter = b.filter[:0]
	b.distinct = 0
	if !c.Bloom {
		return
	}
	kind, wide := physicalOf(c.Type), physicalOf(c.Type.Widest())
	b.short = 0
	b.widens = kind.width() == 4 && wide != kind
	if c.Type.IsDecimal128() {
		b.short = int(decimalBytes(c.Type.Precision))
	}
	if b.short > 0 || b.widens {
		rows *= 2
	}
	b.filter = grow(b.filter, bloomBlocks(rows))
	b.filter.Reset()
	if wide == physDouble {
		// Engines look up the bits of their constant, although other bits may be an equal value.
		for _, f := range []float64{0, math.Copysign(0, -1), quietNaN, -quietNaN} {
			b.filter.Insert(bloomHash(kind, schema.Value{Float: f}))
			b.filter.Insert(bloomHash(wide, schema.Value{Float: f}))
		}
	}
}

// quietNaN is the NaN of C++ and Java. That of package math has other bits.
var quietNaN = math.Float64frombits(0x7ff8 << 48)

// add adds the values of a span.
func (b *bloomWriter) add(kind physical, s *span) {
	for i := 0; len(b.filter) > 0 && i < s.values(); i++ {
		from, to := i*kind.width(), (i+1)*kind.width()
		if kind == physBytes {
			from, to = int(s.off[i]), int(s.off[i+1])
		}
		b.insert(s.data[from:to])
		switch {
		case b.short > 0:
			b.insert(s.data[to-b.short : to])
		case b.widens:
			wide := widenPlain(kind, binary.LittleEndian.Uint32(s.data[from:]))
			b.insert(wide[:])
		}
	}
}

// widenPlain returns the plain encoding of an INT32 as an INT64, or of a FLOAT as a DOUBLE.
func widenPlain(kind physical, narrow uint32) (plain [8]byte) {
	wide := uint64(int32(narrow))
	if kind == physFloat {
		wide = math.Float64bits(float64(math.Float32frombits(narrow)))
	}
	binary.LittleEndian.PutUint64(plain[:], wide)
	return plain
}

func (b *bloomWriter) insert(plain []byte) {
	if hash := schema.HashBytes(plain); !b.filter.Check(hash) {
		b.filter.Insert(hash)
		b.distinct++
	}
}

// fold shrinks the filter and returns it. A hash selects its block by its leading bits, so a smaller
// filter is the union of adjacent blocks.
func (b *bloomWriter) fold() []byte {
	n := bloomBlocks(b.distinct)
	for i := range n {
		var union bloom.Block
		for _, block := range b.filter[i*len(b.filter)/n:][:len(b.filter)/n] {
			for k := range union {
				union[k] |= block[k]
			}
		}
		b.filter[i] = union
	}
	return b.filter[:n].Bytes()
}

// putBloom writes the filter of a chunk after its pages.
func (w *parquetWriter) putBloom(c *writtenChunk) {
	if len(w.bloom.filter) == 0 {
		return
	}
	filter := w.bloom.fold()
	header := w.marshal(&format.BloomFilterHeader{NumBytes: int32(len(filter)),
		Algorithm:   format.BloomFilterAlgorithm{Value: &format.SplitBlockAlgorithm{}},
		Hash:        format.BloomFilterHash{Value: &format.XxHash{}},
		Compression: format.BloomFilterCompression{Value: &format.BloomFilterUncompressed{}}})
	c.meta.BloomFilterOffset, c.meta.BloomFilterLength = w.out.size(), int32(len(header)+len(filter))
	for _, piece := range slices.AppendSeq([][]byte{header}, slices.Chunk(filter, bloomPiece)) {
		w.out.put(piece)
		c.sums = append(c.sums, crc32.Checksum(piece, castagnoli))
	}
}

// bloomHash returns the hash of a value's plain encoding in a file. A value that the file's type
// cannot hold, because the column was widened since, is in none of its rows, so any hash is right.
func bloomHash(kind physical, v schema.Value) uint64 {
	var plain [16]byte
	if math.IsNaN(v.Float) {
		v.Float = math.Copysign(quietNaN, v.Float)
	}
	switch kind {
	case physInt32, physInt64:
		binary.LittleEndian.PutUint64(plain[:], uint64(v.Int))
	case physFloat:
		binary.LittleEndian.PutUint32(plain[:], math.Float32bits(float32(v.Float)))
	case physDouble:
		binary.LittleEndian.PutUint64(plain[:], math.Float64bits(v.Float))
	case physDecimal128:
		plain = v.Decimal128()
	default:
		return schema.HashBytes(v.Bytes)
	}
	return schema.HashBytes(plain[:kind.width()])
}

// bloomBytes returns the size of a chunk's filter, or 0. The header is shorter than any filter.
func (c *columnChunk) bloomBytes() int64 {
	return 1 << bits.Len32(uint32(c.meta.BloomFilterLength)) >> 1
}

// bloomPieces returns the number of checksums of a chunk's filter, including that of its header.
func (c *columnChunk) bloomPieces() int {
	return int((c.bloomBytes()+bloomPiece-1)/bloomPiece) + int(oneIf(c.bloomBytes() > 0))
}

// bloomPieceAt locates piece i of a chunk's filter. Piece 0 is the header.
func (p *parquetFile) bloomPieceAt(c *columnChunk, i int) summedPage {
	header := int64(c.meta.BloomFilterLength) - c.bloomBytes()
	piece := summedPage{c.meta.BloomFilterOffset, header, p.sums[c.sum+c.dictionaryPages()+len(c.pages)+i]}
	if i > 0 {
		piece.off, piece.size = piece.off+header+int64(i-1)*bloomPiece, min(c.bloomBytes(), bloomPiece)
	}
	return piece
}

// bloomExcludes reports whether the filter of a chunk proves that it has none of the values. A
// filter that cannot be verified proves nothing. readSummed has then reported the damage.
func (p *parquetFile) bloomExcludes(c *columnChunk, kind physical, values []schema.Value) bool {
	if c.bloomBytes() == 0 || p.sums == nil || len(values) == 0 || int64(len(values)) > c.meta.NumValues { // the rows cost less
		return false
	}
	hashes := make([]uint64, len(values))
	for i, v := range values {
		hashes[i] = bloomHash(kind, v)
	}
	slices.Sort(hashes) // by block, so that each piece is read once
	blocks := make(bloom.SplitBlockFilter, min(c.bloomBytes(), bloomPiece)/bloom.BlockSize)
	read := 0
	for _, hash := range hashes {
		block := int(hash >> 32 * uint64(c.bloomBytes()/bloom.BlockSize) >> 32)
		if i := 1 + block/len(blocks); i != read {
			piece := p.bloomPieceAt(c, i)
			read = i
			if p.readSummed(blocks.Bytes(), piece.off, piece.sum) != nil {
				return false
			}
		}
		if blocks[block%len(blocks)].Check(uint32(hash)) {
			return false
		}
	}
	return true
}

// readBloom reads the complete filter of a chunk for verification. It is empty if there is none.
func (p *parquetFile) readBloom(c *columnChunk) (bloom.SplitBlockFilter, error) {
	size := int64(c.meta.BloomFilterLength)
	if size == 0 {
		return nil, nil
	}
	b := make([]byte, size)
	var err error
	if p.sums == nil {
		err = p.read(b, c.meta.BloomFilterOffset)
	} else {
		err = p.readPages(b, c.meta.BloomFilterOffset)
	}
	return bloom.MakeSplitBlockFilter(slices.Clone(b[size-c.bloomBytes():])), err
}
