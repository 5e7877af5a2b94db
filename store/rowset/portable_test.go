package rowset

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"slices"
	"testing"

	"github.com/klauspost/compress/snappy"
	"github.com/parquet-go/parquet-go"
	"github.com/parquet-go/parquet-go/encoding/thrift"
	"github.com/parquet-go/parquet-go/format"

	"nyala/store/batch"
	"nyala/store/schema"
	"nyala/store/vfs"
)

// writePortable writes the file x, and returns its bytes.
func writePortable(t *testing.T, fsys vfs.FS, s *schema.Schema, rows *Rows, o Options) []byte {
	o.Portable = true
	st := must(newFileStream(fsys, "x", s, o))
	for _, b := range rebatch(t, s, rows, 1000).Batches {
		must(0, st.Append(b, nil))
	}
	must(st.Finish())
	must(0, VerifyFile(fsys, "x"))
	return readFile(t, fsys, "x")
}

func footerOf(file []byte) *format.FileMetaData {
	return must(parquet.OpenFile(bytes.NewReader(file), int64(len(file)))).Metadata()
}

// checkPortable checks the header of every page, and that the footer names exactly their encodings.
func checkPortable(t *testing.T, file []byte) {
	t.Helper()
	for _, g := range footerOf(file).RowGroups {
		for _, c := range g.Columns {
			meta, used := &c.MetaData, []format.Encoding{format.RLE}
			first := meta.DataPageOffset
			if meta.DictionaryPageOffset > 0 {
				first = meta.DictionaryPageOffset
			}

			for pages := bytes.NewReader(file[first:][:meta.TotalCompressedSize]); pages.Len() > 0; {
				var h format.PageHeader
				must(0, thrift.NewDecoder(new(thrift.CompactProtocol).NewReader(pages)).Decode(&h))
				must(pages.Seek(int64(h.CompressedPageSize), io.SeekCurrent))
				switch e := h.DataPageHeader.V.Encoding; {
				case h.Type == format.DictionaryPage && h.DictionaryPageHeader.V.Encoding == plainDictionary:
				case h.Type == format.DataPage && (e == format.Plain || e == plainDictionary):
					used = append(used, e)
				default:
					t.Fatalf("column %s: got the page %+v", meta.PathInSchema, h)
				}
			}
			used = slices.Compact(used)
			if !slices.Equal(used, meta.Encoding) {
				t.Errorf("column %s: the footer lists %v, but the pages have %v", meta.PathInSchema, meta.Encoding, used)
			}
		}
	}
}

func checkFile(t *testing.T, fsys vfs.FS, s *schema.Schema, rows *Rows) {
	f := must(OpenFile(fsys, "x"))
	defer f.Close()
	checkScan(t, s.Columns, rows, collect(t, must(f.Scan(ScanOptions{Columns: s.Columns}))), numbers(len(rows.Refs)))
}

func TestPortableFilesHaveOnlyPlainPagesOfVersion1(t *testing.T) {
	for i, o := range []Options{{Level: Default}, {Snappy: true, GroupRows: 170}, {Int96: true, FixedDecimals: true}} {
		fsys, s := vfs.NewMem(), everyType()
		rows := modelRows(t, seeded(uint64(i)), s, 300)
		checkPortable(t, writePortable(t, fsys, s, rows, o))
		checkFile(t, fsys, s, rows)
		if !o.Int96 {
			checkWithParquetGo(t, fsys, "x", s, rows)
		}
	}
}

// A reader skips a chunk whose dictionary lacks a value, unless the footer says that it has other pages.
func TestPortableChunkContinuesWithoutItsFullDictionary(t *testing.T) {
	s, rows := valueRows(schema.Type{Kind: schema.String}, 6000, func(row int) schema.Value {
		return schema.Value{Bytes: fmt.Appendf(nil, "%01000d", row/4)}
	})
	fsys := vfs.NewMem()
	file := writePortable(t, fsys, s, rows, Options{})
	checkPortable(t, file)
	checkFile(t, fsys, s, rows)
	checkWithParquetGo(t, fsys, "x", s, rows)

	chunks := footerOf(file).RowGroups[0].Columns
	if got := chunks[len(chunks)-1].MetaData.Encoding; len(got) != 3 {
		t.Errorf("got the encodings %v, want pages with and without the dictionary", got)
	}
}

func TestLegacyFormsOfValuesAndBounds(t *testing.T) {
	decimal := func(precision uint8) schema.Type { return schema.Type{Kind: schema.Decimal, Precision: precision} }
	for _, c := range []struct {
		typ          schema.Type
		value        int64
		bytes, bound string
	}{
		{schema.Type{Kind: schema.Timestamp}, 1, "e8030000000000008c3d2500", ""},
		{schema.Type{Kind: schema.Timestamp}, -1, "18fc4e91944e00008b3d2500", ""},
		{decimal(2), -99, "9d", "9d"},
		{decimal(9), 258, "00000102", "00000102"},
		{decimal(18), -2, "fffffffffffffffe", "fffffffffffffffe"},
		{decimal(19), -2, "fffffffffffffffffe", "fffffffffffffffffe"},
		{schema.Type{Kind: schema.Int32}, 258, "02010000", "02010000"},
	} {
		s, rows := valueRows(c.typ, 1, func(int) schema.Value { return schema.Value{Int: c.value} })
		fsys, last := vfs.NewMem(), len(s.Columns)-1
		file := writePortable(t, fsys, s, rows, Options{Int96: true, FixedDecimals: true})

		values := make([]parquet.Row, 1)
		parquet.NewReader(bytes.NewReader(file)).ReadRows(values)
		stats := footerOf(file).RowGroups[0].Columns[last].MetaData.Statistics
		if got := parquetCell(values[0][last]); got != c.bytes || fmt.Sprintf("%x", stats.MaxValue) != c.bound {
			t.Errorf("%s %d: got %s up to %x, want %s up to %s", c.typ, c.value, got, stats.MaxValue, c.bytes, c.bound)
		}
		if hasDeprecated := stats.Max != nil; hasDeprecated != (c.typ.Kind == schema.Int32) {
			t.Errorf("%s: got the deprecated maximum %x", c.typ, stats.Max)
		}

		// A scan must not compare its predicates with bounds or filters in the legacy form.
		f := must(OpenFile(fsys, "x"))
		equal := Predicate{Column: s.Columns[last].ID, Op: Equal, Values: []schema.Value{{Int: c.value}}}
		if got := collect(t, must(f.Scan(ScanOptions{Where: must(NewFilter([]Predicate{equal}, s.Columns)), Count: true}))); len(got) != 1 {
			t.Errorf("%s: a scan does not find %d", c.typ, c.value)
		}
		f.Close()
	}
}

func TestConflictingOptionsAreRejected(t *testing.T) {
	for _, o := range []Options{{Snappy: true}, {Int96: true}, {Portable: true, FixedDecimals: true, Int32Decimals: true}} {
		if _, err := NewStreamTo(io.Discard, eventSchema(), o); err == nil {
			t.Errorf("%+v is accepted", o)
		}
	}
}

// FuzzPortablePage decodes any content in a version 1 page that has a valid checksum.
func FuzzPortablePage(f *testing.F) {
	list := schema.ListOf(leafColumn("element", schema.String))
	columns, _ := schema.Numbered([]schema.Column{list, leafColumn("text", schema.String), leafColumn("bool", schema.Bool),
		leafColumn("time", schema.Timestamp), {Type: schema.Type{Kind: schema.Decimal, Precision: 20}}}, 0)
	leaves := layoutOf(columns).leaves
	leaves[3].legacyWidth = int96Bytes
	leaves[4].legacyWidth = decimalBytes(20)
	tools := must(newPageTools())
	defer tools.close()

	prefixed := func(b ...byte) []byte { return append(binary.LittleEndian.AppendUint32(nil, uint32(len(b))), b...) }
	for leaf := range uint8(len(leaves)) {
		f.Add(leaf, int16(1), false, slices.Concat(prefixed(2, 0), prefixed(2, 3), prefixed('a')))
		f.Add(leaf, int16(3), false, slices.Concat(prefixed(3, 5), batch.BytesOf(make([]int32, 6))))
		f.Add(leaf, int16(2), true, slices.Concat(prefixed(4, 1), []byte{1, 4, 1}))
	}
	f.Add(uint8(2), int16(3), true, []byte("\x00\x05\xff\xff\xff\xff\f")) // a run of billions of ids
	f.Fuzz(func(t *testing.T, leaf uint8, values int16, hasIDs bool, content []byte) {
		stored, encoding := snappy.Encode(nil, content), format.Plain
		if hasIDs {
			encoding = plainDictionary
		}
		header := must(thrift.Marshal(new(thrift.CompactProtocol), &format.PageHeader{
			Type: format.DataPage, UncompressedPageSize: int32(len(content)), CompressedPageSize: int32(len(stored)),
			CRC:            int32(crc32.ChecksumIEEE(stored)),
			DataPageHeader: thrift.New(format.DataPageHeader{NumValues: int32(values), Encoding: encoding}),
		}))

		d, p := &pageDecoder{pageTools: tools}, &page{}
		d.retarget(leaves[int(leaf)%len(leaves)])
		switch err := d.data(append(header, stored...), nil, format.Snappy, p); {
		case err != nil && !errors.Is(err, ErrCorrupt):
			t.Fatal(err)
		case err == nil && p.ids == nil:
			for row := range p.col.Rows {
				p.col.Value(row)
			}
		}
	})
}
