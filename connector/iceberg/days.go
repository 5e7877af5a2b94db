package iceberg

// The partition spec by day, with which engines skip entire manifests.

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/avro"

	"nyala/store/rowset"
	"nyala/store/schema"
)

const (
	firstDaySpec = 1 // spec 0 has no fields
	firstFieldID = 1000
	dayFieldName = "nyala_range_day"
)

// Days partitions files by the UTC day of a table's range column. The zero value does not partition.
type Days struct {
	column schema.ColumnID
	length int64 // of a day, in the column's unit
	spec   int   // the id of the partition spec
}

// DaysOf returns the zero value unless each range of s lies within one day, because a file has only
// one partition value. Integer ranges could use Iceberg's truncate, but it overflows for a constant
// near the smallest integer, and engines would then skip matching files.
func DaysOf(s *schema.Schema) Days {
	if s.Range == nil || slices.ContainsFunc(s.Columns, func(c schema.Column) bool { return strings.EqualFold(c.Name, dayFieldName) }) {
		return Days{}
	}
	c := &s.Columns[s.Range.Column]
	switch day := (24 * time.Hour).Microseconds(); {
	case c.Type.Kind == schema.Timestamp && day%s.Range.Every == 0:
		return Days{c.ID, day, firstDaySpec}
	case c.Type.Kind == schema.Date && s.Range.Every == 1:
		return Days{c.ID, 1, firstDaySpec}
	}
	return Days{}
}

// IsZero reports whether d does not partition.
func (d Days) IsZero() bool { return d == Days{} }

// Column returns the id of the range column, or 0 if d does not partition.
func (d Days) Column() schema.ColumnID { return d.column }

// AsSpec returns d with another id than 1 for its partition spec. A table needs a new id whenever its
// range column gets one.
func (d Days) AsSpec(id int) Days {
	if !d.IsZero() {
		d.spec = id
	}
	return d
}

// OfFile returns the day of a data file, or false unless its statistics show that all rows have that day.
func (d Days) OfFile(stats []rowset.ColumnStats) (day int32, known bool) {
	i := slices.IndexFunc(stats, func(c rowset.ColumnStats) bool { return c.ID == d.column })
	if d.IsZero() || i < 0 || len(stats[i].Upper) == 0 {
		return 0, false
	}

	dayOf := func(plain []byte) int32 {
		return d.Of(int64(binary.LittleEndian.Uint64(singleValue(schema.Int64, plain))))
	}
	day = dayOf(stats[i].Lower)
	return day, day == dayOf(stats[i].Upper)
}

// Of returns the day of a value of the range column, or 0 if d does not partition.
func (d Days) Of(value int64) int32 {
	if d.IsZero() {
		return 0
	}
	day := value / d.length
	if value%d.length < 0 {
		day--
	}
	return int32(day)
}

// fields returns the JSON form of the spec's fields.
func (d Days) fields() string {
	if d.IsZero() {
		return "[]"
	}
	return fmt.Sprintf(`[{"name":%q,"transform":"day","source-id":%d,"field-id":%d}]`, dayFieldName, d.column, d.fieldID())
}

// fieldID returns the id of the spec's field, or the id before the first if d does not partition.
func (d Days) fieldID() int { return firstFieldID + d.spec - firstDaySpec }

// partition is a file's partition tuple. The schema of an unpartitioned manifest omits its field.
type partition struct {
	Day *int32 `avro:"nyala_range_day"`
}

// fieldSummary has the bounds of a partition field in a manifest.
type fieldSummary struct {
	HasNull bool    `avro:"contains_null" json:"contains_null"`
	HasNaN  *bool   `avro:"contains_nan" json:"contains_nan"`
	Lower   *[]byte `avro:"lower_bound" json:"lower_bound"`
	Upper   *[]byte `avro:"upper_bound" json:"upper_bound"`
}

// summarizeDays requires at least one file.
func summarizeDays(files []File) fieldSummary {
	first, last := files[0].Day, files[0].Day
	for i := range files {
		first, last = min(first, files[i].Day), max(last, files[i].Day)
	}
	bound := func(day int32) *[]byte { return new(binary.LittleEndian.AppendUint32(nil, uint32(day))) }
	return fieldSummary{HasNaN: new(false), Lower: bound(first), Upper: bound(last)}
}

var entrySchemas sync.Map // of *avro.Schema, by the id of the partition spec

// entrySchema returns the Avro schema of a manifest that d partitions.
func (d Days) entrySchema() *avro.Schema {
	if parsed, ok := entrySchemas.Load(d.spec); ok {
		return parsed.(*avro.Schema)
	}

	text := entryText
	if !d.IsZero() {
		fields := fmt.Sprintf(`"fields": [{"field-id": %d, "name": %q, "default": null, "type": ["null", %s]}]`,
			d.fieldID(), dayFieldName, `{"type": "int", "logicalType": "date"}`)
		text = strings.Replace(text, `"fields": []`, fields, 1)
	}
	parsed := avro.MustParse(text)
	entrySchemas.Store(d.spec, parsed)
	return parsed
}
