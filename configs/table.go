package configs

// Parsing of a table: its key, hash and range.

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"nyala/store/schema"
)

// tables is what later sections need to know about the tables section.
type tables struct {
	byName map[string]*tableSettings
	names  []string
	whole  bool // all table names were readable; otherwise unknown names are not reported
}

// tableSettings is a table that is being parsed.
type tableSettings struct {
	*section
	Table
	columns map[string]*columnSettings
	names   []string // of the columns
	whole   bool     // all column names were readable
}

// readTables reads the tables section.
func (r *reader) readTables(top *section, cluster Cluster) ([]Table, tables) {
	items, ok := top.elements("tables")
	known := tables{byName: map[string]*tableSettings{}, whole: ok || top.node("tables") == nil}
	var read []Table
	lines := map[string]int{}
	for i, n := range items {
		t, ok := r.readTable(n, i+1, top.at, cluster)
		if !ok {
			known.whole = false
			continue
		}
		read = append(read, t.Table)
		folded := strings.ToLower(t.Name)
		if line, duplicate := lines[folded]; duplicate {
			p := problem{fmt.Sprintf("name: %q is already the name of a table, on line %d", t.Name, line), ""}
			if known.byName[t.Name] == nil {
				p = problem{fmt.Sprintf("name: %q differs from the name of the table on line %d only in case", t.Name, line),
					"SQL names are case-insensitive"}
			}
			if line == 0 {
				p.message = fmt.Sprintf("name: %q differs from the name of one of the cluster's tables only in case", t.Name)
			}
			r.fault(t.node("name").at, fmt.Sprintf("table number %d", i+1), p)
			continue
		}
		lines[folded] = t.node("name").at.line
		known.byName[t.Name] = t
		known.names = append(known.names, t.Name)
	}
	return read, known
}

// readTable reads one table; ok is false when it has no usable name.
func (r *reader) readTable(n *node, number int, at place, cluster Cluster) (t *tableSettings, ok bool) {
	label := "table " + peek(n, "name", fmt.Sprintf("number %d", number))
	t = &tableSettings{section: r.section(n, "tables[]", label, at), columns: map[string]*columnSettings{}}
	name := required(t.section, "name", "every table needs one", parseTableName)
	t.Name = name.value
	t.readRenamedFrom()
	t.CreatedFrom = optional(t.section, "created_from", "", parseTopic).value
	t.readColumns()
	t.readDroppedColumns()
	t.checkRenamedColumns()
	t.readPrimaryKey()
	t.readVersionColumn()
	t.readCellVersions()
	t.readHash()
	t.readRange()
	t.Replicas = t.replicas(0, true, len(cluster.Nodes))
	t.History = optional(t.section, "history", defaultHistory, parseDurationFrom(minHistory)).value
	return t, name.ok
}

func (t *tableSettings) readColumns() {
	items, ok := t.elements("columns")
	t.whole = ok
	switch n := t.node("columns"); {
	case n == nil:
		t.missing("columns", "list them, such as {name: event_id, type: int64}")
	case ok && len(items) == 0:
		t.fault(n.at, t.object("columns"), problem{"got no column, want at least one", ""})
		t.whole = false
	case len(items) > maxColumns:
		t.fault(n.at, t.object("columns"), problem{fmt.Sprintf("got %d columns, want at most %d", len(items), maxColumns), ""})
		t.whole = false
		return
	}
	lines, leaves := map[string]*columnSettings{}, 0
	for i, n := range items {
		c, ok := t.readColumn(n, t.label, i+1, t.at)
		if !ok {
			t.whole = false
			continue
		}
		folded := strings.ToLower(c.Name)
		if first := lines[folded]; first != nil {
			p := problem{fmt.Sprintf("column %q is given twice%s", c.Name, firstIn(first.nameAt.line, c.nameAt)), ""}
			if first.Name != c.Name {
				p = problem{fmt.Sprintf("column %q differs from %q on line %d only in case", c.Name, first.Name, first.nameAt.line),
					"SQL names are case-insensitive"}
			}
			t.fault(c.nameAt, t.label, p)
			continue
		}
		lines[folded] = &c
		t.columns[c.Name] = &c
		t.names = append(t.names, c.Name)
		t.Columns, leaves = append(t.Columns, c.Column), leaves+schema.Leaves(c.Schema())
	}
	if leaves > maxColumns {
		t.fault(t.node("columns").at, t.object("columns"),
			problem{fmt.Sprintf("got %d columns and fields, want at most %d", leaves, maxColumns), "use json for some of them"})
	}
}

// column returns the named column. It reports an unknown column, unless some column's name was
// unreadable, which is then the real error.
func (t *tableSettings) column(name string, at place, object string) *columnSettings {
	c := t.columns[name]
	if c == nil && t.whole {
		message := fmt.Sprintf("there is no column %s", quote(name))
		if !strings.HasPrefix(object, t.label) {
			message = fmt.Sprintf("table %s has no column %s", t.Name, quote(name))
		}
		t.fault(at, object, problem{message, suggestOrList(name, "the columns", t.names)})
	}
	return c
}

// anyText accepts any name. The caller checks what it refers to.
func anyText(v value) (string, error) {
	if v.text == "" {
		return "", got(v, "a name")
	}
	return v.text, nil
}

func (t *tableSettings) readPrimaryKey() {
	found, ok := list(t.section, "primary_key", anyText)
	object := t.object("primary_key")
	switch n := t.node("primary_key"); {
	case n == nil:
		t.missing("primary_key", "list the columns that uniquely identify a row")
	case ok && len(found) == 0:
		t.fault(n.at, object, problem{"got no column, want the columns that uniquely identify a row", ""})
	}
	for _, key := range found {
		c := t.column(key.value, key.at, object)
		switch {
		case c == nil:
		case c.Nullable:
			t.fault(key.at, object, problem{fmt.Sprintf("column %s is nullable (line %d)", c.Name, c.nullableAt.line),
				"a key column cannot be null"})
		case c.Type.Kind != "" && !c.Type.parsed().Keyable():
			t.fault(key.at, object, problem{fmt.Sprintf("column %s is of type %s, which cannot be a key", c.Name, c.Type),
				"bool, float32, float64, json and nested types cannot be in a primary key"})
		}
	}
	t.PrimaryKey = values(found)
}

// inKey reports whether a column is in the primary key. An existing column that is not is an error.
func (t *tableSettings) inKey(c *columnSettings, at place, object, why string) bool {
	if c == nil || t.node("primary_key") == nil || slices.Contains(t.PrimaryKey, c.Name) {
		return c != nil
	}
	hint := ""
	if len(t.PrimaryKey) > 0 {
		hint = "the primary key is [" + strings.Join(t.PrimaryKey, ", ") + "]"
	}
	t.fault(at, object, problem{fmt.Sprintf("column %s is not in the primary key, and %s", c.Name, why), hint})
	return false
}

// readRange reads the range partitioning. Without it, there is one tablet per bucket.
func (t *tableSettings) readRange() {
	n := t.node("range")
	if n == nil {
		return
	}
	s := t.section.section(n, "tables[].range", t.object("range"), t.at)
	name := required(s, "column", "name the column to partition the table by, such as column: event_time", anyText)
	var kind schema.Kind
	if name.ok {
		object := s.object("column")
		if c := t.column(name.value, name.at, object); t.inKey(c, name.at, object, "a table can be partitioned only by a key column") {
			kind = c.Type.kind()
		}
		if !slices.Contains([]schema.Kind{0, schema.Timestamp, schema.Date, schema.Int8, schema.Int16, schema.Int32, schema.Int64}, kind) {
			s.fault(name.at, object, problem{fmt.Sprintf("column %s is of type %s, want a timestamp, a date or an integer",
				name.value, t.columns[name.value].Type), ""})
			kind = 0
		}
	}
	every := required(s, "every", "set the width of a range, such as every: 1d",
		func(v value) (int64, error) { return parseEvery(v, kind) })
	ahead := optional(s, "ahead", defaultAhead, parseInteger(0, maxAhead, "a number of ranges"))
	retain, late := s.retention(kind, every.value)
	t.Range = &Range{
		Column: name.value, Every: every.value, Ahead: ahead.value,
		Past:   s.bound("past", defaultPast, pastRanges, kind, every.value),
		Future: s.bound("future", 0, max(defaultFuture, pastRanges/int64(max(t.Hash.tablets(), 1))), kind, every.value),
		Retain: retain, Late: late,
	}
}

// parseEvery parses the width of a range in its column's unit. kind is 0 if the column's type is
// unknown.
func parseEvery(v value, kind schema.Kind) (int64, error) {
	switch kind {
	case 0:
		return 0, nil
	case schema.Timestamp:
		d, err := parseDurationFrom(minEvery)(v)
		if err == nil && d%time.Microsecond != 0 {
			err = got(v, "whole microseconds")
		}
		return d.Microseconds(), err
	case schema.Date:
		d, err := parseDuration(v)
		if err == nil && (d < 24*time.Hour || d%(24*time.Hour) != 0) {
			err = problem{got(v, "whole days").message, "the range column is a date"}
		}
		if p, isProblem := err.(problem); isProblem && p.hint == "" {
			err = problem{got(v, "whole days such as 1d or 30d").message, "the range column is a date"}
		}
		return int64(d / (24 * time.Hour)), err
	}
	most := integerMax(kind)
	n, err := strconv.ParseInt(v.text, 10, 64)
	if err != nil || n < 1 || n > most || v.quoted && v.from == "" || v.text != strconv.FormatInt(n, 10) {
		return 0, problem{got(v, fmt.Sprintf("an integer from 1 to %d", most)).message, "the range column is of type " + kind.String()}
	}
	return n, nil
}

// formatEvery is the inverse of parseEvery.
func formatEvery(every int64, kind schema.Kind) string {
	switch kind {
	case schema.Timestamp:
		return formatDuration(time.Duration(every) * time.Microsecond)
	case schema.Date:
		return strconv.FormatInt(every, 10) + "d"
	}
	return strconv.FormatInt(every, 10)
}
