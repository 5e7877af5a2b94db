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
func Plan(w Wanted, s *Snapshot, at Times) ([]Command, []error) {
	p := planner{wanted: w, view: s, at: at, columnsDiffer: map[string]bool{}}
	for _, spec := range w.Tables {
		p.followTable(spec)
	}

	// Tables outside the definition need this upkeep too, such as the old table of a rebuild.
	for _, table := range s.Tables {
		p.add(s.planCleaning(table, at)...)
		if s.isRecalled(table) {
			p.add(FinishRecall{table.ID})
		}
	}

	// The connectors come after the tables, because they depend on columnsDiffer.
	for _, spec := range w.Connectors {
		p.followConnector(spec)
	}
	return p.commands, p.errs
}

// planner collects the result of Plan.
type planner struct {
	wanted   Wanted
	view     *Snapshot
	at       Times
	commands []Command
	errs     []error
	// columnsDiffer is set, by name, for each table whose active schema does not match its
	// definition. Its connectors have to wait, because their settings may refer to columns that it
	// does not have yet. followColumns writes it.
	columnsDiffer map[string]bool
}

func (p *planner) add(commands ...Command) { p.commands = append(p.commands, commands...) }
func (p *planner) report(err error)        { p.errs = append(p.errs, err) }

// followTable plans the commands for one table of the definition.
func (p *planner) followTable(spec TableSpec) {
	// An existing table keeps its limit of ranges unless the definition states one. The default
	// depends on settings that can change, and would then count as a difference.
	table, exists := p.view.Table(spec.Name)
	if exists && spec.RangesMax == 0 && spec.Schema != nil && spec.Schema.Range != nil {
		spec.RangesMax = table.RangesMax
	}
	spec = spec.WithDefaults()
	if err := spec.Validate(); err != nil {
		p.report(err)
		return
	}

	// A table that awaits its rename does not exist under the new name, and must not be created.
	if _, renames := p.view.ToRename(spec); renames {
		p.report(fmt.Errorf("catalog: table %s is renamed only by nyala apply", spec.RenamedFrom))
		return
	}

	// The ranges and connectors of a new table follow in the next plan, because there may be too
	// few nodes to create it yet.
	if !exists {
		p.add(CreateTable{spec})
		return
	}

	// The settings depend on columnsDiffer. They precede the ranges, so that new ranges start with
	// the new number of replicas and buckets.
	p.followColumns(table, spec)
	p.followSettings(table, spec)
	p.followRanges(table, spec)
}

// followColumns plans the change of a table's columns, or reports why the table cannot follow.
func (p *planner) followColumns(table *Table, spec TableSpec) {
	next, err := Grown(spec, table)
	p.columnsDiffer[spec.Name] = table.Change != nil || next != nil || err != nil
	switch {
	case err != nil:
		p.report(err)
	case next != nil:
		if command, ok := planColumns(p.wanted, p.view, table, next); ok {
			p.add(command)
		}
	}
}

// followSettings plans a command for each setting of a table that differs from its definition.
func (p *planner) followSettings(table *Table, spec TableSpec) {
	if !table.HasHistory(spec.History) {
		p.add(SetHistory{table.Name, spec.History})
	}
	if spec.PageSize != table.PageSize {
		p.add(SetPageSize{table.ID, spec.PageSize})
	}
	if err := table.CheckCold(spec.Cold); err != nil {
		p.report(fmt.Errorf("catalog: %w", err))
	} else if spec.Cold != table.Cold {
		p.add(SetCold{table.ID, spec.Cold})
	}
	if spec.Replicas != table.Replicas {
		p.add(SetReplicas{table.Name, spec.Replicas})
	}
	hasRanges := table.Schema.Range != nil && spec.Schema.Range != nil
	if hasRanges && spec.Schema.Buckets != table.Buckets() && !p.columnsDiffer[spec.Name] {
		p.add(SetBuckets{table.ID, spec.Schema.Buckets})
	}
	if expiry := table.ExpiryOf(spec); expiry != table.Expire {
		p.add(SetExpiry{table.ID, expiry})
	}
	if spec.Retain != table.Retain {
		p.add(SetRetain{table.Name, spec.Retain})
	}
}

// followRanges plans to drop a table's expired ranges, and to create its upcoming ones.
func (p *planner) followRanges(table *Table, spec TableSpec) {
	// If the definition has a longer retention, the table does not have it yet. The drops must
	// already respect it.
	p.add(p.view.planDrops(table.keepingFor(spec.Retain), p.at, p.wanted.Archives[table.Name]...)...)

	upcoming, err := planRanges(table, p.at.Now)
	p.add(upcoming...)
	if err != nil {
		p.report(err)
	}

	// If the wall clock is far ahead of the retention clock, either may be right, so the ranges for
	// both times are created.
	if retentionTime := table.RetentionTime(p.at); retentionTime != p.at.Now {
		upcoming, _ = planRanges(table, retentionTime)
		p.add(upcoming...)
	}
}

// followConnector plans to create a connector of the definition, or to change its settings.
func (p *planner) followConnector(spec ConnectorSpec) {
	connector, exists := p.view.Connector(spec.Name)
	_, hasTable := p.view.Table(spec.Table)
	switch {
	case !exists && !hasTable:
		// If the definition has the table, a later plan creates the connector.
		if !slices.ContainsFunc(p.wanted.Tables, func(t TableSpec) bool { return t.Name == spec.Table }) {
			p.report(fmt.Errorf("catalog: connector %s: there is no table %s", spec.Name, spec.Table))
		}
	case !exists:
		if !p.columnsDiffer[spec.Table] {
			p.add(SetConnector{Name: spec.Name, Table: spec.Table, Settings: spec.Settings, Desired: Running})
		}
	case connector.Table != spec.Table:
		p.report(fmt.Errorf("catalog: connector %s writes table %s, but the configuration says %s",
			connector.Name, connector.Table, spec.Table))
	case connector.Coming == nil && connector.InForce().Settings != spec.Settings && !p.columnsDiffer[spec.Table]:
		p.add(ChangeSettings{Connector: connector.Name, Version: connector.InForce().Version + 1, Settings: spec.Settings})
	}
}

// planColumns changes a table and all its connectors in one step. It returns false while any of
// them has a pending change.
func planColumns(w Wanted, s *Snapshot, table *Table, next *schema.Schema) (ChangeTable, bool) {
	command := ChangeTable{Table: table.Name, Schema: next}
	if table.Change != nil {
		return command, false
	}
	for _, connector := range s.ConnectorsOf(table.Name) {
		if connector.Coming != nil {
			return command, false
		}

		// A connector that the definition lacks needs a new version too, and keeps its settings.
		settings := connector.InForce().Settings
		isSame := func(spec ConnectorSpec) bool { return spec.Name == connector.Name && spec.Table == table.Name }
		if i := slices.IndexFunc(w.Connectors, isSame); i >= 0 {
			settings = w.Connectors[i].Settings
		}
		command.Connectors = append(command.Connectors, ChangeSettings{connector.Name, connector.InForce().Version + 1, settings})
	}
	return command, true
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
// a quorum, so sleeping tablets are woken, a few at a time. Those that can move asleep are left to
// Heal. Tablets of dropped ranges are skipped, because they are deleted once their history has passed.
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
		if s.hasCurrentJoiner(t) {
			continue // one at a time
		}
		r, ok := s.replicaToReplace(t)
		switch {
		case ok && (s.IsDropped(t) || s.mayMoveAsleep(t)):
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

// hasCurrentJoiner reports whether a replica of t is joining on a node that still has its data.
func (s *Snapshot) hasCurrentJoiner(t *Tablet) bool {
	return slices.ContainsFunc(t.Replicas, func(r Replica) bool { return r.isJoining() && s.isCurrent(r.Member) })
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

// differences describes how a table's definition differs from the one that the catalog has stored.
// It ignores what can be changed: appended columns, history, retention, and the replica count.
func differences(defined, stored TableSpec) []Difference {
	var list []Difference
	note := func(path string, same bool, format string, args ...any) {
		if !same {
			list = append(list, Difference{Path: path, Text: fmt.Sprintf(format, args...)})
		}
	}
	note("range.ahead", defined.Ahead == stored.Ahead, "ahead %d (it has %d)", defined.Ahead, stored.Ahead)
	note("range", defined.RangesMax == stored.RangesMax, "limit of ranges %d (it has %d)", defined.RangesMax, stored.RangesMax)

	// The keys are compared by the names of their columns, because their positions may differ.
	wants, has := defined.Schema, stored.Schema
	note("hash.buckets", wants.Buckets == has.Buckets, "buckets %d (it has %d)", wants.Buckets, has.Buckets)
	note("primary_key", slices.Equal(names(wants, wants.Key), names(has, has.Key)), "primary key %v (it has %v)",
		names(wants, wants.Key), names(has, has.Key))
	note("hash.columns", slices.Equal(names(wants, wants.Hash), names(has, has.Hash)), "hash columns %v (it has %v)",
		names(wants, wants.Hash), names(has, has.Hash))
	note("version_column", wants.VersionColumnName() == has.VersionColumnName(), "version column %s (it has %s)",
		cmp.Or(wants.VersionColumnName(), "none"), cmp.Or(has.VersionColumnName(), "none"))
	note("cell_versions", wants.CellVersionsColumnName() == has.CellVersionsColumnName(), "cell versions in %s (it has %s)",
		cmp.Or(wants.CellVersionsColumnName(), "no column"), cmp.Or(has.CellVersionsColumnName(), "none"))
	note("qualifier_columns", wants.Qualifiers == has.Qualifiers, "qualifier columns %v (it has %v)",
		names(wants, wants.QualifierColumns()), names(has, has.QualifierColumns()))
	note("hash", rulesText(wants) == rulesText(has), "further hash rules %s (it has %s)", rulesText(wants), rulesText(has))
	note("range", rangeText(wants) == rangeText(has), "range %s (it has %s)", rangeText(wants), rangeText(has))

	// A new column is accepted only after all existing ones, and these must keep their positions.
	for i, column := range wants.Columns {
		path := "columns." + column.Name
		position := has.Position(column.Name)
		if position < 0 {
			isAppended := i >= len(has.Columns)
			note(path, isAppended, "new column %s, which is not after all existing ones", column.Name)
			continue
		}
		definedText, storedText := columnText(column), columnText(has.Columns[position])
		note(path, position == i, "position %d of column %s (it has %d)", i+1, column.Name, position+1)
		note(path, definedText == storedText, "column %s (it has %s)", definedText, storedText)
	}

	for _, column := range has.Columns {
		note("columns", wants.Position(column.Name) >= 0, "column %s is missing", column.Name)
	}
	return list
}

// appended returns the new columns of a definition that come after the positions of the stored
// ones.
func appended(defined, stored TableSpec) []schema.Column {
	fresh := defined.Schema.Columns[min(len(stored.Schema.Columns), len(defined.Schema.Columns)):]
	return slices.DeleteFunc(slices.Clone(fresh), func(c schema.Column) bool { return stored.Schema.Position(c.Name) >= 0 })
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

// textWithType describes a column, for example as "url string nullable bloom". Columns are also
// compared by this text, so a property that it omits does not count as a difference.
func textWithType(column schema.Column, typeText string) string {
	text := column.Name + " " + typeText
	if column.Nullable {
		text += " nullable"
	}
	if column.Merge != "" {
		text += " merge " + string(column.Merge)
	}
	if column.By != "" {
		text += " by " + column.By
	}
	if column.Round.IsSet() {
		text += " round " + column.Round.String()
	}
	if column.From != "" {
		text += " from " + column.From
	}
	if column.IsWriteTime {
		text += " set write_time"
	}
	if column.Bloom {
		text += " bloom"
	}
	if column.Cell != "" {
		text += " cell " + column.Cell
	}
	if column.Default != nil {
		text += " default " + string(schema.AppendText(nil, column.Type, *column.Default))
	}
	return text
}
