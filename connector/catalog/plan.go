package catalog

// Plans the commands that reconcile the catalog with a configuration, and that replace lost
// replicas.

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/dustin/go-humanize/english"

	"nyala/store/schema"
)

// systemPrefix is the prefix of the system tables' names. User tables may not use it.
const systemPrefix = "nyala."

// SystemTables are the tables that every cluster has.
func SystemTables(replicas int) []TableSpec {
	return []TableSpec{
		{Name: schema.DeadLettersTable, Schema: schema.DeadLetters(), Replicas: replicas},
		{Name: schema.GapsTable, Schema: schema.Gaps(), Replicas: replicas},
		{Name: schema.ReplaysTable, Schema: schema.Replays(), Replicas: replicas},
	}
}

// ConnectorSpec is a connector as defined in the configuration.
type ConnectorSpec struct {
	Name     string
	Table    string
	Settings string // all settings that affect how records are decoded, in canonical form
}

// Wanted is what the configuration file declares.
type Wanted struct {
	Tables        []TableSpec
	Connectors    []ConnectorSpec
	Archives      map[string][]string // by table: the locations of its exports with keep_dropped
	LettersExpire bool                // dead_letters.retain is set
	BackupsExpire bool                // backups are scheduled
}

// Plan lists the commands that reconcile the state with w at a time. They create missing tables and
// connectors and upcoming ranges, and drop expired ranges. Tables and connectors that are not in w
// are left alone. Changed connector settings become a ChangeSettings, and changed columns a
// ChangeTable that includes the connectors' settings; the caller proposes these once all nodes run
// them. Any other difference from a definition is reported as an error, and the commands should
// still be proposed, in order. A plan for a new table only creates it, so the leader of the system
// group plans again when the view changes, and periodically.
func Plan(w Wanted, s *Snapshot, now Micros) ([]Command, []error) { return PlanAt(w, s, TimesAt(now)) }

// PlanAt is Plan for a cluster whose clocks may differ.
func PlanAt(w Wanted, s *Snapshot, at Times) ([]Command, []error) {
	var commands []Command
	var errs []error
	differ := map[string]bool{} // by table: settings may refer to columns that it does not have yet
	for _, spec := range w.Tables {
		t, exists := s.Table(spec.Name)
		if exists && spec.RangesMax == 0 && spec.Schema != nil && spec.Schema.Range != nil {
			spec.RangesMax = t.RangesMax
		}
		spec = spec.WithDefaults()
		if err := spec.Validate(); err != nil {
			errs = append(errs, err)
			continue
		}
		if _, renames := s.ToRename(spec); renames {
			errs = append(errs, fmt.Errorf("catalog: table %s is renamed only by nyala apply", spec.RenamedFrom))
			continue
		}
		if !exists { // its ranges and connectors follow in the next plan, as there may be too few nodes yet
			commands = append(commands, CreateTable{spec})
			continue
		}
		differ[spec.Name] = t.Change != nil
		switch next, err := Grown(spec, t); {
		case err != nil:
			differ[spec.Name] = true
			errs = append(errs, err)
		case next != nil:
			differ[spec.Name] = true
			if c, ok := planColumns(w, s, t, next); ok {
				commands = append(commands, c)
			}
		}
		if !t.HasHistory(spec.History) {
			commands = append(commands, SetHistory{t.Name, spec.History})
		}
		if spec.PageSize != t.PageSize {
			commands = append(commands, SetPageSize{t.ID, spec.PageSize})
		}
		if err := t.CheckCold(spec.Cold); err != nil {
			errs = append(errs, fmt.Errorf("catalog: %w", err))
		} else if spec.Cold != t.Cold {
			commands = append(commands, SetCold{t.ID, spec.Cold})
		}
		if spec.Replicas != t.Replicas {
			commands = append(commands, SetReplicas{t.Name, spec.Replicas})
		}
		if t.Schema.Range != nil && spec.Schema.Range != nil && spec.Schema.Buckets != t.Buckets() && !differ[spec.Name] {
			commands = append(commands, SetBuckets{t.ID, spec.Schema.Buckets})
		}
		if e := t.ExpiryOf(spec); e != t.Expire {
			commands = append(commands, SetExpiry{t.ID, e})
		}
		if spec.Retain != t.Retain {
			commands = append(commands, SetRetain{t.Name, spec.Retain})
		}
		ranges, err := planRanges(t, at.Now)
		if counted := t.RetentionTime(at); counted != at.Now { // either may be the correct time
			more, _ := planRanges(t, counted)
			ranges = append(ranges, more...)
		}
		commands = append(append(commands, s.planDrops(t.keepingFor(spec.Retain), at, w.Archives[t.Name]...)...), ranges...)
		if err != nil {
			errs = append(errs, err)
		}
	}
	for _, t := range s.Tables { // also those outside the definition, such as the old table of a rebuild
		commands = append(commands, s.planCleaning(t, at)...)
		if s.isRecalled(t) {
			commands = append(commands, FinishRecall{t.ID})
		}
	}
	for _, spec := range w.Connectors {
		c, exists := s.Connector(spec.Name)
		_, hasTable := s.Table(spec.Table)
		planned := slices.ContainsFunc(w.Tables, func(t TableSpec) bool { return t.Name == spec.Table })
		switch {
		case !exists && !hasTable:
			if !planned {
				errs = append(errs, fmt.Errorf("catalog: connector %s: there is no table %s", spec.Name, spec.Table))
			}
		case !exists:
			if !differ[spec.Table] {
				commands = append(commands, SetConnector{Name: spec.Name, Table: spec.Table, Settings: spec.Settings, Desired: Running})
			}
		case c.Table != spec.Table:
			errs = append(errs, fmt.Errorf("catalog: connector %s writes table %s, but the configuration says %s",
				c.Name, c.Table, spec.Table))
		case c.Coming == nil && c.InForce().Settings != spec.Settings && !differ[spec.Table]:
			commands = append(commands, ChangeSettings{Connector: c.Name, Version: c.InForce().Version + 1, Settings: spec.Settings})
		}
	}
	return commands, errs
}

// planColumns changes a table and all its connectors in one step. It returns false while any of
// them has a pending change.
func planColumns(w Wanted, s *Snapshot, t *Table, next *schema.Schema) (ChangeTable, bool) {
	c := ChangeTable{Table: t.Name, Schema: next}
	if t.Change != nil {
		return c, false
	}
	for _, k := range s.ConnectorsOf(t.Name) {
		if k.Coming != nil {
			return c, false
		}
		settings := k.InForce().Settings
		if i := slices.IndexFunc(w.Connectors, func(o ConnectorSpec) bool { return o.Name == k.Name && o.Table == t.Name }); i >= 0 {
			settings = w.Connectors[i].Settings
		}
		c.Connectors = append(c.Connectors, ChangeSettings{k.Name, k.InForce().Version + 1, settings})
	}
	return c, true
}

// planRanges creates upcoming ranges of tables that are partitioned by time. Other tables get their
// ranges on demand.
func planRanges(t *Table, now Micros) ([]Command, error) {
	value, timed := t.timeOf(now)
	if !timed {
		return nil, nil
	}
	r := t.Schema.Range
	if t.Ahead == 0 {
		return nil, nil
	}
	var commands []Command
	var errs []error
	for i := range t.Ahead + 1 { // including the current range
		low := r.RangeOf(value)
		_, exists := t.Partition(value)
		_, rejected := slices.BinarySearch(t.Refused, low)
		switch {
		case rejected:
			errs = append(errs,
				fmt.Errorf("catalog: table %s: the range from %d, %d ahead of now, was rejected when the table had too many",
					t.Name, low, i))
		case !exists && low >= t.Floor: // the clock may move backwards
			commands = append(commands, EnsureRange{Table: t.Name, Value: value, Scheduled: true})
		}
		if value > math.MaxInt64-2*r.Every {
			break
		}
		value += r.Every
	}
	return commands, errors.Join(errs...)
}

// changedAtOnce is how many tablets are woken at a time to change their replicas.
const changedAtOnce = 16

// Replacements lists the commands for nodes that returned with an empty data directory: one
// replacement for each replica of an earlier incarnation. A replacement needs a running group with
// a quorum, so sleeping tablets are woken, a few at a time. Tablets of dropped ranges are skipped,
// because they are deleted once their history has passed.
func Replacements(s *Snapshot) []Command {
	var commands []Command
	changing := 0 // awake tablets whose replicas are changing
	for _, t := range s.Tablets {
		_, due := s.replicaToReplace(t)
		if t.ID != SystemTablet && t.Asleep == nil && (due || t.replicasChange()) {
			changing++
		}
	}
	for _, t := range s.Tablets {
		if slices.ContainsFunc(t.Replicas, func(r Replica) bool { return !r.Leaving && !r.Voter && s.isCurrent(r.Member) }) {
			continue // one at a time
		}
		r, ok := s.replicaToReplace(t)
		switch {
		case ok && s.IsDropped(t):
		case ok && t.Asleep != nil && changing < changedAtOnce:
			changing++
			commands = append(commands, Wake{Tablet: t.ID, Wakes: t.Wakes})
		case ok && t.Asleep == nil:
			n, _ := s.Node(r.Node)
			commands = append(commands, ReplaceReplica{Tablet: t.ID, Old: r.Member, New: n.Member()})
		}
	}
	return commands
}

// replicaToReplace finds a replica whose node returned as a new incarnation that has no replica of
// t yet. It prefers one that was still joining, because that blocks any other change of the tablet.
func (s *Snapshot) replicaToReplace(t *Tablet) (found Replica, ok bool) {
	for _, r := range t.Replicas {
		n, known := s.Node(r.Node)
		if !known || r.Leaving || n.Incarnation == r.Incarnation || (ok && r.Voter) {
			continue
		}
		if _, joined := t.Replica(n.Member()); !joined {
			found, ok = r, true
		}
	}
	return found, ok
}

// isCurrent reports whether the member is the node's current incarnation.
func (s *Snapshot) isCurrent(m Member) bool {
	n, ok := s.Node(m.Node)
	return ok && n.Incarnation == m.Incarnation
}

// Difference is one way in which a definition differs from its table, and the table cannot follow.
type Difference struct {
	Path string // the table's key in a configuration file, such as hash.buckets or columns.url
	Text string
}

func texts(d []Difference) (list []string) {
	for _, one := range d {
		list = append(list, one.Text)
	}
	return list
}

// differences describes how two definitions differ. It ignores what can be changed: appended
// columns, history, retention, and the replica count.
func differences(got, want TableSpec) []Difference {
	var d []Difference
	note := func(path string, same bool, format string, args ...any) {
		if !same {
			d = append(d, Difference{path, fmt.Sprintf(format, args...)})
		}
	}
	note("range.ahead", got.Ahead == want.Ahead, "ahead %d (it has %d)", got.Ahead, want.Ahead)
	note("range", got.RangesMax == want.RangesMax, "limit of ranges %d (it has %d)", got.RangesMax, want.RangesMax)
	g, w := got.Schema, want.Schema
	note("hash.buckets", g.Buckets == w.Buckets, "buckets %d (it has %d)", g.Buckets, w.Buckets)
	note("primary_key", slices.Equal(names(g, g.Key), names(w, w.Key)), "primary key %v (it has %v)", names(g, g.Key), names(w, w.Key))
	note("hash.columns", slices.Equal(names(g, g.Hash), names(w, w.Hash)), "hash columns %v (it has %v)",
		names(g, g.Hash), names(w, w.Hash))
	note("version_column", g.VersionColumnName() == w.VersionColumnName(), "version column %s (it has %s)",
		cmp.Or(g.VersionColumnName(), "none"), cmp.Or(w.VersionColumnName(), "none"))
	note("cell_versions", g.CellVersionsColumnName() == w.CellVersionsColumnName(), "cell versions in %s (it has %s)",
		cmp.Or(g.CellVersionsColumnName(), "no column"), cmp.Or(w.CellVersionsColumnName(), "none"))
	note("qualifier_columns", g.Qualifiers == w.Qualifiers, "qualifier columns %v (it has %v)",
		names(g, g.QualifierColumns()), names(w, w.QualifierColumns()))
	note("hash", rulesText(g) == rulesText(w), "further hash rules %s (it has %s)", rulesText(g), rulesText(w))
	note("range", rangeText(g) == rangeText(w), "range %s (it has %s)", rangeText(g), rangeText(w))
	for i, c := range g.Columns {
		p := w.Position(c.Name)
		if p < 0 && i >= len(w.Columns) {
			continue
		}
		if p < 0 {
			note("columns."+c.Name, false, "new column %s, which is not after all existing ones", c.Name)
			continue
		}
		path, defined, stored := "columns."+c.Name, columnText(c), columnText(w.Columns[p])
		note(path, p == i, "position %d of column %s (it has %d)", i+1, c.Name, p+1)
		note(path, defined == stored, "column %s (it has %s)", defined, stored)
	}
	for _, c := range w.Columns {
		note("columns", g.Position(c.Name) >= 0, "column %s is missing", c.Name)
	}
	return d
}

// appended returns the new columns of got that come after the positions of want's columns.
func appended(got, want TableSpec) []schema.Column {
	fresh := got.Schema.Columns[min(len(want.Schema.Columns), len(got.Schema.Columns)):]
	return slices.DeleteFunc(slices.Clone(fresh), func(c schema.Column) bool { return want.Schema.Position(c.Name) >= 0 })
}

func names(s *schema.Schema, positions []int) []string {
	list := make([]string, len(positions))
	for i, p := range positions {
		list[i] = s.Columns[p].Name
	}
	return list
}

func rangeText(s *schema.Schema) string {
	if s.Range == nil {
		return "none"
	}
	return fmt.Sprintf("%s every %s", s.Columns[s.Range.Column].Name, intervalText(s, s.Range.Every))
}

// intervalText formats a distance between values of the range column.
func intervalText(s *schema.Schema, n int64) string {
	if s.Range != nil && s.Columns[s.Range.Column].Type.Kind == schema.Timestamp {
		if n%microsPerDay == 0 {
			return english.Plural(int(n/microsPerDay), "day", "")
		}
		return fmt.Sprintf("%g seconds", float64(n)/1e6)
	}
	if s.Range != nil && s.Columns[s.Range.Column].Type.Kind == schema.Date {
		return english.Plural(int(n), "day", "")
	}
	return fmt.Sprint(n)
}

// columnText omits the id, which a definition does not choose.
func columnText(c schema.Column) string { return textWithType(c, c.FullTypeText()) }

// ownText is columnText without the children of a nested column.
func ownText(c schema.Column) string { return textWithType(c, c.Type.String()) }

func textWithType(c schema.Column, typeText string) string {
	text := c.Name + " " + typeText
	if c.Nullable {
		text += " nullable"
	}
	if c.Merge != "" {
		text += " merge " + string(c.Merge)
	}
	if c.By != "" {
		text += " by " + c.By
	}
	if c.Round.IsSet() {
		text += " round " + c.Round.String()
	}
	if c.From != "" {
		text += " from " + c.From
	}
	if c.IsWriteTime {
		text += " set write_time"
	}
	if c.Bloom {
		text += " bloom"
	}
	if c.Cell != "" {
		text += " cell " + c.Cell
	}
	if c.Default != nil {
		text += " default " + string(schema.AppendText(nil, c.Type, *c.Default))
	}
	return text
}
