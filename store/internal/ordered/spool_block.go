package ordered

// The encoding of a batch in the temporary file of a scan.

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"sync"

	"github.com/klauspost/compress/zstd"
	"github.com/parquet-go/parquet-go/encoding/delta"

	"nyala/store/batch"
	"nyala/store/internal/gather"
	"nyala/store/schema"
)

// spoolBlock encodes and decodes batches, and has the buffers for that. Integers and offsets are
// bit-packed deltas, because zstd is slow and weak on them. A block is read only by the scan that
// wrote it:
//
//	4  CRC32C of the remainder
//	4  length of the deltas
//	.  deltas: the number of rows; for each column, its nulls, and the length and bytes of its deltas
//	.  a zstd frame of all other buffers, each padded to 8 bytes
type spoolBlock struct{ stored, deltas, others []byte }

const spoolHeaderBytes = 8

var (
	spoolBlocks = sync.Pool{New: func() any { return new(spoolBlock) }}
	spoolDeltas delta.BinaryPackedEncoding

	// Both contain a channel, which a simulation must not create for the others.
	spoolEncoder, spoolDecoder, errSpoolCodec = newSpoolCodec()
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

func newSpoolCodec() (*zstd.Encoder, *zstd.Decoder, error) {
	e, err := zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithEncoderConcurrency(4), zstd.WithEncoderCRC(false),
		zstd.WithWindowSize(256<<10), zstd.WithLowerEncoderMem(true))
	if err != nil {
		return nil, nil, err
	}
	e.EncodeAll(nil, nil) // creates the channel
	d, err := zstd.NewReader(nil)
	return e, d, err
}

// hasDeltas reports whether the values of a column are stored as deltas. Nulls would widen them.
func hasDeltas(c *batch.Column) bool { return c.Type.Integral() && c.Type.Width() == 8 && c.Nulls == 0 }

// valueBytes returns the length of a dense column's values.
func valueBytes(c *batch.Column) int {
	if c.Offsets != nil {
		return int(c.Offsets[c.Rows])
	}
	return cmp.Or(c.Rows*c.Type.Width(), (c.Rows+7)/8)
}

// encode sets stored to a dense batch.
func (s *spoolBlock) encode(b *batch.Batch) (err error) {
	if errSpoolCodec != nil {
		return errSpoolCodec
	}
	var zeros [gather.SlackBytes]byte
	addOther := func(v []byte) { s.others = append(append(s.others, v...), zeros[:-len(v)&7]...) }
	s.stored = binary.AppendUvarint(append(s.stored[:0], zeros[:spoolHeaderBytes]...), uint64(b.Rows))
	s.others = s.others[:0]
	for i := 0; i < len(b.Columns) && err == nil; i++ {
		c := &b.Columns[i]
		s.deltas = s.deltas[:0]
		if c.Nulls > 0 {
			addOther(c.Valid[:(c.Rows+7)/8])
		}
		if c.Offsets != nil {
			s.deltas, err = spoolDeltas.EncodeInt32(s.deltas, c.Offsets[:c.Rows+1])
		}
		if hasDeltas(c) {
			s.deltas, err = spoolDeltas.EncodeInt64(s.deltas, c.Int64s())
		} else {
			addOther(c.Values[:valueBytes(c)])
		}
		s.stored = append(binary.AppendUvarint(binary.AppendUvarint(s.stored, uint64(c.Nulls)), uint64(len(s.deltas))), s.deltas...)
	}
	binary.LittleEndian.PutUint32(s.stored[4:], uint32(len(s.stored)-spoolHeaderBytes))
	addOther(zeros[:])
	s.stored = spoolEncoder.EncodeAll(s.others, s.stored)
	binary.LittleEndian.PutUint32(s.stored, crc32.Checksum(s.stored[4:], castagnoli))
	return err
}

// decode returns the batch in stored, which it does not alias.
func (s *spoolBlock) decode(columns []schema.Column) (*batch.Batch, error) {
	// The checksum comes first, because the code below trusts every length that it reads.
	if got, want := crc32.Checksum(s.stored[4:], castagnoli), binary.LittleEndian.Uint32(s.stored); got != want {
		return nil, fmt.Errorf("got crc %08x, want %08x", got, want)
	}

	// The deltas and the decompressed buffers are two streams. Each is consumed in the order in
	// which encode wrote it.
	in := s.stored[spoolHeaderBytes:]
	others, err := spoolDecoder.DecodeAll(in[binary.LittleEndian.Uint32(s.stored[4:]):], nil)
	nextNumber := func() int {
		v, n := binary.Uvarint(in)
		in = in[n:]
		return int(v)
	}
	nextBuffer := func(n int) (v []byte) {
		v, others = others[:n], others[(n+7)&^7:]
		return v
	}

	out := &batch.Batch{Rows: nextNumber(), Columns: make([]batch.Column, len(columns))}
	for i := 0; i < len(columns) && err == nil; i++ {
		column := &out.Columns[i]
		*column = batch.Column{ID: columns[i].ID, Type: columns[i].Type, Rows: out.Rows, Nulls: nextNumber()}
		deltaBytes := nextNumber()
		if column.Nulls > 0 {
			column.Valid = nextBuffer((column.Rows + 7) / 8)
		}
		if column.Type.Layout() == schema.Bytes {
			column.Offsets, err = spoolDeltas.DecodeInt32(nil, in[:deltaBytes])
		}
		if hasDeltas(column) {
			var values []int64
			values, err = spoolDeltas.DecodeInt64(nil, in[:deltaBytes])
			column.Values = batch.BytesOf(values)
		} else if err == nil {
			column.Values = nextBuffer(valueBytes(column))
		}
		in = in[deltaBytes:]
	}
	return out, err
}
