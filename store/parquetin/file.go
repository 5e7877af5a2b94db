package parquetin

// Rows of a file, and nested values from their leaves.

import (
	"errors"
	"fmt"
	"io"

	"github.com/parquet-go/parquet-go"
	"github.com/parquet-go/parquet-go/format"
)

// File reads row group after row group, with a page of each column in memory.
type File struct {
	Names []string // of its columns

	read   int64 // rows
	top    []*parquet.Column
	groups []parquet.RowGroup // that are not begun
	group  parquet.Rows       // nil: none is
	buffer []parquet.Row
	ready  []parquet.Row     // of buffer
	ended  bool              // group has no more than these
	leaves [][]parquet.Value // by leaf column: what is left of the row at hand
	total  int64             // rows, by the footer
}

const rowsAtOnce = 64

// Open reads the footer. A file that is whole and cannot be read is errors.ErrUnsupported.
func Open(file *io.SectionReader) (*File, error) {
	in, err := parquet.OpenFile(file, file.Size(), parquet.SkipPageIndex(true), parquet.SkipBloomFilters(true))
	if err != nil {
		return nil, err
	}
	for _, g := range in.Metadata().RowGroups {
		for _, c := range g.Columns {
			// The library gives wrong values for LZ4_RAW, without an error.
			if k := c.MetaData.Codec; k == format.Lz4Raw || k == format.Lz4 || k == format.LZO {
				return nil, fmt.Errorf("%w: got Parquet that is compressed with %s: write it with zstd, snappy or gzip", errors.ErrUnsupported, k)
			}
		}
	}
	f := &File{
		top: in.Root().Columns(), groups: in.RowGroups(), total: in.NumRows(),
		buffer: make([]parquet.Row, rowsAtOnce), leaves: make([][]parquet.Value, len(in.Schema().Columns())),
	}
	for _, c := range f.top {
		f.Names = append(f.Names, c.Name())
	}
	return f, nil
}

// Next goes to the next row, or returns io.EOF.
func (f *File) Next() error {
	for len(f.ready) == 0 {
		if err := f.fill(); err != nil {
			return err
		}
	}
	for leaf, values := range f.ready[0].Range {
		f.leaves[leaf] = values
	}
	f.ready = f.ready[1:]
	f.read++
	return nil
}

// Take returns the value of a column, once for each row. It is valid until Next.
func (f *File) Take(column int) any { return f.field(f.top[column]) }

func (f *File) fill() error {
	if f.ended {
		if err := f.group.Close(); err != nil {
			return err
		}
		f.group, f.ended = nil, false
	}
	switch {
	case f.group != nil:
	case len(f.groups) > 0:
		f.group, f.groups = f.groups[0].Rows(), f.groups[1:]
	case f.read != f.total:
		return fmt.Errorf("got %d rows, want %d", f.read, f.total)
	default:
		return io.EOF
	}
	n, err := f.group.ReadRows(f.buffer)
	if f.ready, f.ended = f.buffer[:n], errors.Is(err, io.EOF) || n == 0; err != nil && !errors.Is(err, io.EOF) {
		return err
	}
	return nil
}

// field takes the next value of a column from its leaves, by their levels of definition and
// repetition. That of a repeated column is a list.
func (f *File) field(c *parquet.Column) any {
	leaf := c
	for !leaf.Leaf() {
		leaf = leaf.Columns()[0]
	}
	values := &f.leaves[leaf.Index()]
	if (*values)[0].DefinitionLevel() < c.MaxDefinitionLevel() {
		if f.skip(c); c.Repeated() {
			return []any{}
		}
		return nil
	}
	if !c.Repeated() {
		return f.value(c)
	}
	list := []any{f.value(c)}
	for len(*values) > 0 && (*values)[0].RepetitionLevel() == c.MaxRepetitionLevel() {
		list = append(list, f.value(c))
	}
	return list
}

// skip takes one value from each leaf of a column.
func (f *File) skip(c *parquet.Column) {
	if c.Leaf() {
		f.leaves[c.Index()] = f.leaves[c.Index()][1:]
	}
	for _, child := range c.Columns() {
		f.skip(child)
	}
}

// value takes one value that is there.
func (f *File) value(c *parquet.Column) any {
	var logical format.LogicalTypeValue
	if l := c.Type().LogicalType(); l != nil {
		logical = l.Value
	}
	if c.Leaf() {
		v := f.leaves[c.Index()][0]
		f.skip(c)
		return leafValue(v, logical)
	}
	object, inner := map[string]any{}, c.Columns()[0]
	switch logical.(type) {
	case *format.ListType:
		list := f.field(inner).([]any)
		if len(inner.Columns()) == 1 && inner.Name() != "array" && inner.Name() != c.Name()+"_tuple" { // else an old list of two levels
			for i, item := range list {
				list[i] = item.(map[string]any)[inner.Columns()[0].Name()]
			}
		}
		return list
	case *format.MapType:
		if pair := inner.Columns(); inner.Repeated() && len(pair) == 2 {
			for _, item := range f.field(inner).([]any) {
				object[fmt.Sprint(item.(map[string]any)[pair[0].Name()])] = item.(map[string]any)[pair[1].Name()]
			}
			return object
		}
	}
	for _, child := range c.Columns() {
		object[child.Name()] = f.field(child)
	}
	return object
}
