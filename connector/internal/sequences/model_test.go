package sequences_test

// The model: what records and writes do to rows, as the manual describes it.

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// leaves are the values of a record or a row, by their paths in records. Only a write has nulls.
type leaves map[string]any

func top(path string) string { return strings.Split(path, ".")[0] }

func within(path, above string) bool { return path == above || strings.HasPrefix(path, above+".") }

// below returns the values at and below a path.
func (l leaves) below(above string) leaves {
	part := leaves{}
	for path, v := range l {
		if within(path, above) {
			part[path] = v
		}
	}
	return part
}

// replace replaces the values at and below a path with those that are not null.
func (l leaves) replace(above string, with leaves) {
	maps.DeleteFunc(l, func(path string, _ any) bool { return within(path, above) })
	for path, v := range with.below(above) {
		if v != nil {
			l[path] = v
		}
	}
}

func (l leaves) nested() object {
	o := object{}
	for path, v := range l {
		in, names := o, strings.Split(path, ".")
		for _, name := range names[:len(names)-1] {
			if in[name] == nil {
				in[name] = object{}
			}
			in = in[name].(object)
		}
		in[names[len(names)-1]] = v
	}
	return o
}

// write is a record, or a row of a direct write.
type write struct {
	op          string // upsert, insert, merge, update, delete, delete cell or truncate
	id, version int
	fields      leaves
}

// entry is all that the table has of one key.
type entry struct {
	exists          bool
	version         int
	values, rescued leaves
	deleted         int // the version of the newest delete

	cells, deletedCells map[string]int // versions, by the path of the column
}

func newEntry() *entry {
	return &entry{values: leaves{}, rescued: leaves{}, cells: map[string]int{}, deletedCells: map[string]int{}}
}

// model is the state of the cluster after some steps.
type model struct {
	definition
	keys    map[int]*entry
	letters []write
}

func (m *model) clone() *model {
	c := &model{m.definition.clone(), map[int]*entry{}, slices.Clone(m.letters)}
	for id, e := range m.keys {
		c.keys[id] = &entry{e.exists, e.version, maps.Clone(e.values), maps.Clone(e.rescued), e.deleted, maps.Clone(e.cells),
			maps.Clone(e.deletedCells)}
	}
	return c
}

// convert returns what a column makes of a record's value.
func (m *model) convert(c *column, v any) (_ any, fits bool) {
	number, isInteger := v.(int)
	switch {
	case v == nil, v == "" && m.on[optEmptyAsNull]:
		return nil, true
	case c.kind == "int32":
		return v, isInteger && number < 1<<31
	case c.kind == "int64":
		return v, isInteger
	case c.kind == "float64":
		return v, v != notANumber && v != padded
	case c.kind == "timestamp" && isInteger:
		return today, true
	case v == localTime:
		return "2000-01-01T10:00:00Z", m.zone
	}
	return v, true
}

// columnOf returns the column that takes a leaf, or nil.
func (m *model) columnOf(path string) *column {
	c := m.at(path)
	if c != nil && c.kind == "struct" && path != c.path && !slices.Contains(c.fields, path[len(c.path)+1:]) {
		return nil
	}
	return c
}

// consume applies a record of the connector, or makes it a dead letter.
func (m *model) consume(record write) {
	if record.id == filteredKey && record.op != "truncate" {
		return
	}
	if m.on[optQualifiers] && record.op == "delete" {
		m.deleteFamily(record)
		return
	}
	w, rescued, bad := record, leaves{}, false
	w.fields = leaves{}
	for path, v := range record.fields {
		switch c := m.columnOf(path); {
		case path == "email", record.op == "delete cell" && (c != nil || m.hides(path)):
			w.fields[path] = v
		case m.hides(path):
		case c == nil:
			rescued[path], bad = v, bad || m.unknown == "dead_letter"
		default:
			value, fits := m.convert(c, v)
			if !fits {
				value, rescued[path], bad = nil, v, bad || !m.on[optRescue] || c.merge != ""
			}
			w.fields[path] = value
		}
	}
	if m.on[optConstants] {
		w.fields["region"], w.fields["part"] = "eu", 0
	}
	if m.format.byCell && w.op != "delete" && len(w.fields) == 0 {
		return // its cell has no column
	}
	if bad || m.overflows(w) {
		m.letters = append(m.letters, record)
	} else if m.apply(w) && m.on[optRescue] {
		m.rescue(m.keys[w.id], rescued)
	}
}

// rescue adds values to those of a row. An object that no column reads is one value.
func (m *model) rescue(e *entry, values leaves) {
	for path := range values {
		if !slices.ContainsFunc(m.columns, func(c column) bool { return top(c.path) == top(path) }) {
			path = top(path)
		}
		e.rescued.replace(path, values)
	}
}

// written returns the paths of the columns that a write sets.
func (m *model) written(w write) []string {
	paths := []string{"email", "region", "part"}
	for _, c := range m.columns {
		paths = append(paths, c.path)
	}
	partial := w.op == "merge" || w.op == "update"
	return slices.DeleteFunc(paths, func(path string) bool { return partial && len(w.fields.below(path)) == 0 })
}

// apply applies a write whose values fit their columns, and reports whether it sets a row.
func (m *model) apply(w write) bool {
	if m.keys[w.id] == nil {
		m.keys[w.id] = newEntry()
	}
	e := m.keys[w.id]
	switch {
	case w.op == "truncate":
		clear(m.keys)
	case w.op == "insert" && e.exists, w.op == "update" && !e.exists, m.overflows(w):
	case m.cells:
		m.applyCells(e, w)
	case m.versions && w.version < max(e.version, e.deleted):
	case w.op == "delete":
		*e = *newEntry()
		e.deleted = w.version
	default:
		m.applyRow(e, w)
		return true
	}
	return false
}

func (m *model) applyRow(e *entry, w write) {
	e.exists, e.version = true, w.version
	if w.op == "upsert" {
		clear(e.rescued)
	}
	for _, path := range m.written(w) {
		e.values.replace(path, m.combined(e, w, path))
		e.rescued.replace(path, nil)
	}
	m.fillDefaults(e)
}

func (m *model) fillDefaults(e *entry) {
	for _, c := range m.columns {
		if e.exists && c.fallback != nil && e.values[c.path] == nil {
			e.values[c.path] = c.fallback
		}
	}
}

func (m *model) applyCells(e *entry, w write) {
	paths := m.written(w)
	switch w.op {
	case "delete":
		paths, e.deleted = nil, max(e.deleted, w.version)
	case "upsert", "insert":
		e.deleted = max(e.deleted, w.version-1)
	case "delete cell":
		paths = slices.Collect(maps.Keys(w.fields))
	}
	for _, path := range paths {
		if w.version < e.cells[path] || w.version <= max(e.deleted, e.deletedCells[path]) {
			continue
		}
		e.cells[path], e.deletedCells[path] = w.version, 0
		e.values.replace(path, w.fields)
		if w.op == "delete cell" {
			e.deletedCells[path] = w.version
		} else if len(e.values.below(path)) == 0 {
			e.cells[path], e.deletedCells[path] = 0, w.version-1
		}
	}
	e.exists, e.version = false, 0
	for path, version := range e.cells {
		if version > max(e.deleted, e.deletedCells[path]) {
			e.exists, e.version = true, max(e.version, version)
		} else {
			e.forget(path)
		}
	}
}

// forget removes a column's value and its version.
func (e *entry) forget(path string) {
	e.values.replace(path, nil)
	delete(e.cells, path)
}

// withRescued returns the values of a row after the rescued ones have moved into the selected columns,
// and the paths of those.
func (m *model) withRescued(e *entry, into func(*column) bool) (values leaves, moved []string) {
	values = maps.Clone(e.values)
	for path, v := range e.rescued {
		if c := m.columnOf(path); c != nil && into(c) && !e.lostStructOf(path) {
			if v, fits := m.convert(c, v); fits {
				values.replace(path, leaves{path: v})
				moved = append(moved, path)
			}
		}
	}
	return values, moved
}

// lostStructOf reports whether a field was rescued by itself, from a struct that was then dropped. It has
// no struct to move into. An object that was rescued entirely has its country.
func (e *entry) lostStructOf(path string) bool {
	return top(path) == "geo" && len(e.values.below("geo")) == 0 && e.rescued["geo.country"] == nil
}

func anyColumn(*column) bool { return true }

func (m *model) moveRescued(into func(*column) bool) {
	for _, e := range m.keys {
		values, moved := m.withRescued(e, func(c *column) bool { return into(c) && c.merge == "" })
		e.values = values
		maps.DeleteFunc(e.rescued, func(path string, _ any) bool { return slices.Contains(moved, path) })
	}
}

// nameOf returns the name that a leaf has in the table.
func (d *definition) nameOf(path string) string {
	c := d.at(path)
	if c == nil {
		return path
	}
	if c.fieldRenamed {
		path = strings.Replace(path, "country", "land", 1)
	}
	return c.name + path[len(c.path):]
}

// rows returns the table in the form of rowText, sorted.
func (m *model) rows() (rows []string) {
	for id, e := range m.keys {
		row := leaves{"id": id, "v": e.version}
		for path, v := range e.values {
			row[m.nameOf(path)] = v
		}
		if email, ok := row["email"].(string); ok {
			mac := hmac.New(sha256.New, []byte(secret))
			mac.Write([]byte(email))
			row["email"] = hex.EncodeToString(mac.Sum(nil))
		}
		for path, v := range e.rescued {
			row["rescued."+path] = v
		}
		if m.ranges == "day" {
			row["day"] = today
		}
		if e.exists {
			rows = append(rows, rowText(row))
		}
	}
	slices.Sort(rows)
	return rows
}

// rowText omits the types of the values, because CSV rescues all of them as text.
func rowText(row leaves) string {
	text := fmt.Sprint(row["id"], ":")
	for _, path := range slices.Sorted(maps.Keys(row)) {
		if v, ok := row[path].(float64); ok {
			text += " " + path + "=" + strconv.FormatFloat(v, 'f', -1, 64)
		} else if path != "id" {
			text += fmt.Sprint(" ", path, "=", row[path])
		}
	}
	return text
}
