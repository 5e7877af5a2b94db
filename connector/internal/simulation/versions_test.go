package simulation

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/configs"
	"nyala/connector/internal/clustertest"
	"nyala/offsets"
)

// versioned is a table with a version column, whose final rows do not depend on the order of its
// partitions. Half of its seeds shuffle versioned upserts and deletes over them. In the others, each
// partition merges a column of its own into the same rows, and some of its values are rescued. Every
// third of these seeds shuffles HBase's cells and deletes instead.
type versioned struct {
	records []*kgo.Record // produced a few in each step
	ends    [versionedPartitions]int64
	columns []string
	rows    []string
}

const (
	versionedTable      = "versioned" // also its connector and topic
	versionedPartitions = 2
)

const versionedConfig = `
cluster: {name: test, nodes: [{id: n1, peer: 'n1:7401', http: 'n1:7481', data: data}]}
kafka: {brokers: ['localhost:9092']}
tables:
  - name: versioned
    columns:
      - {name: id, type: int64}
      - {name: v, type: int32}
      - {name: text, type: string, nullable: true}
      - {name: note, type: string, nullable: true}
      - {name: rest, type: json, nullable: true}
    primary_key: [id]
    version_column: v
    hash: {columns: [id], buckets: 1}
    history: 30d
connectors: [{name: versioned, topics: [versioned], table: versioned, write: changes}]
`

// prepareVersioned adds the table to a third of the seeds.
func (s *simulation) prepareVersioned() {
	if s.Seed%3 != s.Seed/3%3 {
		return
	}
	config, byCell := versionedConfig, s.Seed/9%3 == 1
	definition, byQualifier := clustertest.HBaseDefinition, byCell && s.Seed%4 == 0
	if byQualifier {
		definition = clustertest.QualifierDefinition
	}
	if byCell {
		config = config[:strings.Index(config, "tables:")] + strings.NewReplacer("events", versionedTable, "app", versionedTable,
			"buckets: 2", "buckets: 1").Replace(definition)
	}
	splitKeys := byCell && s.Seed%2 == 1
	if splitKeys {
		config = clustertest.WithPhoenixKeys(config)
		s.Happened("row key layout")
	}
	more, err := configs.Parse("versioned.yaml", []byte(config), nil, nil)
	if err = errors.Join(err, s.Broker.CreateTopic(versionedTable, versionedPartitions, nil)); err != nil {
		s.T.Fatal(err)
	}
	s.versioned = &versioned{columns: []string{"id", "v", "text"}}
	rng := rand.New(rand.NewPCG(s.Seed, 33))
	if byQualifier {
		s.versioned.planQualifiers(rng)
		s.Happened("qualifiers")
	} else if byCell {
		s.versioned.planCells(rng, splitKeys)
		s.Happened("cell versions")
	} else if rng.IntN(2) == 0 {
		s.versioned.planVersions(rng)
		s.Happened("versions")
	} else {
		more.Connectors[0].Write = configs.WriteMerge
		s.versioned.planMerges(rng, !s.online)
		s.Happened("merges")
		if !s.online { // a request to rebuild the orders might rebuild this table for its altered columns
			more.Connectors[0].Rescue = "rest"
			s.Happened("rescue")
		}
	}
	s.note("table %s has write: %s", versionedTable, more.Connectors[0].Write)
	more.Tables[0].Replicas = s.Config.Tables[0].Replicas
	s.Config.Tables, s.Config.Connectors = append(s.Config.Tables, more.Tables...), append(s.Config.Connectors, more.Connectors...)
}

func (v *versioned) add(partition int, value string) {
	v.records = append(v.records, &kgo.Record{Topic: versionedTable, Partition: int32(partition), Value: []byte(value)})
	v.ends[partition]++
}

func (v *versioned) planVersions(rng *rand.Rand) {
	var writes []clustertest.VersionedWrite
	writes, v.rows = clustertest.VersionedWrites(rng, 30)
	for _, i := range rng.Perm(len(writes)) {
		v.add(rng.IntN(versionedPartitions), writes[i].String())
	}
}

func (v *versioned) planCells(rng *rand.Rand, splitKeys bool) {
	cells := clustertest.HBaseHistory(rng, 20)
	v.columns, v.rows = clustertest.HBaseColumns, clustertest.HBaseRows(cells)
	for _, c := range cells {
		if splitKeys {
			c.Row = clustertest.PhoenixKey(c.Row, time.Unix(1e9, 0))
		}
		v.add(rng.IntN(versionedPartitions), c.String())
	}
}

func (v *versioned) planQualifiers(rng *rand.Rand) {
	cells := clustertest.QualifierHistory(rng, 8)
	v.columns, v.rows = clustertest.QualifierColumns, clustertest.QualifierRows(cells)
	for _, c := range cells {
		if c.Deletes || strings.HasPrefix(c.Cell, "a:") { // some revisions reject the puts of other families
			v.add(rng.IntN(versionedPartitions), c.String())
		}
	}
}

func (v *versioned) planMerges(rng *rand.Rand, rescues bool) {
	v.columns = append(v.columns, "note", "rest")
	cells := slices.Repeat([][versionedPartitions]string{{"NULL", "NULL"}}, 20)
	rescued := make([][versionedPartitions]string, len(cells))
	for _, i := range rng.Perm(4 * len(cells)) {
		id, p, value := i%len(cells), rng.IntN(versionedPartitions), fmt.Sprint(i)
		cells[id][p], rescued[id][p] = value, ""
		if rng.IntN(4) == 0 {
			cells[id][p], value = "NULL", "null"
		} else if rescues && i%3 == 0 {
			value = "[" + value + "]"
			cells[id][p], rescued[id][p] = "NULL", fmt.Sprintf("%q:%s", v.columns[2+p], value)
		}
		v.add(p, fmt.Sprintf(`{"id":%d,"v":2,%q:%s}`, id, v.columns[2+p], value))
		if rng.IntN(4) == 0 {
			v.add(p, fmt.Sprintf(`{"id":%d,"v":1,"text":"outdated"%s}`, id, map[bool]string{true: `,"note":["outdated"]`}[rescues]))
		}
	}
	for id, row := range cells {
		rest := "NULL"
		if members := strings.Trim(rescued[id][1]+","+rescued[id][0], ","); members != "" {
			rest = "{" + members + "}"
		}
		v.rows = append(v.rows, fmt.Sprintf("%d|2|%s|%s|%s", id, row[0], row[1], rest))
	}
}

func (s *simulation) produceVersioned(step int) {
	if s.versioned == nil {
		return
	}
	all := s.versioned.records
	some := all[len(all)*step/simSteps : len(all)*(step+1)/simSteps]
	if err := s.producer().ProduceSync(context.Background(), some...).FirstErr(); err != nil {
		s.T.Fatalf("produce to %s: %v", versionedTable, err)
	}
}

func (s *simulation) checkVersioned() {
	if s.versioned == nil {
		return
	}
	s.await(time.Now().Add(endLimit), func() error {
		for p, end := range s.versioned.ends {
			source := offsets.Source{Connector: versionedTable, Topic: s.Broker.TopicInfo(versionedTable).TopicID, Partition: int32(p)}
			if next, _ := s.Nodes["n1"].Catalog.Checkpoint(source); next < end {
				return fmt.Errorf("%s/%d is at %d, want %d", versionedTable, p, next, end)
			}
		}
		rows, err := s.Table("n1", versionedTable, s.versioned.columns...)
		if err != nil {
			return err
		}
		if !slices.Equal(rows, s.versioned.rows) {
			return &wrongRows{fmt.Sprintf("%s: got %q, want %q", versionedTable, rows, s.versioned.rows)}
		}
		s.compared["versioned rows"] += len(rows)
		t, _ := s.Nodes["n1"].Catalog.Snapshot().Table(versionedTable)
		if t.Schema.CellVersionsColumn() >= 0 && t.Schema.Qualifiers == 0 && s.isAltered(t.Name) {
			if t.Schema.Position("level") < 0 {
				return fmt.Errorf("%s: its columns were not altered", versionedTable)
			}
			s.Happened("altered cells")
		}
		v, err := s.Verify("n1", versionedTable)
		if err == nil && !v.Result.Complete {
			return &wrongRows{fmt.Sprintf("verify %s: %s, differences %s", versionedTable, clustertest.JSON(v.Result),
				clustertest.JSON(v.Differences))}
		}
		return err
	})
}
