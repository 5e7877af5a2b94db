package debezium

// The location of a column's value: in the row, or in the envelope around it.

import (
	"maps"
	"slices"
	"strings"

	"nyala/ingest/decode"
	"nyala/store/batch"
	"nyala/store/schema"
)

// envelopeTimes are the fields whose names imply their unit.
var envelopeTimes = map[string]decode.Unit{"ts_ms": decode.Milliseconds, "ts_us": decode.Microseconds, "ts_ns": decode.Nanoseconds}

// paths returns the locations of a column's value. The envelope is used only if the row lacks the
// field. Both paths are nil for a column that is not read from the value.
func paths(o *decode.Options, column int) (inRow, inEnvelope []string) {
	path := o.Path(column)
	if len(path) == 0 {
		return nil, nil
	}
	if len(path) > 1 {
		if slices.Contains([]string{"source", "transaction", "before"}, path[0]) {
			return []string{flatPrefix + strings.Join(path, "_")}, path
		}
		return path, nil
	}
	name, flat := strings.CutPrefix(path[0], flatPrefix)
	if field, ok := strings.CutPrefix(name, "source_"); ok && flat {
		return path, []string{"source", field}
	}
	// Without an explicit path, a column named op belongs to the source table, past or future.
	_, named := o.Fields[o.Schema.Columns[column].Name]
	if _, isTime := envelopeTimes[name]; (isTime || name == "op") && (named || flat) {
		return path, []string{name}
	}
	return path, nil
}

// eventTime returns the unit of a timestamp column that takes one of envelopeTimes.
func eventTime(o *decode.Options, column int) (unit decode.Unit, ok bool) {
	c := &o.Schema.Columns[column]
	if _, path := paths(o, column); path != nil && (c.Type.Kind == schema.Timestamp || c.Round.IsSet()) {
		unit, ok = envelopeTimes[path[len(path)-1]]
	}
	return unit, ok
}

// forEvents returns the options with the settings that change events imply.
func forEvents(o decode.Options) decode.Options {
	if o.Op != batch.Insert { // which keeps a history
		o.Op = batch.Upsert
	}
	o.Changes = true
	times := map[string]decode.TimeForm{}
	for i, c := range o.Schema.Columns {
		if unit, ok := eventTime(&o, i); ok {
			times[c.Name] = decode.TimeForm{Unit: unit}
		}
	}
	maps.Copy(times, o.Times)
	o.Times = times
	return o
}

// isAdded reports whether ExtractNewRecordState added a field. Such a field is never unknown.
func isAdded(name string) bool { return strings.HasPrefix(name, flatPrefix) }

// withoutAdded returns only the source table's fields.
func withoutAdded(fields []decode.Field) []decode.Field {
	return slices.DeleteFunc(slices.Clone(fields), func(f decode.Field) bool { return isAdded(f.Name) })
}
