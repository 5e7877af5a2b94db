package clustertest

// Configurations, and variants of them.

import (
	"cmp"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"

	"nyala/configs"
)

// Config has the table events, which connector app fills from topic app. It is a template for NewOf.
const Config = `
cluster:
  name: test
  replicas: %d
  nodes:
%s
kafka:
  brokers: [%s]
tables:
  - name: events
    columns:
      - {name: tenant, type: int32}
      - {name: id, type: int64}
      - {name: text, type: string, nullable: true}
      - {name: kafka_partition, type: int32}
      - {name: kafka_offset, type: int64}
    primary_key: [tenant, id]
    hash: {columns: [id], buckets: 2}
connectors:
  - name: app
    topics: [app]
    table: events
    format: json
    add: {kafka_offset: offset, kafka_partition: partition}
`

// Extended is a configuration with two more columns: one that records have a field for, and one
// with a default.
func Extended(c *configs.Config) *configs.Config {
	out := *c
	out.Tables = slices.Clone(c.Tables)
	out.Tables[0].Columns = append(slices.Clip(out.Tables[0].Columns),
		configs.Column{Name: "extra", Type: configs.Type{Kind: "string"}, Nullable: true},
		configs.Column{Name: "level", Type: configs.Type{Kind: "int32"}, Default: int64(3)})
	return &out
}

// SecondTable reads the topic of Config once more.
const SecondTable = `
tables: [{name: second, columns: [{name: id, type: int64}], primary_key: [id], hash: {buckets: 1}}]
connectors: [{name: second, topics: [app], table: second}]
`

// EditedFile returns the first file with pairs of old and new text replaced in its definition.
func (c *Cluster) EditedFile(pairs ...string) *configs.Config {
	c.T.Helper()
	d, err := configs.ParseStoredDefinition(strings.NewReplacer(pairs...).Replace(c.Config.StoredDefinition()))
	if err != nil {
		c.T.Fatal(err)
	}
	return c.Config.WithDefinition(d)
}

// RangedConfig is like Config, with a range for each day.
const RangedConfig = `
cluster:
  name: test
  replicas: %d
  nodes:
%s
kafka:
  brokers: [%s]
tables:
  - name: events
    columns:
      - {name: at, type: timestamp}
      - {name: id, type: int64}
      - {name: text, type: string, nullable: true}
      - {name: kafka_partition, type: int32}
      - {name: kafka_offset, type: int64}
    primary_key: [at, id]
    range: {column: at, every: 1d, ahead: 1}
connectors:
  - name: app
    topics: [app]
    table: events
    add: {kafka_offset: offset, kafka_partition: partition}
`

// WithField returns a configuration in which the text comes from another field.
func WithField(c *configs.Config, path string) *configs.Config {
	out := Rejecting(c, false)
	out.Connectors[0].Fields = []configs.Field{{Column: "text", Path: path}}
	return out
}

// RetainConfig is RangedConfig with another range.
func RetainConfig(keys string) string {
	return strings.Replace(RangedConfig, "every: 1d, ahead: 1", keys, 1)
}

// EvolvingTable names the table whose columns evolve. Widened and Rejecting leave it unchanged.
const EvolvingTable = "orders"

// AppendedColumns are added to every table, in this order: one that odd records have a field for,
// one with a default, and one that a new connector setting fills.
var AppendedColumns = []configs.Column{
	{Name: "more", Type: configs.Type{Kind: "int64"}, Nullable: true},
	{Name: "most", Type: configs.Type{Kind: "int64"}, Default: int64(7)},
	{Name: "came", Type: configs.Type{Kind: "int64"}, Nullable: true},
}

// Widened returns a configuration with the first n of them.
func Widened(c *configs.Config, n int) *configs.Config {
	out := *c
	out.Tables, out.Connectors = slices.Clone(c.Tables), slices.Clone(c.Connectors)
	for i := range out.Tables {
		if out.Tables[i].Name != EvolvingTable {
			out.Tables[i].Columns = append(slices.Clip(out.Tables[i].Columns), ColumnsFor(out.Tables[i], AppendedColumns[:n]...)...)
		}
	}
	for i := range out.Connectors {
		if k := out.Connectors[i]; n == len(AppendedColumns) && k.Table != EvolvingTable && k.Format != configs.FormatHBase {
			out.Connectors[i].Add = append(slices.Clip(out.Connectors[i].Add), configs.Add{Column: "came", From: configs.AddOffset})
		}
	}
	return &out
}

// ColumnsFor adapts new columns to a table. With cell versions, each is a nullable cell without a
// default. A table with qualifier columns can have none.
func ColumnsFor(t configs.Table, columns ...configs.Column) (adapted []configs.Column) {
	if t.QualifierColumns != nil {
		return nil
	}
	for _, c := range columns {
		if t.CellVersions != "" {
			c.Nullable, c.Default, c.Cell = true, nil, "a:"+cmp.Or(c.RenamedFrom, c.Name)
		}
		adapted = append(adapted, c)
	}
	return adapted
}

// Rejecting returns a configuration with on_unknown_field: dead_letter, or ignore, for all
// connectors.
func Rejecting(c *configs.Config, on bool) *configs.Config {
	out := *c
	out.Connectors = slices.Clone(c.Connectors)
	for i := range out.Connectors {
		if out.Connectors[i].Table == EvolvingTable {
			continue
		}
		out.Connectors[i].OnUnknownField = configs.UnknownFieldIgnore
		if on {
			out.Connectors[i].OnUnknownField = configs.UnknownFieldDeadLetter
		}
	}
	return &out
}

// EditedTable returns the tables of the first file, with pairs of old and new text replaced.
func (c *Cluster) EditedTable(pairs ...string) string {
	tables, _, _ := strings.Cut(c.Config.StoredDefinition(), "connectors:")
	return strings.NewReplacer(pairs...).Replace(tables)
}

// Renaming returns the text that replaces a table's name line to rename it.
func Renaming(from, to string) string { return "name: " + to + "\n    renamed_from: " + from }

const versionsConfig = `
cluster:
  name: test
  replicas: %d
  nodes:
%s
kafka: {brokers: [%s]}
tables:
  - name: events
    columns: [{name: id, type: int64}, {name: v, type: int32}, {name: text, type: string, nullable: true}]
    primary_key: [id]
    version_column: v
    hash: {columns: [id], buckets: 1}
    range: {column: id, every: 20}
connectors: [{name: app, topics: [app], table: events, write: changes, on_unknown_field: dead_letter}]
`

// NewVersionsCluster creates a cluster whose table events has a version column. edits are pairs of
// old and new text in its configuration.
func NewVersionsCluster(t *testing.T, nodes int, seed uint64, edits ...string) *Cluster {
	return NewOf(t, nodes, 1, seed, strings.NewReplacer(edits...).Replace(versionsConfig),
		kfake.NumBrokers(1), kfake.Ports(9092), kfake.SeedTopics(3, "app"))
}
