package definition

// Renamed and dropped columns that would silently change how a connector reads its records.

import (
	"fmt"

	"nyala/configs"
	"nyala/connector/catalog"
	"nyala/connector/control"
	"nyala/ingest"
	"nyala/ingest/decode"
	"nyala/ingest/decode/debezium"
	"nyala/internal/ingest/translate/envelope"
	"nyala/internal/recordformat"
	"nyala/store/schema"
)

// mappingRejections checks a table's connectors against its former columns.
func mappingRejections(spec catalog.TableSpec, w catalog.Wanted, view *catalog.Snapshot) []configs.Rejection {
	if spec.FormerColumns == nil {
		return nil
	}
	m := mapping{spec: spec, has: spec.Schema}
	next := spec.Schema
	if t, exists := view.Table(spec.Name); exists {
		m.has, next = t.Newest(), t.Following(spec)
	}
	for _, k := range w.Connectors {
		s, err := control.ParseSettings(k.Settings)
		if k.Table != spec.Name || err != nil { // this node has written the text, so it can parse it
			continue
		}
		m.connector, m.next, m.now = k.Name, s.Options, decode.Options{}
		if known, ok := view.Connector(k.Name); ok {
			now, _ := control.ParseSettings(known.InForce().Settings) // the status reports unreadable settings
			m.now = now.Options
		}
		m.now.Schema, m.next.Schema = m.has, next
		m.checkRenamed()
		m.checkDropped()
	}
	return m.rejections
}

// mapping is how one connector at a time reads a table's columns, before and after a change.
type mapping struct {
	spec       catalog.TableSpec
	has        *schema.Schema
	connector  string
	now, next  decode.Options
	rejections []configs.Rejection
}

func (m *mapping) reject(path []string, hint, format string, args ...any) {
	m.rejections = append(m.rejections,
		reject(append([]string{"tables", m.spec.Name}, path...), hint, "connector %s %s", m.connector, fmt.Sprintf(format, args...)))
}

func (m *mapping) checkRenamed() {
	for _, c := range m.next.Schema.Columns {
		from, at := m.spec.Former().RenamedFrom[c.Name], []string{"columns", c.Name}
		if from == "" || c.IsComputed() {
			continue
		}
		switch {
		case m.next.Add[c.Name] == "key" && m.has.Position(c.Name) < 0:
			m.reject(at, "keep the name, or read the column from the value with fields",
				"looks up column %s in the record's key by its name", from)
		case recordformat.Of(m.next.Format).Cells: // it reads cells, whose names do not change
		case m.next.Fields[c.Name] == "" && m.next.Add[c.Name] == "" && c.Field == "":
			path := from
			if m.now.Fields[from] != "" {
				path = m.now.Fields[from]
			} else if i := m.has.Position(from); i >= 0 && m.has.Columns[i].From != "" {
				path = m.has.Columns[i].From
			}
			m.reject(at, fmt.Sprintf("set fields: {%s: %s} in the connector, or name the field that records have now", c.Name, path),
				"does not say where the renamed column %s comes from", c.Name)
		}
	}
}

func (m *mapping) checkDropped() {
	dropped, at := m.spec.Former().Dropped, []string{"dropped_columns"}
	if len(dropped) > 0 && recordformat.Of(m.next.Format).Delimited && !m.next.CSV.Header && len(m.next.CSV.Names) == 0 {
		m.reject(at, "list the values of a line in csv.names, including the dropped ones",
			"matches values to columns by position, which a dropped column shifts")
	}
	m.next.IgnoreDroppedColumns()
	for _, name := range dropped {
		p := m.has.Position(name)
		if p < 0 || !m.next.Evolve && !m.next.RefuseUnknownFields && m.next.Rescue == "" {
			continue
		}
		if path := m.now.Path(p); path != nil && m.now.Fields[name] != "" && !m.next.Dropped(path) && !m.next.Reads(path) {
			m.reject(at, "add "+m.now.Fields[name]+" to the connector's drop_fields",
				"would treat the field of column %s as unknown", name)
		}
	}
}

// originRejections keeps the columns by which a truncation selects its rows. An owner or verify may
// still read one with any settings version that the catalog has.
func originRejections(spec catalog.TableSpec, t *catalog.Table, view *catalog.Snapshot) (list []configs.Rejection) {
	for _, name := range spec.Former().Dropped {
		for _, k := range view.ConnectorsOf(t.Name) {
			if p := t.Newest().Position(name); p >= 0 && !k.Removed && truncatesBy(k, t, t.Newest().Columns[p].ID) {
				list = append(list, reject([]string{"tables", t.Name, "dropped_columns"}, rebuildHint,
					"connector %s needs column %s to truncate the rows of one source table", k.Name, name))
			}
		}
	}
	return list
}

func truncatesBy(k *catalog.Connector, t *catalog.Table, column schema.ColumnID) bool {
	for _, v := range control.SettingsVersions(k, t).Each {
		o, then := v.Settings.Options, v.Schema.PositionOf(column)
		o.Schema = v.Schema
		truncates := o.Changes && v.Settings.Truncations != ingest.TruncateNever
		if !truncates || then < 0 {
			continue
		}
		if recordformat.Of(o.Format).Debezium && debezium.NamesTable(&o, then) || o.Envelope != nil && envelope.NamesTable(&o, then) {
			return true
		}
	}
	return false
}
