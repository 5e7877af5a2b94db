package export

// The names of the partition directories.

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"nyala/store/schema"
)

// A range's directory is named KEY=VALUE, as in Hive, so that engines read only the directories
// that a query needs. The names must avoid these pitfalls:
//
//   - Engines turn KEY into a column. If the table has a column with that name, the directory's
//     value overrides the one in the files, or the engine rejects the export. So KEY is never a
//     column name.
//   - Spark and DuckDB compare names case-insensitively.
//   - pyarrow and Spark skip names that begin with _ or a dot.
//   - File systems and engines escape some characters in VALUE, so it contains none of them.

// Widths of timestamp ranges.
const (
	day    = int64(24 * time.Hour / time.Microsecond)
	hour   = int64(time.Hour / time.Microsecond)
	minute = int64(time.Minute / time.Microsecond)
)

// folderKey returns the KEY for a range-partitioned table: the range column followed by the range
// width. If the width is not a calendar unit, KEY ends with "from".
func folderKey(s *schema.Schema) string {
	c, unit := s.Columns[s.Range.Column], "from"
	switch {
	case c.Type.Kind == schema.Date && s.Range.Every == 1, c.Type.Kind == schema.Timestamp && s.Range.Every == day:
		unit = "day"
	case c.Type.Kind == schema.Timestamp && s.Range.Every == hour:
		unit = "hour"
	case c.Type.Kind == schema.Timestamp && s.Range.Every == minute:
		unit = "minute"
	}
	key := strings.TrimLeft(c.Name+"_"+unit, "_")
	for slices.ContainsFunc(s.Columns, func(c schema.Column) bool { return strings.EqualFold(c.Name, key) }) {
		key += "_folder"
	}
	return key
}

// folder returns the directory name for the range that starts at low, or "" for a table without
// ranges.
func folder(s *schema.Schema, low int64) string {
	if s.Range == nil {
		return ""
	}
	return folderKey(s) + "=" + folderValue(s.Columns[s.Range.Column].Type, s.Range.Every, low)
}

func folderValue(t schema.Type, every, low int64) string {
	switch {
	case t.Kind == schema.Date:
		return time.Unix(low*86400, 0).UTC().Format("2006-01-02")
	case t.Kind != schema.Timestamp:
		return strconv.FormatInt(low, 10)
	case every%day == 0:
		return time.UnixMicro(low).UTC().Format("2006-01-02")
	}
	return time.UnixMicro(low).UTC().Format("2006-01-02T15-04-05.999999")
}
