// Package sample estimates the size of an export by encoding its first rows. The size of the table
// would be too high, because it includes key files, dead rows and rows in memory.
package sample

import (
	"errors"
	"io"
	"slices"

	"nyala/connector/internal/parquetout"
	"nyala/connector/read/query"
	"nyala/store/batch"
	"nyala/store/schema"
)

const (
	// RowsLeast is the size of an export that is worth a sample.
	RowsLeast = 10_000

	bytesMax = 4 << 20 // of a sample, before encoding
)

// Sample is the size of some rows.
type Sample struct{ Rows, Plain, Encoded int64 }

// Take encodes the first rows of some tablets, as a file with these options would have them.
func Take(s *schema.Schema, o parquetout.Options, tablets []uint64, open func(tablet uint64) (query.Stream, error)) (Sample, error) {
	var got Sample
	out, err := parquetout.NewWriter(io.Discard, s.Columns, o)
	for i := 0; err == nil && i < len(tablets) && got.Plain < bytesMax; i++ {
		var in query.Stream
		if in, err = open(tablets[i]); err == nil {
			err = got.add(out, in, s)
		}
	}
	if err != nil {
		return got, err
	}
	info, err := out.Finish()
	got.Encoded = info.Size
	return got, err
}

func (s *Sample) add(out *parquetout.Writer, in query.Stream, of *schema.Schema) error {
	defer in.Close()
	for s.Plain < bytesMax {
		b, err := in.Next()
		switch {
		case err == io.EOF:
			return nil
		case err != nil:
			return err
		case b.Rows == 0:
			continue
		case !slices.EqualFunc(b.Columns, of.Columns, func(got batch.Column, want schema.Column) bool {
			return got.ID == want.ID && got.Type == want.Type
		}):
			return errors.New("a column was widened or replaced during the export")
		}
		s.Rows += int64(b.Rows)
		for _, c := range b.Columns {
			s.Plain += int64(len(c.Values) + 4*len(c.Offsets))
		}
		if err := out.Append(b, nil); err != nil {
			return err
		}
	}
	return nil
}

// Bytes estimates the encoded size of a number of rows.
func (s Sample) Bytes(rows int64) int64 {
	if s.Rows == 0 {
		return 0
	}
	return int64(float64(rows) / float64(s.Rows) * float64(s.Encoded))
}
