package catalog

// The next version of a table's columns, and the commands that activate it.

import (
	"fmt"
	"slices"
	"strings"

	"nyala/store/schema"
)

// TableChange is a pending version of a table's schema. Every tablet is being given its columns,
// and fenced against rows of older settings versions. Once all tablets have the columns, reads show
// them and records are decoded with them.
type TableChange struct {
	Schema *schema.Schema `json:"schema"`
	Since  Micros         `json:"since"`
}

// Newest returns the pending schema, or the active one if none is pending. New tablets start with
// it, because the leader adds the columns only to tablets that existed when the change began.
func (t *Table) Newest() *schema.Schema {
	if t.Change != nil {
		return t.Change.Schema
	}
	return t.Schema
}

// SchemaAt returns the schema as of a version. The newest is not copied, so that all tablets of a
// table share it.
func (t *Table) SchemaAt(version uint32) *schema.Schema {
	s := t.Newest()
	if version < s.Version {
		return s.At(version)
	}
	return s
}

// ConnectorsOf returns the connectors that write a table, sorted by name.
func (s *Snapshot) ConnectorsOf(table string) (list []*Connector) {
	for _, c := range s.Connectors {
		if c.Table == table {
			list = append(list, c)
		}
	}
	return list
}

// aligned returns a definition and its table without the differences that do not count.
func aligned(spec TableSpec, t *Table) (_, is TableSpec) {
	t = t.Altered(spec)
	is = t.TableSpec
	is.Schema, spec.Schema = t.Newest(), t.Completed(spec.Schema)
	// Values that have no effect may be corrected, as `config check` recommends.
	if _, timed := is.timeOf(0); is.Schema.Range != nil && !timed {
		spec.Ahead = is.Ahead
	}
	return spec, is
}

// Differences lists what keeps a table from following its definition.
func Differences(spec TableSpec, t *Table) []Difference {
	spec.RangesMax = t.RangesMax
	return differences(aligned(spec, t))
}

// Grown returns the next version of the table's newest schema, with the columns that its definition
// appends, changes or drops, or nil if there are none. The error describes any other difference.
func Grown(spec TableSpec, t *Table) (*schema.Schema, error) {
	spec, is := aligned(spec, t)
	if d := texts(differences(spec, is)); len(d) > 0 {
		return nil, fmt.Errorf("catalog: table %s differs from its definition in the configuration: %s", t.Name, strings.Join(d, ", "))
	}
	fresh := appended(spec, is)
	if len(fresh) == 0 && is.Schema == t.Newest() {
		return nil, nil
	}
	next := *is.Schema
	next.Version, next.Columns = t.Newest().Version+1, slices.Clone(next.Columns)
	fresh, _ = schema.Numbered(fresh, next.LastID())
	for _, c := range fresh {
		c.Since = next.Version
		next.Columns = append(next.Columns, c)
	}
	if strings.HasPrefix(t.Name, systemPrefix) {
		return nil, fmt.Errorf("catalog: table %s is a system table, and differs from its definition", t.Name)
	}
	if err := next.Follows(t.Newest()); err != nil {
		return nil, fmt.Errorf("catalog: table %s differs from its definition in the configuration, and cannot be changed to it: %w",
			t.Name, err)
	}
	return &next, nil
}

func (cmd ChangeTable) apply(c *change) Result {
	t, ok := c.view().Table(cmd.Table)
	switch {
	case !ok:
		return reject(TableNotFound, "there is no table %s", cmd.Table)
	case cmd.Schema == nil || strings.HasPrefix(t.Name, systemPrefix):
		return reject(Malformed, "table %s: it is a system table, or the new schema is missing", t.Name)
	case t.Change != nil && t.Change.Schema.Equal(cmd.Schema) && cmd.begun(c.view().ConnectorsOf(t.Name)):
		return c.unchanged()
	case t.Change != nil:
		return reject(Conflict, "table %s: its columns are being changed to schema version %d", t.Name, t.Change.Schema.Version)
	case cmd.Schema.Version != t.Schema.Version+1:
		return reject(Stale, "table %s: got schema version %d, want %d", t.Name, cmd.Schema.Version, t.Schema.Version+1)
	}
	if s := cmd.Schema; !c.view().Supports(featureAlteredColumns) && (s.HasDecimal128() || s.AlteredSince(0) || s.VersionColumn() >= 0) {
		return needsFeature("the schema of table "+t.Name, featureAlteredColumns)
	}
	if !c.view().Supports(FeatureMergeRules) && cmd.Schema.Combines() {
		return needsFeature("a column with merge", FeatureMergeRules)
	}
	if !c.view().Supports(FeatureColumnRules) && cmd.Schema.HasColumnRules() {
		return needsFeature(ruledColumns, FeatureColumnRules)
	}
	if !c.view().Supports(featureRichColumns) && hasRichColumns(cmd.Schema) {
		return needsFeature(richColumns, featureRichColumns)
	}
	spec := t.TableSpec
	spec.Schema = cmd.Schema
	if spec.ExpiryColumn() == nil { // it ends with its column
		spec.Expire = Expiry{}
	}
	if err := spec.Validate(); err != nil {
		return reject(Malformed, "%v", err)
	}
	if err := cmd.Schema.Follows(t.Schema); err != nil {
		return reject(Malformed, "table %s: %v", t.Name, err)
	}
	writers := c.view().ConnectorsOf(t.Name)
	if len(writers) != len(cmd.Connectors) {
		return reject(Stale, "table %s: got %d connectors, want the %d that write it", t.Name, len(cmd.Connectors), len(writers))
	}
	for i, k := range writers {
		switch got := cmd.Connectors[i]; {
		case got.Connector != k.Name || got.Version != k.InForce().Version+1:
			return reject(Stale, "table %s: got connector %s with settings version %d, want %s with %d", t.Name, got.Connector, got.Version,
				k.Name, k.InForce().Version+1)
		case k.Coming != nil:
			return reject(Conflict, "connector %s: its settings are being changed to version %d", k.Name, k.Coming.Version)
		case got.Settings == "":
			return reject(Malformed, "connector %s: settings version %d has no settings", k.Name, got.Version)
		}
	}
	next := *t
	next.Change, next.Expire = &TableChange{cmd.Schema, c.now}, spec.Expire
	if next.Expire != t.Expire {
		next.Expired = c.view().ExpiredBy(t, c.now)
	}
	s := c.edit()
	s.Tables = put(s.Tables, &next, tableID)
	for i, k := range writers {
		changed := *k
		changed.Coming = &ComingSettings{cmd.Connectors[i].Version, cmd.Connectors[i].Settings, cmd.Schema.Version, c.now}
		s.Connectors = put(s.Connectors, &changed, connectorName)
	}
	return c.done()
}

// begun reports whether the connectors' pending settings match the command.
func (cmd ChangeTable) begun(writers []*Connector) bool {
	return slices.EqualFunc(cmd.Connectors, writers, func(want ChangeSettings, k *Connector) bool {
		return k.Coming != nil && want == ChangeSettings{k.Name, k.Coming.Version, k.Coming.Settings}
	})
}

func (cmd SettleTable) apply(c *change) Result {
	t, ok := c.view().Table(cmd.Table)
	switch {
	case !ok:
		return reject(TableNotFound, "there is no table %s", cmd.Table)
	case t.Change == nil && t.Schema.Version == cmd.Version:
		return c.unchanged()
	case t.Change == nil || t.Change.Schema.Version != cmd.Version:
		return reject(Stale, "table %s: schema version %d is not pending", t.Name, cmd.Version)
	}
	writers := c.view().ConnectorsOf(t.Name)
	same := slices.EqualFunc(cmd.Connectors, writers, func(got SettleSettings, k *Connector) bool {
		return got.Connector == k.Name && k.Coming != nil && got.Version == k.Coming.Version
	})
	if !same {
		return reject(Stale, "table %s: the %d connectors do not match the pending versions of its %d",
			t.Name, len(cmd.Connectors), len(writers))
	}
	next := *t
	next.Schema, next.Change = t.Change.Schema, nil
	s := c.edit()
	s.Tables = put(s.Tables, &next, tableID)
	for i, k := range writers {
		s.Connectors = put(s.Connectors, c.activated(k, cmd.Connectors[i].From), connectorName)
	}
	return c.done()
}

// checkChange verifies that the connectors of a table have a pending schema version exactly if the
// table has one.
func (s *Snapshot) checkChange(t *Table, fault func(string, ...any)) {
	if t.Change != nil && (t.Change.Schema == nil || t.Change.Schema.Follows(t.Schema) != nil) {
		fault("table %s: the pending schema does not follow schema version %d", t.Name, t.Schema.Version)
		return
	}
	for _, k := range s.ConnectorsOf(t.Name) {
		if len(k.Versions) == 0 {
			continue
		}
		pending := k.Coming != nil && k.Coming.Schema != k.InForce().Schema
		if pending != (t.Change != nil) || pending && k.Coming.Schema != t.Change.Schema.Version {
			fault("table %s: connector %s does not match the table's pending schema", t.Name, k.Name)
		}
	}
}
