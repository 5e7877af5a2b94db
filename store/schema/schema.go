package schema

// A table's columns, primary key and partitioning, and the encoding and hashing of keys.

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math/bits"
	"slices"
	"time"

	"github.com/cespare/xxhash/v2"
)

// HistoryMin is the shortest history that a tablet keeps: a read chooses its time first and opens
// its scans later.
const HistoryMin = time.Minute

// A dead row leaves the files at most DeadRowsDeadline after it has left its table's history. Its file
// is rewritten after DeadRowsKept. The difference is for the rewrite, and for reads that hold the
// history, which last up to a day.
const (
	DeadRowsKept     = 5 * 24 * time.Hour
	DeadRowsDeadline = 7 * 24 * time.Hour
)

// ColumnID permanently identifies a column. Ids start at 1, and are never reused within a table.
type ColumnID uint32

// Column is one column of a table.
type Column struct {
	ID       ColumnID `json:"id"`
	Name     string   `json:"name"`
	Type     Type     `json:"type"`
	Nullable bool     `json:"nullable,omitempty"`
	Default  *Value   `json:"default,omitempty"` // used where a record has no value
	Since    uint32   `json:"since,omitempty"`   // schema version that added it; 0 for an original column
	// Widened is the schema version in which a record widened it from 32 to 64 bits, if that is its
	// only change. Otherwise it is 0.
	Widened uint32 `json:"widened,omitempty"`
	// Field is the path of the record field that created the column, or empty if the configuration
	// did. For a struct's field, it is only the last name of that path.
	Field string `json:"field,omitempty"`
	// Earlier is the column before its last change, or nil.
	Earlier *Former `json:"earlier,omitempty"`
	// IsVersion marks the table's version column. It never changes.
	IsVersion bool `json:"is_version,omitempty"`
	// IsCellVersions marks the json column with the versions of a row's cells (batch.CellVersions). Cell
	// is then the name of each column's cell, except for the key and the version. Neither ever changes.
	IsCellVersions bool   `json:"is_cell_versions,omitempty"`
	Cell           string `json:"cell,omitempty"`
	// Bloom gives the column a Bloom filter in Parquet files.
	Bloom bool `json:"bloom,omitempty"`

	// Merge combines merged values with the stored one. It never changes.
	Merge MergeRule `json:"merge,omitempty"`
	// By names the column with the times that decide which value is the first or last one.
	By string `json:"by,omitempty"`
	// Round rounds each time down as it is written. It never changes.
	Round Rounding `json:"round,omitzero"`
	// From is a path into another column, such as properties.plan, from which this one is filled.
	From string `json:"from,omitempty"`
	// IsWriteTime marks the column in which tablets store the timestamp of the entry that last wrote each
	// row. It never changes.
	IsWriteTime bool `json:"is_write_time,omitempty"`

	// Fields are the children of a nested column, sorted by id: a list's element, a map's key and
	// value, or a struct's fields. Each has its own history, so Earlier has none of them.
	Fields []Column `json:"fields,omitempty"`
	// Dropped are the former fields of a struct.
	Dropped []Former `json:"dropped,omitempty"`
	// Source is the name that a struct's field has in records, if that is not Name.
	Source string `json:"source,omitempty"`
}

// Empty returns what a delete has in a column outside the key: null, or zero if the column needs a value.
func (c *Column) Empty() Value {
	if c.Nullable || c.IsVersion {
		return Null
	}
	if c.Type.Kind == UUID {
		return Value{Bytes: make([]byte, 16)}
	}
	return Value{}
}

// Range partitions a table by equal intervals of one key column.
type Range struct {
	Column int   `json:"column"` // position in Columns
	Every  int64 `json:"every"`  // in the column's unit: microseconds, days, or the integer itself
}

// Schema is a table's columns, key and partitioning. It is immutable once in use.
type Schema struct {
	Version uint32   `json:"version"`
	Columns []Column `json:"columns"`
	Dropped []Former `json:"dropped,omitempty"`
	Key     []int    `json:"key"`  // positions of the primary key's columns, most significant first
	Hash    []int    `json:"hash"` // positions of the hashed columns, part of the key
	Buckets int      `json:"buckets"`
	Range   *Range   `json:"range,omitempty"`
	// Rules are the hash rules after the first, which is Hash with Buckets.
	Rules []HashRule `json:"rules,omitempty"`
	// Qualifiers is the number of columns at the end of Key that hold an HBase qualifier. Each row is then
	// one cell, and one delete can cover all rows with a row key.
	Qualifiers int `json:"qualifiers,omitempty"`
}

// Position returns the index of the named column, or -1.
func (s *Schema) Position(name string) int {
	for i := range s.Columns { // slices.IndexFunc would copy each column
		if s.Columns[i].Name == name {
			return i
		}
	}
	return -1
}

// PositionOf returns the index of the column with this id, or -1.
func (s *Schema) PositionOf(id ColumnID) int {
	if i := int(id) - 1; i >= 0 && i < len(s.Columns) && s.Columns[i].ID == id { // until a column is dropped or nested
		return i
	}
	for i := range s.Columns {
		if s.Columns[i].ID == id {
			return i
		}
	}
	return -1
}

// KeyWidth returns the length in bytes of every encoded primary key, or 0 for variable-width keys.
func (s *Schema) KeyWidth() int {
	n := 0
	for _, k := range s.Key {
		w := s.Columns[k].Type.Width()
		if w == 0 {
			return 0
		}
		n += w
	}
	return n
}

// Validate returns an error if s is invalid.
func (s *Schema) Validate() error {
	if err := s.ValidateColumns(); err != nil {
		return err
	}
	return s.validateColumnRules()
}

// ValidateColumns is Validate for the schema of a file, which may lack the columns that By and From name,
// or have them in another type.
func (s *Schema) ValidateColumns() error {
	if err := ValidateTypes(s.Columns); err != nil {
		return err
	}

	if len(s.Key) == 0 {
		return fmt.Errorf("schema: a primary key is needed")
	}
	for i, position := range s.Key {
		if position < 0 || position >= len(s.Columns) || slices.Contains(s.Key[:i], position) {
			return fmt.Errorf("schema: primary key position %d is out of range or a duplicate", position)
		}
		if column := s.Columns[position]; column.Nullable || !column.Type.Keyable() {
			return fmt.Errorf("schema: column %s cannot be in the primary key: it is nullable or of type %s", column.Name, column.Type)
		}
	}

	// These checks may rely on valid types and a valid primary key.
	if err := s.validateAdded(); err != nil {
		return err
	}
	if err := s.validateWidened(); err != nil {
		return err
	}
	if err := s.validateVersionColumn(); err != nil {
		return err
	}
	if err := s.validateCells(); err != nil {
		return err
	}
	if err := s.validateMergeRules(); err != nil {
		return err
	}
	if err := s.validatePartitions(); err != nil {
		return err
	}
	return s.validateQualifiers()
}

// ValidateTypes checks the names, ids and types of columns that need not form a table.
func ValidateTypes(columns []Column) error {
	names := map[string]bool{}
	ids := map[ColumnID]bool{}
	for _, c := range columns {
		switch {
		case c.Name == "" || names[c.Name]:
			return fmt.Errorf("schema: column name %q is empty or a duplicate", c.Name)
		case c.ID == 0 || ids[c.ID]:
			return fmt.Errorf("schema: column %s: id %d is zero or a duplicate", c.Name, c.ID)
		case !c.Type.Valid():
			return fmt.Errorf("schema: column %s: type %s is not valid", c.Name, c.Type)
		case c.Bloom && !c.Type.Bloomable():
			return fmt.Errorf("schema: column %s: type %s cannot have a Bloom filter", c.Name, c.Type)
		}
		names[c.Name], ids[c.ID] = true, true
		if err := c.validateNested(ids, 0); err != nil {
			return fmt.Errorf("schema: column %s: %w", c.Name, err)
		}
	}
	return nil
}

func (s *Schema) validatePartitions() error {
	for _, h := range s.Hash {
		if !slices.Contains(s.Key, h) {
			return fmt.Errorf("schema: hash position %d is not in the primary key", h)
		}
	}
	if s.Buckets < 1 || (len(s.Hash) == 0 && s.Buckets != 1) {
		return fmt.Errorf("schema: got %d buckets over %d hashed columns", s.Buckets, len(s.Hash))
	}
	if r := s.Range; r != nil {
		if !slices.Contains(s.Key, r.Column) || r.Every <= 0 {
			return fmt.Errorf("schema: range column %d is not in the primary key, or its interval %d is not positive", r.Column, r.Every)
		}
		if t := s.Columns[r.Column].Type; !t.Integral() {
			return fmt.Errorf("schema: range column %s is of type %s, want an integer, a date or a timestamp", s.Columns[r.Column].Name, t)
		}
	}
	return s.validateRules()
}

// RangeOf returns the lower bound of the range partition that contains v.
func (r *Range) RangeOf(v int64) int64 {
	m := v % r.Every
	if m < 0 {
		m += r.Every
	}
	return v - m
}

// Key encoding. Encoded keys compare bytewise in key order. Integers are big-endian with the sign
// bit flipped, and a UUID is its 16 bytes. Text and binary escape 0x00 as 0x00 0xff and end with
// 0x00 0x01, even in the last column, so that no key is a prefix of another.

// AppendKeyInt appends the key encoding of an integral value of width bytes.
func AppendKeyInt(dst []byte, v int64, width int) []byte {
	switch width {
	case 1:
		return append(dst, byte(v)^0x80)
	case 2:
		return binary.BigEndian.AppendUint16(dst, uint16(v)^1<<15)
	case 4:
		return binary.BigEndian.AppendUint32(dst, uint32(v)^1<<31)
	}
	return binary.BigEndian.AppendUint64(dst, uint64(v)^1<<63)
}

// AppendKeyFixed16 appends the key encoding of a UUID, or of a decimal of 16 bytes, which is that
// of an integer.
func AppendKeyFixed16(dst []byte, t Type, v []byte) []byte {
	dst = append(dst, v...)
	if t.Kind == Decimal {
		dst[len(dst)-16] ^= 0x80
	}
	return dst
}

// AppendKeyBytes appends the key encoding of text or binary.
func AppendKeyBytes(dst, v []byte) []byte {
	for _, c := range v {
		dst = append(dst, c)
		if c == 0 {
			dst = append(dst, 0xff)
		}
	}
	return append(dst, 0, 1)
}

// AppendKeyValue appends the key encoding of a value of any key type.
func AppendKeyValue(dst []byte, t Type, v Value) []byte {
	switch {
	case t.Integral():
		return AppendKeyInt(dst, v.Int, t.Width())
	case t.IsDecimal128():
		b := v.Decimal128()
		return AppendKeyFixed16(dst, t, b[:])
	case t.Kind == UUID:
		return append(dst, v.Bytes...)
	}
	return AppendKeyBytes(dst, v.Bytes)
}

// KeyValues decodes a primary key that was encoded for this schema, in the order of Key.
func (s *Schema) KeyValues(key []byte) (values []Value) {
	for _, position := range s.Key {
		t := s.Columns[position].Type
		width := t.Width()
		if width == 0 {
			width = bytes.Index(key, []byte{0, 1}) + 2
		}
		values = append(values, keyValue(t, key[:width]))
		key = key[width:]
	}
	return values
}

// keyValue is the inverse of AppendKeyValue.
func keyValue(t Type, encoded []byte) Value {
	switch {
	case t.Integral():
		n := int64(int8(encoded[0] ^ 0x80))
		for _, b := range encoded[1:] {
			n = n<<8 | int64(b)
		}
		return Value{Int: n}
	case t.IsDecimal128():
		return DecimalOfBytes(append([]byte{encoded[0] ^ 0x80}, encoded[1:]...))
	case t.Kind == UUID:
		return Value{Bytes: encoded}
	}
	return Value{Bytes: bytes.ReplaceAll(encoded[:len(encoded)-2], []byte{0, 0xff}, []byte{0})}
}

// A row's hash starts at 0, and each hash column in order updates it: h = Mix(h, the column's
// integer value or HashBytes).

// HashBytes returns the hash of a variable-length or 16-byte value (xxHash64, seed 0).
func HashBytes(b []byte) uint64 { return xxhash.Sum64(b) }

// Mix adds one column's value (an integer's 64 bits, or HashBytes otherwise) to the row's hash. It
// applies the finaliser of MurmurHash3 to their xor.
func Mix(h, v uint64) uint64 {
	h ^= v + 0x9e3779b97f4a7c15
	h ^= h >> 33
	h *= 0xff51afd7ed558ccd
	h ^= h >> 33
	h *= 0xc4ceb9fe1a85ec53
	return h ^ h>>33
}

// BucketOf maps a row's hash to one of n buckets.
func BucketOf(h uint64, n int) int {
	hi, _ := bits.Mul64(h, uint64(n))
	return int(hi)
}

// Names returns the names of columns.
func Names(columns []Column) (names []string) {
	for _, c := range columns {
		names = append(names, c.Name)
	}
	return names
}
