package rowset

// Writes a Parquet file chunk by chunk: options, footer and schema elements.

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"strings"

	"github.com/klauspost/compress/s2"
	"github.com/klauspost/compress/zstd"
	"github.com/parquet-go/parquet-go/deprecated"
	"github.com/parquet-go/parquet-go/encoding/delta"
	"github.com/parquet-go/parquet-go/encoding/thrift"
	"github.com/parquet-go/parquet-go/format"

	"nyala/store/batch"
	"nyala/store/schema"
)

// Level is the compression level of pages.
type Level uint8

// The levels: zstd's fastest for flushes, and its default for exports, which are written once and
// kept.
const (
	Fastest Level = iota
	Default
	levelNone // for tests and measurements only
)

// Pair is an entry of a Parquet footer.
type Pair struct{ Key, Value string }

// Options configures a writer. All replicas must use the same options.
type Options struct {
	Level      Level
	Format     Format              // of a Writer
	GroupRows  int                 // maximum rows per row group; 0 means 500,000
	GroupBytes int64               // unencoded size of a row group of a Stream, or roughly of a merge; 0 means 128 MiB
	SHA256     bool                // compute FileInfo.SHA256 too
	Footer     []Pair              // keys must begin with "nyala."
	Written    func(suffix string) // called when a Writer has written a file, before it is synced; may be nil
	Step       Step                // paces Merge

	// Int32Decimals makes a Stream write decimals of up to 9 digits as INT32. A scan of the file
	// returns them as int32.
	Int32Decimals bool

	// Portable makes a Stream write only what old readers can decode: version 1 pages, in the
	// encodings PLAIN and PLAIN_DICTIONARY. The options below need it.
	Portable      bool
	Snappy        bool // compress with Snappy instead of zstd
	Int96         bool // write timestamps as INT96
	FixedDecimals bool // write decimals as FIXED_LEN_BYTE_ARRAY of the fewest bytes; not with Int32Decimals

	// Spill makes a portable Stream write one row group, so that the file can be replaced under the
	// readers that split it. GroupRows and GroupBytes then bound only the memory. A file that exceeds
	// them passes through Spill, and has no Bloom filters.
	Spill Spill
}

const (
	groupRows  = 500_000
	groupBytes = 128 << 20
)

func (o *Options) fill() error {
	o.GroupRows = cmp.Or(o.GroupRows, groupRows)
	o.GroupBytes = cmp.Or(o.GroupBytes, groupBytes)
	for _, p := range o.Footer {
		if !strings.HasPrefix(p.Key, "nyala.") {
			return fmt.Errorf("rowset: footer: got key %q, want one that begins with %q", p.Key, "nyala.")
		}
	}
	if o.GroupRows < 0 || o.GroupBytes < 0 {
		return fmt.Errorf("rowset: options: got row groups of %d rows and %d bytes, want 0 or more", o.GroupRows, o.GroupBytes)
	}
	if needsPortable := o.Snappy || o.Int96 || o.FixedDecimals || o.Spill != nil; needsPortable && !o.Portable {
		return errors.New("rowset: options: Snappy, Int96, FixedDecimals and Spill need Portable")
	}
	if o.FixedDecimals && o.Int32Decimals {
		return errors.New("rowset: options: got both FixedDecimals and Int32Decimals, want at most one")
	}
	return nil
}

// parquetWriter writes a Parquet file one column chunk at a time. It buffers only the pages of one
// dictionary chunk. All buffers, tables and zstd encoders are reused for the next file.
type parquetWriter struct {
	schema  *schema.Schema
	layout  layout
	nested  []node       // the nested columns
	plans   []columnPlan // by leaf
	level   Level
	format  Format
	footer  []Pair
	version int32 // the footer's version
	// declared has the columns as other readers see them, if Options.Int32Decimals is set.
	declared []schema.Column
	portable bool // see Options.Portable
	snappy   bool
	nullSafe bool       // the footer becomes a nullSafeFooter
	long     *longGroup // nil unless a row group is being written in parts

	out    *output
	groups []format.RowGroup
	chunks []*writtenChunk // all chunks, by row group
	sums   []uint32
	shared map[sharedPart]section // the values that key blocks can refer to
	rows   int64
	err    error

	src      source // gathers rows from memory
	shredder shredder
	take     func(at, n, limit int) span // the leaf being written; see columns
	dict     dictionary
	bloom    bloomWriter
	ids      []int32
	idSpan   span // the rows of ids
	levels   []byte
	body     []byte
	packed   []byte
	held     []byte

	header     bytes.Buffer
	dataHeader []byte // of the page that is being written
	encoder    *thrift.Encoder
	zstd       [2]*zstd.Encoder // without and with entropy-coded literals

	deltaInts  delta.BinaryPackedEncoding
	deltaBytes delta.LengthByteArrayEncoding
}

const (
	parquetMagic = "PAR1"
	// parquetCreator has the form that parquet-java parses. It names the format rather than the
	// build, so that equal rows produce equal bytes.
	parquetCreator = "nyala version 1.0.0 (build 1)"
	formatVersion  = "1"
)

// Versions of Parquet's footer. The specification recommends 1 regardless of the features used,
// because readers disagree on what 2 means. DiskRowSets have always used 2, and replicas of
// different releases must write identical bytes.
const (
	exportVersion = 1
	rowsetVersion = 2
)

// zstdWindow is zstd's window size. Nearly all pages are smaller, and with the default of 4 MiB,
// each encoder of a node would hold 8 MiB.
const zstdWindow = 1 << 20

// newParquetWriter returns a writer. Call setSchema before using it.
func newParquetWriter(level Level) (*parquetWriter, error) {
	w := &parquetWriter{level: level, version: rowsetVersion, out: newOutput()}
	w.encoder = thrift.NewEncoder(new(thrift.CompactProtocol).NewWriter(&w.header))
	for i := range w.zstd {
		var err error
		if w.zstd[i], err = newZstd(level, i == 1); err != nil {
			return nil, err
		}
	}
	return w, nil
}

// newZstd returns an encoder. With literal, it entropy-codes even a block without matches.
func newZstd(level Level, literal bool) (*zstd.Encoder, error) {
	speed := zstd.SpeedFastest
	if level == Default {
		speed = zstd.SpeedDefault
	}
	z, err := zstd.NewWriter(nil, zstd.WithEncoderLevel(speed), zstd.WithEncoderConcurrency(1), zstd.WithEncoderCRC(false),
		zstd.WithZeroFrames(true), zstd.WithAllLitEntropyCompression(literal), zstd.WithWindowSize(zstdWindow))
	if err != nil {
		return nil, fmt.Errorf("rowset: zstd: %w", err)
	}
	return z, nil
}

// setSchema sets the schema of subsequent files.
func (w *parquetWriter) setSchema(s *schema.Schema, footer []Pair) error {
	text, err := json.Marshal(s)
	if err != nil {
		return fmt.Errorf("rowset: schema: %w", err)
	}
	w.schema = s
	w.layout = layoutOf(s.Columns)
	w.nested = w.layout.nested()
	w.plans = planColumns(&w.layout, s)
	w.footer = append([]Pair{{Key: "nyala.format", Value: formatVersion}, {Key: "nyala.schema", Value: string(text)}}, footer...)
	return nil
}

func (w *parquetWriter) begin(f io.WriterAt, withSHA bool) {
	w.out.reset(f, withSHA)
	w.groups, w.chunks = nil, nil
	w.sums = w.sums[:0]
	w.rows = 0
	w.err = nil
	w.shared = map[sharedPart]section{}
	w.out.put([]byte(parquetMagic))
}

func (w *parquetWriter) codec() format.CompressionCodec {
	if w.level == levelNone {
		return format.Uncompressed
	}
	if w.snappy {
		return format.Snappy
	}
	return format.Zstd
}

// compress returns b compressed. The result is valid until the next call.
func (w *parquetWriter) compress(b []byte, literal bool) []byte {
	if w.snappy {
		w.packed = s2.EncodeSnappy(w.packed[:cap(w.packed)], b)
		return w.packed
	}
	w.packed = w.zstd[oneIf(literal)].EncodeAll(b, w.packed[:0])
	return w.packed
}

// marshal encodes a Thrift value. The result is valid until the next call.
func (w *parquetWriter) marshal(v any) []byte {
	w.header.Reset()
	if err := w.encoder.Encode(v); err != nil && w.err == nil {
		w.err = fmt.Errorf("rowset: thrift: %w", err)
	}
	return w.header.Bytes()
}

// columns supplies the rows of a row group, column by column.
type columns interface {
	// reset begins a column.
	reset(c *schema.Column) error
	// take gathers up to n rows of the column, starting at row at. For a bytes column, it stops
	// after the value that reaches limit bytes. Like everything that shapes a file, that boundary
	// depends only on the rows. After an error, which finish returns, it yields nulls.
	take(at, n, limit int) span
	// cells replaces take for a nested column. The function returns a row's cell, or nil for null,
	// until its next call. The cell may lack all other leaves, unless same is true.
	cells(leaf *node) (cell func(row int) []byte, same bool)
	// finish ends the column.
	finish() error
}

// levelBytesOf returns what the levels of a row's nested columns add to the size of its row group.
func (w *parquetWriter) levelBytesOf(b *batch.Batch, row uint32) (bytes int64) {
	for i := range w.nested {
		n := &w.nested[i]
		bytes += levelBytes * int64(n.next-n.first)
		if c := b.Find(int(n.ID)-1, n.ID); c != nil {
			bytes += levelBytes * n.repeats(c.Value(int(row)).Bytes)
		}
	}
	return bytes
}

// writeGroup writes rows as a row group. The refs must have been checked.
func (w *parquetWriter) writeGroup(batches []*batch.Batch, refs []Ref) error {
	defer w.src.forget()
	w.src.batches, w.src.refs = batches, refs
	return w.writeColumns(&w.src, len(refs))
}

// writeColumns writes n rows as a row group.
func (w *parquetWriter) writeColumns(rows columns, n int) error {
	g := w.newGroup(int64(n))
	err := w.eachLeaf(rows, func(i int) error { return w.addChunk(&g, w.writeChunk(&w.plans[i], n)) })
	if err != nil {
		return err
	}

	w.groups = append(w.groups, g)
	w.rows += g.NumRows
	return w.err
}

// newGroup returns a row group that starts here, and has no chunks yet.
func (w *parquetWriter) newGroup(rows int64) format.RowGroup {
	g := format.RowGroup{NumRows: rows, FileOffset: w.out.size(), Ordinal: int16(len(w.groups)),
		Columns: make(thrift.Slice[format.ColumnChunk], 0, len(w.plans))}
	for _, k := range w.schema.Key {
		g.SortingColumns = append(g.SortingColumns, format.SortingColumn{ColumnIdx: int32(w.layout.columns[k].first)})
	}
	return g
}

// eachLeaf calls write with the index of each plan, while w.take has the values of that leaf.
func (w *parquetWriter) eachLeaf(rows columns, write func(i int) error) error {
	defer func() { w.take, w.shredder.cell = nil, nil }()
	for i := range w.plans {
		leaf := w.plans[i].leaf
		if err := rows.reset(leaf.path()[0].Column); err != nil {
			return err
		}
		w.take = rows.take
		if leaf.parent != nil {
			cell, same := rows.cells(leaf)
			w.shredder.begin(leaf, cell, same)
			w.take = w.shredder.take
		}

		err := write(i)
		if err := cmp.Or(rows.finish(), err); err != nil {
			return err
		}
	}
	return nil
}

// addChunk adds a chunk that has been written to its row group.
func (w *parquetWriter) addChunk(g *format.RowGroup, c *writtenChunk) error {
	w.sums = append(w.sums, c.sums...)
	w.chunks = append(w.chunks, c)
	g.Columns = append(g.Columns, format.ColumnChunk{MetaData: c.meta})
	g.TotalByteSize += c.meta.TotalUncompressedSize
	g.TotalCompressedSize += c.meta.TotalCompressedSize
	return w.out.err
}

// end writes the indexes and the footer. Afterwards, w.sums holds the checksums of every page and
// of the tail.
func (w *parquetWriter) end() (FileInfo, error) {
	tail := uint32(0)
	put := func(b []byte) {
		tail = crc32.Update(tail, castagnoli, b)
		w.out.put(b)
	}
	for i, c := range w.chunks {
		if c.noIndex {
			continue
		}
		k := &w.groups[i/len(w.plans)].Columns[i%len(w.plans)]
		k.ColumnIndexOffset = w.out.size()
		put(w.marshal(&c.cix))
		k.ColumnIndexLength = int32(w.out.size() - k.ColumnIndexOffset)
	}
	for i, c := range w.chunks {
		k := &w.groups[i/len(w.plans)].Columns[i%len(w.plans)]
		k.OffsetIndexOffset = w.out.size()
		put(w.marshal(&c.oix))
		k.OffsetIndexLength = int32(w.out.size() - k.OffsetIndexOffset)
	}
	footer := w.marshal(w.metadata())
	if w.nullSafe && w.err == nil {
		footer, w.err = nullSafeFooter(footer)
	}
	w.groups, w.chunks = nil, nil
	put(footer)
	put(append(binary.LittleEndian.AppendUint32(nil, uint32(len(footer))), parquetMagic...))
	w.sums = append(w.sums, tail)
	info, err := w.out.finish()
	return info, cmp.Or(err, w.err)
}

// metadata returns the footer of the file.
func (w *parquetWriter) metadata() *format.FileMetaData {
	meta := &format.FileMetaData{Version: w.version, NumRows: w.rows, RowGroups: w.groups, CreatedBy: parquetCreator}
	columns := w.schema.Columns
	if w.declared != nil {
		columns = w.declared
	}

	// Parquet lists the schema's tree depth first, below a root. That is also the order of the
	// leaves, so the next flat column is always leaves[0].
	meta.Schema = append(meta.Schema, format.SchemaElement{Name: "schema", NumChildren: thrift.New(int32(len(columns)))})
	leaves := w.layout.leaves
	for column := range schema.Walk(columns) {
		element := schemaElement(column)
		if !column.Type.Nested() {
			if leaves[0].legacyWidth > 0 {
				leaves[0].declareLegacy(&element)
			}
			leaves = leaves[1:]
		}
		if w.declared != nil && isSmallDecimal(column.Type) {
			element.Type = thrift.New(format.Int32)
		}
		meta.Schema = append(meta.Schema, element)

		// A list or a map has a repeated group between itself and its fields, which our schema
		// lacks.
		if group, ok := repeatedGroups[column.Type.Kind]; ok {
			meta.Schema = append(meta.Schema, format.SchemaElement{Name: group, RepetitionType: thrift.New(format.Repeated),
				NumChildren: thrift.New(int32(len(column.Fields)))})
		}
	}

	// Without an order for each leaf, the meaning of its bounds is undefined for other readers.
	for range w.plans {
		meta.ColumnOrders = append(meta.ColumnOrders, format.ColumnOrder{Value: &format.TypeDefinedOrder{}})
	}
	for _, pair := range w.footer {
		meta.KeyValueMetadata = append(meta.KeyValueMetadata, format.KeyValue{Key: pair.Key, Value: pair.Value})
	}
	return meta
}

var physTypes = [...]format.Type{physBool: format.Boolean, physInt32: format.Int32, physInt64: format.Int64, physFloat: format.Float,
	physDouble: format.Double, physBytes: format.ByteArray, physFixed16: format.FixedLenByteArray, physDecimal128: format.FixedLenByteArray}

// schemaElement describes a column, with both its logical type and its legacy converted type.
func schemaElement(c *schema.Column) format.SchemaElement {
	element := format.SchemaElement{Name: c.Name, FieldID: int32(c.ID), RepetitionType: thrift.New(format.Required)}
	if !c.Type.Nested() {
		element.Type = thrift.New(physTypes[physicalOf(c.Type)])
	}
	if c.Nullable {
		element.RepetitionType = thrift.New(format.Optional)
	}

	logical := func(v format.LogicalTypeValue, old deprecated.ConvertedType) {
		element.LogicalType.Value, element.ConvertedType = v, thrift.New(old)
	}
	switch c.Type.Kind {
	case schema.Int8:
		logical(&format.IntType{BitWidth: 8, IsSigned: true}, deprecated.Int8)
	case schema.Int16:
		logical(&format.IntType{BitWidth: 16, IsSigned: true}, deprecated.Int16)
	case schema.Decimal:
		precision, scale := int32(c.Type.Precision), int32(c.Type.Scale)
		logical(&format.DecimalType{Precision: precision, Scale: scale}, deprecated.Decimal)
		element.Precision, element.Scale = thrift.New(precision), thrift.New(scale)
	case schema.String:
		logical(&format.StringType{}, deprecated.UTF8)
	case schema.JSON:
		logical(&format.JsonType{}, deprecated.Json)
	case schema.Date:
		logical(&format.DateType{}, deprecated.Date)
	case schema.Timestamp:
		logical(&format.TimestampType{IsAdjustedToUTC: true, Unit: format.TimeUnit{Value: &format.MicroSeconds{}}},
			deprecated.TimestampMicros)
	case schema.UUID:
		element.LogicalType.Value = &format.UUIDType{}
	case schema.List:
		logical(&format.ListType{}, deprecated.List)
		element.NumChildren = thrift.New(int32(1))
	case schema.Map:
		logical(&format.MapType{}, deprecated.Map)
		element.NumChildren = thrift.New(int32(1))
	case schema.Struct:
		element.NumChildren = thrift.New(int32(len(c.Fields)))
	case schema.Bool, schema.Int32, schema.Int64, schema.Float32, schema.Float64, schema.Binary:
	}

	if c.Type.Layout() == schema.Fixed16 {
		element.TypeLength = thrift.New(int32(16))
	}
	return element
}
