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

	"nyala/store/schema"
)

const (
	daySpec      = 1 // spec 0 has no fields, and stays the default
	dayFieldID   = 1000
	dayFieldName = "nyala_range_day"
)

// Days partitions files by the UTC day of a table's range column. The zero value does not partition.
type Days struct {
	column schema.ColumnID
	length int64 // of a day, in the column's unit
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
		return Days{c.ID, day}
	case c.Type.Kind == schema.Date && s.Range.Every == 1:
		return Days{c.ID, 1}
	}
	return Days{}
}

// IsZero reports whether d does not partition.
func (d Days) IsZero() bool { return d == Days{} }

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
	return fmt.Sprintf(`[{"name":%q,"transform":"day","source-id":%d,"field-id":%d}]`, dayFieldName, d.column, dayFieldID)
}

// partition is a file's partition tuple. The schema of an unpartitioned manifest omits its field.
type partition struct {
	Day *int32 `avro:"nyala_range_day"`
}

// fieldSummary has the bounds of a partition field in a manifest.
type fieldSummary struct {
	HasNull bool    `avro:"contains_null"`
	HasNaN  *bool   `avro:"contains_nan"`
	Lower   *[]byte `avro:"lower_bound"`
	Upper   *[]byte `avro:"upper_bound"`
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

var dayEntrySchema = sync.OnceValue(func() *avro.Schema {
	fields := fmt.Sprintf(`"fields": [{"field-id": %d, "name": %q, "default": null, "type": ["null", %s]}]`,
		dayFieldID, dayFieldName, `{"type": "int", "logicalType": "date"}`)
	return avro.MustParse(strings.Replace(entryText, `"fields": []`, fields, 1))
})
