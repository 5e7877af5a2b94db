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
	is.Schema = t.Newest()
	spec.Schema = t.Completed(spec.Schema)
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
	next.Version = t.Newest().Version + 1
	next.Columns = slices.Clone(next.Columns)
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
	table, ok := c.view().Table(cmd.Table)
	switch {
	case !ok:
		return reject(TableNotFound, "there is no table %s", cmd.Table)
	case cmd.Schema == nil || strings.HasPrefix(table.Name, systemPrefix):
		return reject(Malformed, "table %s: it is a system table, or the new schema is missing", table.Name)
	case table.Change != nil && table.Change.Schema.Equal(cmd.Schema) && cmd.begun(c.view().ConnectorsOf(table.Name)):
		return c.unchanged()
	case table.Change != nil:
		return reject(Conflict, "table %s: its columns are being changed to schema version %d", table.Name, table.Change.Schema.Version)
	case cmd.Schema.Version != table.Schema.Version+1:
		return reject(Stale, "table %s: got schema version %d, want %d", table.Name, cmd.Schema.Version, table.Schema.Version+1)
	}
	if rejected := cmd.checkFeatures(c.view()); rejected.Err() != nil {
		return rejected
	}

	// If the change drops the column by which rows expire, the expiry ends with it. That comes
	// before the validation, which would reject an expiry without its column.
	spec := table.TableSpec
	spec.Schema = cmd.Schema
	if spec.ExpiryColumn() == nil {
		spec.Expire = Expiry{}
	}
	if err := spec.Validate(); err != nil {
		return reject(Malformed, "%v", err)
	}
	if err := cmd.Schema.Follows(table.Schema); err != nil {
		return reject(Malformed, "table %s: %v", table.Name, err)
	}

	connectors := c.view().ConnectorsOf(table.Name)
	if rejected := cmd.checkConnectors(connectors); rejected.Err() != nil {
		return rejected
	}

	// Nothing can reject the command from here on. An expiry that ends must leave its cutoff
	// behind, because the table may lack the rows below it.
	next := *table
	next.Change = &TableChange{Schema: cmd.Schema, Since: c.now}
	next.Expire = spec.Expire
	if next.Expire != table.Expire {
		next.Expired = c.view().ExpiredBy(table, c.now)
	}
	s := c.edit()
	s.Tables = put(s.Tables, &next, tableID)

	// A settings version names the schema with which records are decoded, so each connector needs a
	// new one. SettleTable activates them together with the columns.
	for i, connector := range connectors {
		changed := *connector
		pending := cmd.Connectors[i]
		changed.Coming = &ComingSettings{Version: pending.Version, Settings: pending.Settings, Schema: cmd.Schema.Version, Since: c.now}
		s.Connectors = put(s.Connectors, &changed, connectorName)
	}
	return c.done()
}

// checkConnectors rejects the command unless it has the next settings version of exactly the
// connectors that write the table. They may have changed since it was planned.
func (cmd ChangeTable) checkConnectors(connectors []*Connector) Result {
	if len(connectors) != len(cmd.Connectors) {
		return reject(Stale, "table %s: got %d connectors, want the %d that write it", cmd.Table, len(cmd.Connectors), len(connectors))
	}
	for i, connector := range connectors {
		switch got := cmd.Connectors[i]; {
		case got.Connector != connector.Name || got.Version != connector.InForce().Version+1:
			return reject(Stale, "table %s: got connector %s with settings version %d, want %s with %d",
				cmd.Table, got.Connector, got.Version, connector.Name, connector.InForce().Version+1)
		case connector.Coming != nil:
			return reject(Conflict, "connector %s: its settings are being changed to version %d", connector.Name, connector.Coming.Version)
		case got.Settings == "":
			return reject(Malformed, "connector %s: settings version %d has no settings", connector.Name, got.Version)
		}
	}
	return Result{}
}

// begun reports whether the connectors' pending settings match the command.
func (cmd ChangeTable) begun(connectors []*Connector) bool {
	return slices.EqualFunc(cmd.Connectors, connectors, func(want ChangeSettings, k *Connector) bool {
		return k.Coming != nil && want == ChangeSettings{k.Name, k.Coming.Version, k.Coming.Settings}
	})
}

func (cmd SettleTable) apply(c *change) Result {
	table, ok := c.view().Table(cmd.Table)
	switch {
	case !ok:
		return reject(TableNotFound, "there is no table %s", cmd.Table)
	case table.Change == nil && table.Schema.Version == cmd.Version:
		return c.unchanged()
	case table.Change == nil || table.Change.Schema.Version != cmd.Version:
		return reject(Stale, "table %s: schema version %d is not pending", table.Name, cmd.Version)
	}
	connectors := c.view().ConnectorsOf(table.Name)
	same := slices.EqualFunc(cmd.Connectors, connectors, func(got SettleSettings, k *Connector) bool {
		return got.Connector == k.Name && k.Coming != nil && got.Version == k.Coming.Version
	})
	if !same {
		return reject(Stale, "table %s: the %d connectors do not match the pending versions of its %d",
			table.Name, len(cmd.Connectors), len(connectors))
	}
	next := *table
	next.Schema, next.Change = table.Change.Schema, nil
	s := c.edit()
	s.Tables = put(s.Tables, &next, tableID)
	for i, k := range connectors {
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
		if pending != (t.Change != nil) || (pending && k.Coming.Schema != t.Change.Schema.Version) {
			fault("table %s: connector %s does not match the table's pending schema", t.Name, k.Name)
		}
	}
}
