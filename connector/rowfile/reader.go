package rowfile

// Reader detects a file's format, and maps its columns to the table's.

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"unicode"

	"nyala/configs"
	"nyala/store/schema"
)

// Format is a file format.
type Format string

// The formats.
const (
	NDJSON  Format = "ndjson"
	CSV     Format = "csv"
	Parquet Format = "parquet"
	Arrow   Format = "arrow"
)

// Options control how a file is read.
type Options struct {
	Columns       []schema.Column // rows in the table
	Format        Format          // of a text file; "" means NDJSON if it starts with a bracket, and otherwise CSV
	IgnoreUnknown bool            // skip columns that the table lacks
	TimeZone      string          // if empty, typed times without a zone are UTC; otherwise they stay without one
	Encoding      string          // of text without a byte order mark; "" means UTF-8
	Null          string          // the unquoted word for null in CSV
	DecimalComma  bool            // CSV numbers use a decimal comma
	BatchBytes    int             // memory limit for one Arrow batch

	// RejectThousands rejects a semicolon-separated file in which every point could be a thousands
	// separator.
	RejectThousands bool
	// Path is the file's path. A directory name=value in it fills a column that the file lacks.
	Path string
	// Set has more such name=value pairs, which are not escaped, and take precedence.
	Set []string
	// DayLength is the length of a day in the unit of numeric timestamps. If it is set, an NDJSON
	// date column also accepts a midnight timestamp, which is how pandas writes dates.
	DayLength int64
}

// Row is one row of a file. It is valid until the next one is read.
type Row struct {
	Place  int64    // its 1-based line number, or row number in a binary file or a JSON array
	Object []byte   // set for NDJSON
	Cells  [][]byte // set for other formats, ordered as Reader.Columns; nil is null
	// Values are the cells of Parquet and Arrow with their types: nil, bool, int64, float32, float64,
	// string or []byte. Other types, such as times, decimals and lists, are the string of the cell.
	Values []any
}

// Reader reads the rows of a file.
type Reader struct {
	Format  Format
	Columns []int // per cell: the position of its column in the table
	// Partition has the columns that are filled from Options.Path. Their cells come last.
	Partition []PartitionValue

	options Options
	array   bool  // the rows are the elements of a JSON array
	fields  []int // per cell: the position of its column in the file
	next    func() (Row, error)
}

// ByMagic detects a format from a file's first bytes. It returns "" if the file may be text.
func ByMagic(head []byte) Format {
	switch {
	case bytes.HasPrefix(head, []byte("PAR1")):
		return Parquet
	case bytes.HasPrefix(head, []byte(ArrowFileMagic)), bytes.HasPrefix(head, []byte("\xff\xff\xff\xff")):
		return Arrow
	}
	return ""
}

// Open reads a file up to its first row.
func Open(file *io.SectionReader, o Options) (r *Reader, err error) {
	head := make([]byte, 8)
	n, err := file.ReadAt(head, 0)
	if err != nil && err != io.EOF {
		return nil, err
	}
	r = &Reader{Format: cmp.Or(ByMagic(head[:n]), o.Format), options: o}
	defer r.recoverDamage(&err)
	switch r.Format {
	case Parquet:
		err = r.openParquet(file)
	case Arrow:
		err = r.openArrow(file, head)
	default:
		err = r.openText(file, head)
	}
	return r, err
}

// Next returns the next row, or io.EOF.
func (r *Reader) Next() (_ Row, err error) {
	defer r.recoverDamage(&err)
	row, err := r.next()
	if err == nil {
		row = r.withPartition(row)
	}
	return row, err
}

// recoverDamage converts a panic to an error, because the libraries trust the offsets in a file.
func (r *Reader) recoverDamage(err *error) {
	if r.Format != Parquet && r.Format != Arrow {
		return
	}
	if p := recover(); p != nil {
		*err = r.damaged(p)
	}
}

func (r *Reader) damaged(cause any) error {
	if err, ok := cause.(error); ok && errors.Is(err, errors.ErrUnsupported) {
		return err
	}
	return fmt.Errorf("cannot read it as %s; the file may be truncated or damaged: %v", r.Format, cause)
}

// Unit is what Row.Place counts.
func (r *Reader) Unit() string {
	if r.Format == Parquet || r.Format == Arrow || r.array {
		return "row"
	}
	return "line"
}

// bind maps the file's columns to the table's. Unnamed columns are skipped.
func (r *Reader) bind(names []string) error {
	for field, name := range names {
		i := r.options.position(name)
		switch {
		case i < 0 && (name == "" || r.options.IgnoreUnknown || strings.HasPrefix(name, "__index_level_")): // a pandas index
		case i < 0:
			return UnknownColumn(name, r.options.Columns)
		case slices.Contains(r.Columns, i):
			return fmt.Errorf("column %s appears twice, want it once", r.options.Columns[i].Name)
		default:
			r.Columns, r.fields = append(r.Columns, i), append(r.fields, field)
		}
	}
	if len(r.Columns) == 0 {
		return errors.New("none of its columns is in the table")
	}
	r.bindPartition(func(column int) bool { return slices.Contains(r.Columns, column) })
	for _, p := range r.Partition {
		r.Columns = append(r.Columns, p.Column)
	}
	return nil
}

// position finds a column by its exact name, or by a unique match that ignores case and separators:
// "Event Time" matches event_time. It returns -1 if there is none.
func (o *Options) position(name string) int {
	found, fitting, letters := -1, 0, fold(name)
	for i, c := range o.Columns {
		if c.Name == name {
			return i
		}
		if letters != "" && fold(c.Name) == letters {
			found, fitting = i, fitting+1
		}
	}
	if fitting != 1 {
		return -1
	}
	return found
}

func fold(name string) string {
	return strings.Map(func(c rune) rune {
		if c == '_' || c == '-' || c == '\ufeff' || unicode.IsSpace(c) {
			return -1
		}
		return unicode.ToLower(c)
	}, name)
}

// UnknownColumn returns the error for a name that is not a column of the table.
func UnknownColumn(name string, columns []schema.Column) error {
	name = fmt.Sprintf("%.100s", name)
	if near := configs.Nearest(name, schema.Names(columns)); near != "" {
		return fmt.Errorf("the table has no column %q: did you mean %s? To leave it out, set ignore_unknown", name, near)
	}
	return fmt.Errorf("the table has no column %q: to leave it out, set ignore_unknown", name)
}
