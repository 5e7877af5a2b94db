package configs

// The source table that a table mirrors.

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"regexp"
	"slices"

	"nyala/configs/internal/yamldoc"
	"nyala/internal/mirror"
	"nyala/internal/recordformat"
)

// TableSource is what each change event of a table is checked against. See docs/sources/mirrors.md.
type TableSource struct {
	Table  string   // the parts of its name, joined by dots; "" accepts any
	Key    []string // the columns of its key, as the events name them
	Shared bool     // the events of other source tables are skipped, instead of being bad records
	Labels bool     // Canal's numbers for enum and set are stored as their labels
}

func init() { registerKeys("tables[].source", new(TableSource).keySpec().inner) }

// IsZero reports whether nothing is declared.
func (s TableSource) IsZero() bool { return mirror.Source(s).IsZero() }

// String returns the mapping as it is written in the file.
func (s TableSource) String() string { return s.keySpec().yaml }

func (s *TableSource) keySpec() keySpec {
	key := listKey("key", &s.Key, anyText, "a list of the source's columns such as [id]")
	key.omit = len(s.Key) == 0
	return sectionKey("source", []keySpec{
		optionalKey("table", &s.Table, parseText), key,
		optionalKey("shared", &s.Shared, parseBool), optionalKey("labels", &s.Labels, parseBool),
	}, s.IsZero())
}

func (t *tableSettings) readSource() {
	t.CreatedFrom = yamldoc.Optional(t.Section, "created_from", "", parseTopic).Value
	t.CreatedAs = yamldoc.Optional(t.Section, "created_as", "", parseTableName).Value
	if t.CreatedAs != "" && t.Node("created_from") == nil {
		t.Report(t.Node("created_as").At, t.Object("created_as"), yamldoc.Problem{Message: "has no effect without created_from"})
	}
	source := &t.Table.Source
	source.keySpec().read(t.section)
	if source.Shared && source.Table == "" {
		t.Report(t.Node("source").At, t.Object("source"), yamldoc.Problem{Message: "shared needs table", Hint: "name the table to take"})
	}
}

// ineffectiveSource reports a source that none of the table's connectors can check.
func (t *tableSettings) ineffectiveSource(all []*connectorSettings) []ineffectiveSetting {
	own := slices.DeleteFunc(slices.Clone(all), func(c *connectorSettings) bool { return c.table != t })
	hasTypes := func(c *connectorSettings) bool { return c.Envelope.Like == "canal" || c.Envelope.Types != "" }
	namesTable := func(c *connectorSettings) bool {
		return !c.Envelope.isSet() || c.Envelope.Like != "" || c.Envelope.Table != nil
	}
	switch source := t.Table.Source; {
	case source.IsZero() || len(own) == 0:
	case !slices.ContainsFunc(own, func(c *connectorSettings) bool { return c.ReadsChangeEvents() }):
		return []ineffectiveSetting{t.ineffective("source", "no connector of the table reads change events", "remove it")}
	case source.Labels && !slices.ContainsFunc(own, hasTypes):
		return []ineffectiveSetting{t.ineffective("source", "only Canal's events need labels", "remove labels")}
	case source.Table != "" && !slices.ContainsFunc(own, namesTable):
		return []ineffectiveSetting{t.ineffective("source", "the envelope does not locate the table's name", "set the envelope's table")}
	}
	return nil
}

// ReadsChangeEvents reports whether the connector has an envelope, or one of Debezium's formats.
func (k *Connector) ReadsChangeEvents() bool {
	return k.Envelope.isSet() || recordformat.Of(k.Format).Debezium
}

// TableOf returns the table of one of the connectors.
func (c *Config) TableOf(k Connector) Table {
	if i := slices.IndexFunc(c.Tables, func(t Table) bool { return t.Name == k.Table }); i >= 0 {
		return c.Tables[i]
	}
	return Table{}
}

// createdName returns the name under which create_tables added a table.
func (t *Table) createdName() string { return cmp.Or(t.CreatedAs, TableOfTopic(t.CreatedFrom)) }

var notOfTableNames = regexp.MustCompile(`[^A-Za-z0-9_.-]+`)

// sourceNameMax leaves space for the names of the topic and the consumer group.
const sourceNameMax = 64

// TableOfSource returns the name of the table for one of a topic's source tables. A name that cannot
// be used as it is gets a checksum.
func TableOfSource(topic, source string) string {
	name := notOfTableNames.ReplaceAllString(source, "_")
	if name != source || len(name) > sourceNameMax {
		name = fmt.Sprintf("%.*s_%08x", sourceNameMax-9, name, crc32.ChecksumIEEE([]byte(source)))
	}
	return TableOfTopic(topic + "." + name)
}
