package configs

// create_tables: what a definition records about the tables that a connector creates.
//
// That state is part of the definition, so that revisions order it and backups contain it. A
// created table names its topic in created_from, and a connector lists in skip_tables what it must
// not create.

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"nyala/configs/internal/yamldoc"
)

const defaultMaxTables = 500

// Creation has the settings with which a connector creates tables. It is zero in Config.Connectors.
type Creation struct {
	CreateTables bool
	MaxTables    int      // it creates none once it fills this many
	SkipTables   []string // sorted
}

func (c *Creation) keySpecs() []keySpec {
	skip := listKey("skip_tables", &c.SkipTables, parseTableName, "a list of tables such as [shop_audit]")
	skip.omit = len(c.SkipTables) == 0
	return []keySpec{
		optionalKey("create_tables", &c.CreateTables, parseBool),
		optionalKey("max_tables", &c.MaxTables, parseInteger(1, 100_000, "a number of tables")), skip,
	}
}

// checkCreation runs once for each element of connectors.
func (c *connectorSettings) checkCreation() {
	for _, key := range []string{"max_tables", "skip_tables"} {
		if n := c.Node(key); n != nil && !c.CreateTables {
			c.Report(n.At, c.Object(key),
				yamldoc.Problem{Message: "has no effect without create_tables: true", Hint: "set that, or remove it"})
		}
	}
	if !c.CreateTables {
		return
	}
	if c.Table != byTopic || c.Node("topics_regex") == nil {
		c.Report(c.Node("create_tables").At, c.Object("create_tables"),
			yamldoc.Problem{Message: "has no effect without topics_regex and table: " + yamldoc.Quote(byTopic),
				Hint: "set both, or remove it"})
	} else if c.format().Delimited { // its lines have neither types nor a key
		c.notOfFormat("create_tables")
	}
	c.MaxTables, c.SkipTables = cmp.Or(c.MaxTables, defaultMaxTables), slices.Compact(slices.Sorted(slices.Values(c.SkipTables)))
	c.creators = append(c.creators, c.Connector)
}

// Creator returns the element of Creators with a name, or nil.
func (c *Config) Creator(name string) *Connector {
	if i := slices.IndexFunc(c.Creators, func(k Connector) bool { return k.Name == name }); i >= 0 {
		return &c.Creators[i]
	}
	return nil
}

// PartsOf returns the connectors that a written connector expands to.
func (c *Config) PartsOf(name string) []Connector {
	return slices.DeleteFunc(slices.Clone(c.Connectors), func(k Connector) bool { return c.WrittenName(k) != name })
}

// Skipping returns a copy of c in which no connector creates these tables. skip_tables gets only
// the names that its connector could create, and loses those of the tables that c has.
func (c *Config) Skipping(tables ...string) *Config {
	out := *c
	out.Creators = slices.Clone(c.Creators)
	for i, k := range out.Creators {
		skipped := slices.Clone(k.SkipTables)
		for _, table := range tables {
			if k.MayCreate(table) {
				skipped = append(skipped, table)
			}
		}
		slices.Sort(skipped)
		out.Creators[i].SkipTables = slices.DeleteFunc(slices.Compact(skipped), c.hasTable)
	}
	return &out
}

// MayCreate reports whether the connector would create a table of this name: for a matching topic, or
// for a source table in one.
func (k *Connector) MayCreate(table string) bool {
	if !k.CreateTables || slices.Contains(k.SkipTables, table) {
		return false
	}
	matches := k.TopicsRegex.Matcher()
	for end := len(table); end > 0; end = strings.LastIndex(table[:end], "_") {
		if topics, listed := matchingTopics(matches, table[:end]); len(topics) > 0 || !listed {
			return true
		} else if !k.Envelope.isSet() {
			break
		}
	}
	return false
}

// Skipped returns the skip_tables of all connectors.
func (c *Config) Skipped() (tables []string) {
	for _, k := range c.Creators {
		tables = append(tables, k.SkipTables...)
	}
	return tables
}

func (c *Config) hasTable(name string) bool {
	return slices.ContainsFunc(c.Tables, func(t Table) bool { return t.Name == name })
}

// namesOf returns the names under which a connector could recreate a table.
func (c *Config) namesOf(table string) []string {
	names := []string{table}
	t := c.TableOf(Connector{Table: table})
	if t.CreatedFrom != "" {
		names = append(names, t.createdName())
	}
	for _, k := range c.Connectors {
		for i := 0; k.Table == table && i < len(k.Topics); i++ {
			topic := k.Topics[i]
			shares := func(o Connector) bool {
				return o.Table != table && o.Kafka == k.Kafka && slices.Contains(o.Topics, topic)
			}
			if t.Source.Table != "" && slices.ContainsFunc(c.Connectors, shares) {
				names = append(names, TableOfSource(topic, t.Source.Table))
			} else if t.CreatedAs == "" {
				names = append(names, TableOfTopic(topic))
			}
		}
	}
	return names
}

// created returns, by table, the written connector that fills each created table.
func (c *Config) created() map[string]string {
	fills, out := map[string]string{}, map[string]string{}
	for _, k := range c.Connectors {
		fills[k.Table] = c.templates[k.Name].name
	}
	for _, t := range c.Tables {
		if t.CreatedFrom != "" && fills[t.Name] != "" {
			out[t.Name] = fills[t.Name]
		}
	}
	return out
}

// keepCreated adds the created tables of base that root lacks, if it has their connector. The file
// may be older than they are.
func (r *reader) keepCreated(root, base *yamldoc.Node, created map[string]string) {
	named, kept := map[string]bool{}, &yamldoc.Node{Kind: yamldoc.KindList}
	for _, t := range root.Get("tables").List() {
		named[r.nameOf(t)], named[r.TextOf(t.Get("renamed_from"))] = true, true
	}
	for _, t := range base.Get("tables").List() {
		if by := created[r.nameOf(t)]; by != "" && !named[r.nameOf(t)] && r.child(root.Get("connectors"), by) != nil {
			kept.Items = append(kept.Items, t)
		}
	}
	if kept.Items == nil {
		return
	}
	r.warn(yamldoc.Position{File: r.Source.Name}, "", yamldoc.Problemf(
		"it lacks %d of the tables that create_tables added, which stay as they are", len(kept.Items)))
	if own := root.Get("tables"); own != nil && own.Kind == yamldoc.KindList {
		own.Items = append(kept.Items, own.Items...)
	} else if own != nil && own.Kind == yamldoc.KindNull {
		*own = *kept
	} else if own == nil {
		root.Entries = append(root.Entries, yamldoc.Entry{Key: base.Entries[0].Key, Value: kept})
	}
}

// CreatedNotIn lists the created tables that c fills, and that next lacks.
func (c *Config) CreatedNotIn(next *Config) []string {
	created := c.created()
	for _, t := range next.Tables {
		delete(created, t.Name)
		delete(created, t.RenamedFrom)
	}
	return slices.Sorted(maps.Keys(created))
}
