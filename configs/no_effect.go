package configs

// Settings that are valid by themselves, and would have no effect where they stand.

import (
	"fmt"
	"slices"
	"strings"

	"nyala/store/schema"
)

// idleSetting is a setting that has no effect. Releases accepted most of them, so one is an error
// only in a file that has a key which no release knew. A value that is the default is never idle:
// Config.Print writes those.
type idleSetting struct {
	at     place
	object string
	why    problem
	// unneeded says that the table lacks the columns for it. Another table of the same connector may
	// have them.
	unneeded bool
	// harmless says that the setting may be a precaution. It is never an error.
	harmless bool
}

func (s *section) idle(key, why, hint string) idleSetting {
	return idleSetting{at: s.node(key).at, object: s.object(key), why: problem{"has no effect: " + why, hint}}
}

// reportIdle reports the idle settings of a file that has no other fault.
func (r *reader) reportIdle(known tables, connectors []*connectorSettings) {
	if len(r.faults) > 0 {
		return
	}
	var found []idleSetting
	for _, name := range known.names {
		found = append(found, known.byName[name].idleSettings()...)
	}
	strict := false
	ofTables := map[*section][][]idleSetting{} // one element of connectors may stand for several
	for _, c := range connectors {
		strict = strict || c.Edition != 0 || c.KeyFormat != ""
		ofTables[c.section] = append(ofTables[c.section], c.idleSettings())
	}
	for _, c := range connectors {
		for _, s := range slices.Concat(ofTables[c.section]...) {
			needs := func(of []idleSetting) bool { return !slices.Contains(of, s) }
			if !slices.Contains(found, s) && !(s.unneeded && slices.ContainsFunc(ofTables[c.section], needs)) {
				found = append(found, s)
			}
		}
		delete(ofTables, c.section)
	}
	for _, s := range found {
		if strict && !s.harmless {
			r.fault(s.at, s.object, s.why)
		} else {
			r.doubt(s.at, "warning: "+s.object, s.why)
		}
	}
}

func (t *tableSettings) idleSettings() (list []idleSetting) {
	if t.History < schema.HistoryMin {
		list = append(list, t.idle("history", "a table keeps at least "+formatDuration(schema.HistoryMin), "write 1m"))
	}
	if t.Range == nil {
		return list
	}
	s := t.section.section(t.node("range"), "tables[].range", t.object("range"), t.at)
	kind := t.columns[t.Range.Column].Type.kind()
	if !isTime(kind) && t.Range.Ahead != 0 && t.Range.Ahead != defaultAhead {
		list = append(list,
			s.idle("ahead", "only ranges of time are created ahead, and the column is of type "+kind.String(), "leave it out"))
	}
	if t.Range.Late == LateDeadLetter && t.Range.Retain == 0 {
		list = append(list, s.idle("late", "without retain no range is dropped", "set retain, or leave it out"))
	}
	return list
}

func (c *connectorSettings) idleSettings() []idleSetting {
	return slices.Concat(c.idleForColumns(), c.idleForFormat(), c.idleFields(), c.idleDrops())
}

// idleForColumns lists the settings that need a column which the table does not have.
func (c *connectorSettings) idleForColumns() (list []idleSetting) {
	add := func(idle bool, key, why, hint string) {
		if idle && c.node(key) != nil {
			s := c.idle(key, why, hint)
			s.unneeded = true
			list = append(list, s)
		}
	}
	evolves := c.OnUnknownField == UnknownFieldEvolve
	unit, zone, nullable := evolves, evolves, evolves
	for _, column := range c.table.Columns {
		var own Field
		if i := slices.IndexFunc(c.Fields, func(f Field) bool { return f.Column == column.Name }); i >= 0 {
			own = c.Fields[i]
		}
		_, ofValue := c.valuePath(column.Name)
		if column.Type.kind() == schema.Timestamp && (ofValue || c.adds(column.Name, AddKey) || c.adds(column.Name, AddHeader)) {
			unit, zone = unit || own.Unit == "", zone || own.Zone == ""
		}
		nullable = nullable || column.Nullable && (ofValue || c.adds(column.Name, AddKey))
	}
	add(!unit && c.TimestampUnit != defaultTimestampUnit, "timestamp_unit", "no timestamp column takes its unit from it", "leave it out")
	add(!zone && c.TimeZone != "", "time_zone", "no timestamp column takes its zone from it", "leave it out")
	add(!nullable && c.EmptyAsNull, "empty_as_null", "no nullable column is read from the record's value",
		"make one nullable, or leave it out")

	readsKeys := c.Write == WriteChanges && len(c.tombstoneColumns()) > 0 ||
		slices.ContainsFunc(c.Add, func(a Add) bool { return a.From == AddKey })
	for _, key := range []string{"key_format", "key_schema", "key_schema_file"} {
		add(!readsKeys, key, "keys are read only for tombstones and for add", "set write: changes or add: {COLUMN: key}, or leave it out")
	}
	lateLetters := c.table.Range != nil && c.table.Range.Late == LateDeadLetter
	add(c.DeadLetterTopic != "" && c.OnBadRecord == BadRecordFail && !lateLetters, "dead_letter_topic",
		"with on_bad_record: fail there are no dead letters", "leave one of them out")
	return list
}

func (c *connectorSettings) adds(column string, from AddFrom) bool {
	return slices.ContainsFunc(c.Add, func(a Add) bool { return a.Column == column && a.From == from })
}

// valuePath is where a column finds its value in a record's value. It is empty for all of a raw one.
func (c *connectorSettings) valuePath(column string) (path []string, ok bool) {
	if _, path = c.filledBy(column); c.Format != FormatRaw || path == nil {
		return path, path != nil
	}
	named := slices.ContainsFunc(c.table.names, func(name string) bool {
		_, other := c.filledBy(name)
		return slices.Equal(other, []string{rawPath})
	})
	return nil, !named || slices.Equal(path, []string{rawPath})
}

// rawPath is the path of a raw value.
const rawPath = "value"

// positional reports whether the values of CSV have no other names than those of the columns.
func (c *connectorSettings) positional() bool {
	return c.Format == FormatCSV && !c.CSV.Header && len(c.CSV.Names) == 0
}

// idleForFormat lists the settings that need something which the connector's records do not have.
func (c *connectorSettings) idleForFormat() (list []idleSetting) {
	switch {
	case c.OnUnknownField == UnknownFieldIgnore:
	case c.Format == FormatRaw:
		list = append(list, c.idle("on_unknown_field", "a raw value has no fields", "leave it out"))
	case c.positional():
		list = append(list, c.idle("on_unknown_field", "the values of a line have no names",
			"set csv.header or csv.names, or leave it out"))
	}
	if text := c.CSV.NullText; text != "" && (strings.Contains(text, c.CSV.Separator) || text[0] == '"') {
		s := c.reader.section(c.node("csv"), "connectors[].csv", c.object("csv"), c.at)
		list = append(list, s.idle("null_text", "only a value without quotes and separators can stand for null", ""))
	}
	if c.OnTruncate != "" && c.Write == WriteInsert {
		list = append(list, c.idle("on_truncate", "with write: insert a truncation is a row, as each event is", "leave it out"))
	}
	if c.isDebezium() && c.Edition < 2 {
		list = append(list, c.idleKeyZones()...)
	}
	return list
}

func (c *connectorSettings) isDebezium() bool {
	return c.Format == FormatDebeziumJSON || c.Format == FormatDebeziumAvro
}

// idleKeyZones lists the zones of the primary key's columns. Edition 1 applies them to text only.
func (c *connectorSettings) idleKeyZones() (list []idleSetting) {
	for _, name := range c.table.PrimaryKey {
		key := "time_zone"
		if slices.ContainsFunc(c.Fields, func(f Field) bool { return f.Column == name && f.Zone != "" }) {
			key = "fields"
		} else if c.TimeZone == "" {
			continue
		}
		if _, ofValue := c.valuePath(name); ofValue && c.table.columns[name].Type.kind() == schema.Timestamp {
			s := c.idle(key, fmt.Sprintf("in edition 1, a DATETIME in column %s of the primary key counts as UTC", name),
				"edition: 2 applies the zone, which gives rows new keys")
			s.harmless = true
			list = append(list, s)
		}
	}
	return list
}

// idleFields lists the paths of fields that lead nowhere.
func (c *connectorSettings) idleFields() (list []idleSetting) {
	for _, f := range c.Fields {
		name := strings.NewReplacer(`\\`, `\`, `\.`, ".").Replace(f.Path)
		shared := slices.ContainsFunc(c.table.names, func(column string) bool {
			_, path := c.filledBy(column)
			return column != f.Column && slices.Equal(path, pathNames(f.Path))
		})
		var why, hint string
		switch {
		case f.Path == f.Column:
			continue
		case c.Format == FormatRaw && f.Path != rawPath:
			why, hint = "a raw value has no fields", "write value for all of it, or set another format"
		case c.positional() && !shared:
			why, hint = "the values of a line are in the order of the columns", "set csv.header or csv.names"
		case c.Format == FormatCSV && !c.CSV.Header && len(c.CSV.Names) > 0 &&
			!slices.ContainsFunc(c.CSV.Names, func(n string) bool { return strings.EqualFold(n, name) }):
			why, hint = "csv.names has no "+quote(name), suggestOrList(name, "the names", c.CSV.Names)
		default:
			continue
		}
		s := c.idle("fields", why, hint)
		s.object += " of " + f.Column
		list = append(list, s)
	}
	return list
}
