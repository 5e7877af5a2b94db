package parquetout

// The options of a file, and the types that follow from them.

import (
	"nyala/store/rowset"
	"nyala/store/schema"
)

// Options configure a Writer. The zero value is valid.
type Options struct {
	TextUUID bool // write uuids as text
	Int96    bool // write timestamps as INT96
	Snappy   bool // compress with Snappy instead of zstd
	JSONType bool // annotate json columns as JSON, not as strings
	Decimals Decimals

	// Fast chooses zstd's fastest level, which also needs less memory. It is for files that are not kept.
	Fast bool

	// GroupBytes is the size of a row group before it is encoded, and about the memory of the
	// Writer. 0 means 128 MiB.
	GroupBytes int64
	GroupRows  int // the most rows of a row group; 0 means 500,000
	// Spill, if not nil, gives the file a single row group, as rowset.Options.Spill does.
	Spill rowset.Spill

	// Table, if not nil, is a schema with exactly the columns of the file, by whose key the rows are
	// sorted. The file then declares that order, and has the schema in its footer.
	Table *schema.Schema
}

// Decimals is the physical type of decimals.
type Decimals uint8

// The physical types of decimals. The last two have 16 bytes for more than 18 digits.
const (
	FixedDecimals   Decimals = iota // the fewest bytes, the only form that both Hive 2 and Impala 2 read
	Int64Decimals                   // as in one-time exports and scans
	IcebergDecimals                 // INT32 for up to 9 digits, and otherwise INT64
)

// storedType returns the type that a value of a table has in the file.
func (o *Options) storedType(t schema.Type) schema.Type {
	if (t.Kind == schema.UUID && o.TextUUID) || (t.Kind == schema.JSON && !o.JSONType) {
		return textType
	}
	return t
}

// storedSchema returns the schema of a file with these columns.
func (o *Options) storedSchema(columns []schema.Column) *schema.Schema {
	s := o.Table
	if s == nil {
		s = &schema.Schema{Version: 1, Buckets: 1, Columns: columns}
	}
	if o.TextUUID {
		s = TextSchema(s)
	}
	if !o.JSONType {
		s = rowset.JSONAsString(s)
	}
	return s
}

// encoding returns the options for the pages.
func (o *Options) encoding() rowset.Options {
	level := rowset.Default
	if o.Fast {
		level = rowset.Fastest
	}
	return rowset.Options{
		Level:         level,
		GroupBytes:    o.GroupBytes,
		GroupRows:     o.GroupRows,
		Spill:         o.Spill,
		SHA256:        true,
		Portable:      true,
		Snappy:        o.Snappy,
		Int96:         o.Int96,
		FixedDecimals: o.Decimals == FixedDecimals,
		Int32Decimals: o.Decimals == IcebergDecimals,
	}
}
