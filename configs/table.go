package configs

// Parsing of a table: its key, hash and range.

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"nyala/configs/internal/yamldoc"
	"nyala/store/schema"
)

// tables is what later sections need to know about the tables section.
type tables struct {
	byName   map[string]*tableSettings
	names    []string
	complete bool // all table names were readable; otherwise unknown names are not reported
}

// tableSettings is a table that is being parsed.
type tableSettings struct {
	*section
	Table
	columns  map[string]*columnSettings
	names    []string // of the columns
	complete bool     // all column names were readable
}

// readTables reads the tables section.
func (r *reader) readTables(top *section, cluster Cluster) ([]Table, tables) {
	items, ok := top.Elements("tables")
	known := tables{byName: map[string]*tableSettings{}, complete: ok || top.Node("tables") == nil}
	var read []Table
	lines := map[string]int{}
	for i, n := range items {
		t, ok := r.readTable(n, i+1, top.At, cluster)
		if !ok {
			known.complete = false
			continue
		}
		read = append(read, t.Table)
		folded := strings.ToLower(t.Name)
		if line, duplicate := lines[folded]; duplicate {
			p := yamldoc.Problemf("name: %q is already the name of a table, on line %d", t.Name, line)
			if known.byName[t.Name] == nil {
				p = yamldoc.Problemf("name: %q differs from the name of the table on line %d only in case", t.Name, line).
					WithHint("SQL names are case-insensitive")
			}
			if line == 0 {
				p.Message = fmt.Sprintf("name: %q differs from the name of one of the cluster's tables only in case", t.Name)
			}
			r.Report(t.Node("name").At, fmt.Sprintf("table number %d", i+1), p)
			continue
		}
		lines[folded] = t.Node("name").At.Line
		known.byName[t.Name] = t
		known.names = append(known.names, t.Name)
	}
	return read, known
}

// readTable reads one table; ok is false when it has no usable name.
func (r *reader) readTable(n *yamldoc.Node, number int, at yamldoc.Position, cluster Cluster) (t *tableSettings, ok bool) {
	label := "table " + yamldoc.Peek(n, "name", fmt.Sprintf("number %d", number))
	t = &tableSettings{section: r.section(n, "tables[]", label, at), columns: map[string]*columnSettings{}}
	name := yamldoc.Required(t.Section, "name", "every table needs one", parseTableName)
	t.Name = name.Value
	t.readRenamedFrom()
	t.readSource()
	t.readColumns()
	t.readDroppedColumns()
	t.checkRenamedColumns()
	t.readPrimaryKey()
	t.readVersionColumn()
	t.readCellVersions()
	t.checkMergeRules()
	t.checkColumnRules()
	t.readQualifierColumns()
	t.readHash()
	t.readRange()
	t.readExpire()
	t.checkRoundedLifetimes()
	t.Replicas = t.replicas(0, true, len(cluster.Nodes))
	t.History = yamldoc.Optional(t.Section, "history", defaultHistory, parseDurationFrom(minHistory)).Value
	t.PageSize = yamldoc.Optional(t.Section, "page_size", "", choice("small", "large")).Value
	return t, name.OK
}

func (t *tableSettings) readColumns() {
	items, ok := t.Elements("columns")
	t.complete = ok
	switch n := t.Node("columns"); {
	case n == nil:
		t.ReportMissing("columns", "list them, such as {name: event_id, type: int64}")
	case ok && len(items) == 0:
		t.Report(n.At, t.Object("columns"), yamldoc.Problem{Message: "got no column, want at least one"})
		t.complete = false
	case len(items) > maxColumns:
		t.Report(n.At, t.Object("columns"), yamldoc.Problemf("got %d columns, want at most %d", len(items), maxColumns))
		t.complete = false
		return
	}
	lines, leaves := map[string]*columnSettings{}, 0
	for i, n := range items {
		c, ok := t.readColumn(n, t.Label, i+1, t.At)
		if !ok {
			t.complete = false
			continue
		}
		folded := strings.ToLower(c.Name)
		if first := lines[folded]; first != nil {
			p := yamldoc.Problemf("column %q is given twice%s", c.Name, yamldoc.FirstOnLine(first.nameAt.Line, c.nameAt))
			if first.Name != c.Name {
				p = yamldoc.Problemf("column %q differs from %q on line %d only in case", c.Name, first.Name, first.nameAt.Line).
					WithHint("SQL names are case-insensitive")
			}
			t.Report(c.nameAt, t.Label, p)
			continue
		}
		lines[folded] = &c
		t.columns[c.Name] = &c
		t.names = append(t.names, c.Name)
		t.Columns, leaves = append(t.Columns, c.Column), leaves+schema.Leaves(c.Schema())
	}
	if leaves > maxColumns {
		t.Report(t.Node("columns").At, t.Object("columns"),
			yamldoc.Problemf("got %d columns and fields, want at most %d", leaves, maxColumns).WithHint("use json for some of them"))
	}
}

// column returns the named column. It reports an unknown column, unless some column's name was
// unreadable, which is then the real error.
func (t *tableSettings) column(name string, at yamldoc.Position, object string) *columnSettings {
	c := t.columns[name]
	if c == nil && t.complete {
		message := fmt.Sprintf("there is no column %s", yamldoc.Quote(name))
		if !strings.HasPrefix(object, t.Label) {
			message = fmt.Sprintf("table %s has no column %s", t.Name, yamldoc.Quote(name))
		}
		t.Report(at, object, yamldoc.Problem{Message: message, Hint: yamldoc.SuggestOrList(name, "the columns", t.names)})
	}
	return c
}

// anyText accepts any name. The caller checks what it refers to.
func anyText(v yamldoc.Value) (string, error) {
	if v.Text == "" {
		return "", yamldoc.Got(v, "a name")
	}
	return v.Text, nil
}

func (t *tableSettings) readPrimaryKey() {
	found, ok := yamldoc.List(t.Section, "primary_key", anyText)
	object := t.Object("primary_key")
	switch n := t.Node("primary_key"); {
	case n == nil:
		t.ReportMissing("primary_key", "list the columns that uniquely identify a row")
	case ok && len(found) == 0:
		t.Report(n.At, object, yamldoc.Problem{Message: "got no column, want the columns that uniquely identify a row"})
	}
	for _, key := range found {
		c := t.column(key.Value, key.At, object)
		switch {
		case c == nil:
		case c.Nullable:
			t.Report(key.At, object, yamldoc.Problemf("column %s is nullable (line %d)", c.Name, c.nullableAt.Line).
				WithHint("a key column cannot be null"))
		case c.Type.Kind != "" && !c.Type.parsed().Keyable():
			t.Report(key.At, object, yamldoc.Problemf("column %s is of type %s, which cannot be a key", c.Name, c.Type).
				WithHint("bool, float32, float64, json and nested types cannot be in a primary key"))
		}
	}
	t.PrimaryKey = yamldoc.Values(found)
}

// inKey reports whether a column is in the primary key and not a qualifier. Any other that exists is an
// error.
func (t *tableSettings) inKey(c *columnSettings, at yamldoc.Position, object, why string) bool {
	if c != nil && slices.Contains(t.QualifierColumns, c.Name) {
		t.Report(at, object, yamldoc.Problemf("column %s is in qualifier_columns, so it cannot partition the table", c.Name).
			WithHint("the delete of an HBase row must find all its cells in one tablet; use columns of the row key"))
		return false
	}
	if c == nil || t.Node("primary_key") == nil || slices.Contains(t.PrimaryKey, c.Name) {
		return c != nil
	}
	hint := ""
	if len(t.PrimaryKey) > 0 {
		hint = "the primary key is [" + strings.Join(t.PrimaryKey, ", ") + "]"
	}
	t.Report(at, object, yamldoc.Problemf("column %s is not in the primary key, and %s", c.Name, why).WithHint(hint))
	return false
}

// readRange reads the range partitioning. Without it, there is one tablet per bucket.
func (t *tableSettings) readRange() {
	n := t.Node("range")
	if n == nil {
		return
	}
	s := t.section.section(n, "tables[].range", t.Object("range"), t.At)
	name := yamldoc.Required(s.Section, "column", "name the column to partition the table by, such as column: event_time", anyText)
	var kind schema.Kind
	if name.OK {
		object := s.Object("column")
		if c := t.column(name.Value, name.At, object); t.inKey(c, name.At, object, "a table can be partitioned only by a key column") {
			kind = c.Type.kind()
		}
		if !slices.Contains([]schema.Kind{0, schema.Timestamp, schema.Date, schema.Int8, schema.Int16, schema.Int32, schema.Int64}, kind) {
			s.Report(name.At, object, yamldoc.Problemf("column %s is of type %s, want a timestamp, a date or an integer",
				name.Value, t.columns[name.Value].Type))
			kind = 0
		}
	}
	every := yamldoc.Required(s.Section, "every", "set the width of a range, such as every: 1d",
		func(v yamldoc.Value) (int64, error) { return parseEvery(v, kind) })
	ahead := yamldoc.Optional(s.Section, "ahead", defaultAhead, parseInteger(0, maxAhead, "a number of ranges"))
	retain, late := s.retention(kind, every.Value)
	t.Range = &Range{
		Column: name.Value, Every: every.Value, Ahead: ahead.Value,
		Past:   s.bound("past", defaultPast, pastRanges, kind, every.Value),
		Future: s.bound("future", 0, max(defaultFuture, pastRanges/int64(max(t.Hash.tablets(), 1))), kind, every.Value),
		Retain: retain, Late: late, Cold: s.readCold(kind, retain),
	}
}

// parseEvery parses the width of a range in its column's unit. kind is 0 if the column's type is
// unknown.
func parseEvery(v yamldoc.Value, kind schema.Kind) (int64, error) {
	//nyala:allow kinds any other range column is an integer
	switch kind {
	case 0:
		return 0, nil
	case schema.Timestamp:
		d, err := parseDurationFrom(minEvery)(v)
		if err == nil && d%time.Microsecond != 0 {
			err = yamldoc.Got(v, "whole microseconds")
		}
		return d.Microseconds(), err
	case schema.Date:
		d, err := parseDuration(v)
		if err == nil && (d < 24*time.Hour || d%(24*time.Hour) != 0) {
			err = yamldoc.Got(v, "whole days").WithHint("the range column is a date")
		}
		if p, isProblem := err.(yamldoc.Problem); isProblem && p.Hint == "" {
			err = yamldoc.Got(v, "whole days such as 1d or 30d").WithHint("the range column is a date")
		}
		return int64(d / (24 * time.Hour)), err
	}
	highest := integerMax(kind)
	n, err := strconv.ParseInt(v.Text, 10, 64)
	isString := v.Quoted && v.From == ""
	if err != nil || n < 1 || n > highest || isString || v.Text != strconv.FormatInt(n, 10) {
		return 0, yamldoc.Got(v, fmt.Sprintf("an integer from 1 to %d", highest)).WithHint("the range column is of type " + kind.String())
	}
	return n, nil
}

// formatEvery is the inverse of parseEvery.
func formatEvery(every int64, kind schema.Kind) string {
	//nyala:allow kinds any other range column is an integer
	switch kind {
	case schema.Timestamp:
		return formatDuration(time.Duration(every) * time.Microsecond)
	case schema.Date:
		return strconv.FormatInt(every, 10) + "d"
	}
	return strconv.FormatInt(every, 10)
}
