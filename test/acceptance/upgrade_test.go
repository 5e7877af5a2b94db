//go:build external

package acceptance

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"nyala/connector/api"
	"nyala/test/internal/rig"
)

// TestUpgradeFromLastRelease replaces the nodes of the last release one at a time, under load. Nodes
// of both releases ingest and hold the same rows meanwhile, and in the end every committed record is
// one row. The new release continues the old one's connectors of both editions and its scheduled
// export, and reads and changes its cold ranges. Then a new cluster restores the old one's backup.
func TestUpgradeFromLastRelease(t *testing.T) {
	t.Parallel() // it mostly waits for processes
	r := beginWith(t, 1, 4, policySkip, rig.LastRelease(t), func(r *trial) {
		added := revisedTable + defaultsTable + fmt.Sprintf(agedTable, r.coldStorage()) + fmt.Sprintf(revisedExport, r.lake())
		r.allowDestinations(r.cluster)
		rig.Check(r, r.cluster.Replace("\nconnectors:\n", added+"\nconnectors:\n"+defaultsConnector))
		rig.Check(r, r.cluster.Replace("- name: app-events\n", "- name: app-events\n    edition: 2\n"))
	})
	old, today := r.cluster.Binary, rig.Binary(t)

	tables := []string{"events", "latest", "defaults", "revised", "aged"}
	aged := &agedRows{trial: r}
	aged.add(1000)
	aged.deleteOldest(10)

	revised := &revisions{trial: r, rounds: map[int]int{}, exports: map[int64][]string{}}
	revised.revise()
	r.cluster.Nyala(r, "backup", "create", "--to", r.vault()) // it flushes, so the next round leaves dead rows in files
	revised.revise()
	r.run([]step{{name: "the old release alone", do: calm}}, 20_000)
	r.compareOffsets()
	saved := r.rows(0, tables)
	r.cluster.Nyala(r, "backup", "create", "--to", r.vault())

	var steps []step
	for _, p := range r.cluster.Nodes {
		steps = append(steps, step{name: "upgrade " + p.ID, do: func(r *trial) {
			rig.Check(r, p.Stop())
			r.cluster.Binary = today // for nodes started from now on, and for commands
			rig.Check(r, p.Start())
			r.awaitAllIngest()
			r.cluster.AwaitStatus(r, "agreed that the nodes' files are equal", func(s api.Status) bool {
				return s.Healthy && !strings.Contains(fmt.Sprint(s.Warnings), "files differ")
			})
			revised.revise()
			r.compareNodes(tables)
		}})
	}
	steps = append(steps,
		step{name: "the connectors of edition 1 move to the new decoder", do: (*trial).awaitTranslation},
		step{name: "an old node among new ones is rejected", do: func(r *trial) { r.oldAmongNew(old, today) }},
	)
	r.run(steps, 75_000)
	r.restartNodes() // opens what the new format has stored
	revised.revise()
	aged.compare()
	aged.deleteOldest(10)
	aged.add(100)
	r.awaitAndCompare()
	r.compareDefaults()

	r.addPrintedLine()
	r.run([]step{{name: "the connector has the printed line", do: calm}}, 10_000)
	r.awaitAndCompare()
	r.compareDefaults()
	r.finish()
	for _, p := range r.cluster.Nodes {
		if len(p.Crashes) > 0 {
			r.Errorf("%s exited during the upgrade: %v", p.ID, p.Crashes)
		}
	}
	r.restore(tables, saved)
}

func (r *trial) restartNodes() {
	for _, p := range r.cluster.Nodes {
		rig.Check(r, p.Stop())
		rig.Check(r, p.Start())
		r.cluster.AwaitStatus(r, "healthy", func(s api.Status) bool { return s.Healthy && r.reads(s) })
	}
}

// oldAmongNew starts the old binary on an upgraded directory, and then the new one again.
func (r *trial) oldAmongNew(old, today string) {
	p := r.cluster.Nodes[2]
	rig.Check(r, p.Stop())
	r.cluster.Binary = old
	rig.Check(r, p.Start())
	r.cluster.Binary = today
	r.cluster.AwaitStatus(r, "rejecting n3", func(s api.Status) bool {
		return !p.Running() || strings.Contains(fmt.Sprint(s.Reasons), "an older nyala runs on n3, and the cluster has been upgraded")
	})
	r.logf("the old binary runs: %t; it says:\n%s", p.Running(), p.Tail())

	p.Node.Kill() // which does not count its exit as a crash
	rig.Check(r, p.Start())
	r.cluster.AwaitStatus(r, "healthy", func(s api.Status) bool { return s.Healthy && r.reads(s) })
}

const revisedTable = `
  - {name: revised, columns: [{name: id, type: int64}, {name: round, type: "decimal(9,0)"}], primary_key: [id], hash: {buckets: 2}}`

// revisions is the model of the table revised.
type revisions struct {
	*trial
	round   int
	rounds  map[int]int        // by id
	exports map[int64][]string // the sorted rows of each round, by the id of its Iceberg snapshot
}

// revise upserts and deletes some rows, and compares the table on every node, and its export, with
// the model.
func (r *revisions) revise() {
	const rows = 2000
	r.round++
	upserts, want := []byte("id,round\n"), []byte("id,round\n")
	low, high := 100*r.round, 100*r.round+50
	for id := range rows {
		if id%r.round == 0 {
			upserts, r.rounds[id] = fmt.Appendf(upserts, "%d,%d\n", id, r.round), r.round
		}
		if id >= low && id < high {
			delete(r.rounds, id)
		}
		if round, ok := r.rounds[id]; ok {
			want = fmt.Appendf(want, "%d,%d\n", id, round)
		}
	}
	file := filepath.Join(r.dir, fmt.Sprintf("round-%d.csv", r.round))
	rig.Check(r, os.WriteFile(file, upserts, 0o644))
	r.cluster.Nyala(r, "load", "revised", file, "--op", "upsert")
	r.cluster.Nyala(r, "delete", "revised", "--where", fmt.Sprintf("id >= %d and id < %d", low, high), "--yes")
	for i, p := range r.cluster.Nodes {
		got, err := r.cluster.Nodes[i].Run(r.ctx, "scan", "revised", "--order", "key", "--format", "csv")
		rig.Check(r, err)
		if !slices.Equal(got, want) {
			r.Fatalf("after round %d, the table revised on %s differs from its model:\n%s", r.round, p.ID, got)
		}
	}
	r.export()
}

// awaitAllIngest waits until the cluster is healthy, and each node has advanced the checkpoint of a
// partition that it owns.
func (r *trial) awaitAllIngest() {
	type owned struct {
		node, connector string
		partition       int32
	}
	first, advanced := map[owned]int64{}, map[string]bool{}
	r.cluster.AwaitStatus(r, "ingesting on every node", func(s api.Status) bool {
		if !s.Healthy || !r.reads(s) {
			return false
		}
		for _, c := range s.Connectors {
			for _, p := range c.Partitions {
				key := owned{p.Node, c.Name, p.Partition}
				if at, seen := first[key]; !seen {
					first[key] = p.Checkpoint
				} else if p.Checkpoint > at {
					advanced[p.Node] = true
				}
			}
		}
		return len(advanced) == len(r.cluster.Nodes)
	})
}

// compareNodes reads the tables on every node as of one instant. Each node has a replica of every
// tablet, so this compares what each release made of the other's log entries.
func (r *trial) compareNodes(tables []string) {
	at := fmt.Sprint(time.Now().UnixMicro())
	want := r.rows(0, tables, "--at", at)
	for i, p := range r.cluster.Nodes[1:] {
		if got := r.rows(i+1, tables, "--at", at); !slices.Equal(got, want) {
			r.Fatalf("at %s, the %d rows on %s differ from the %d on n1", at, len(got), p.ID, len(want))
		}
	}
	r.logf("all nodes have the same %d rows", len(want))
}

// rows returns the rows of tables in key order, as a node reads them.
func (r *trial) rows(node int, tables []string, flags ...string) (lines []string) {
	for _, table := range tables {
		out, err := r.cluster.Nodes[node].Run(r.ctx, append([]string{"scan", table, "--order", "key", "--format", "ndjson"}, flags...)...)
		rig.Check(r, err)
		if len(out) == 0 {
			r.Fatalf("table %s has no rows", table)
		}
		lines = slices.AppendSeq(lines, strings.Lines(string(out)))
	}
	return lines
}

func (r *trial) destinations() string { return filepath.Join(r.dir, "destinations") }

func (r *trial) vault() string { return filepath.Join(r.destinations(), "vault") }

func (r *trial) allowDestinations(c *rig.Cluster) {
	rig.Check(r, os.MkdirAll(r.destinations(), 0o755))
	rig.Check(r, c.Replace("\nnode:\n", fmt.Sprintf("\nnode:\n  destinations: ['%s']\n", r.destinations())))
}

// restore replaces the stopped cluster with a new one of one node, and restores the backup there.
// It must have exactly the saved rows, and then read the rest of the topic.
func (r *trial) restore(tables, saved []string) {
	r.cluster = r.newCluster(r.cluster.Binary, rig.Must(os.MkdirTemp(r.dir, "restored-")), 1)
	r.allowDestinations(r.cluster)
	r.cluster.Define(r, "")
	rig.Check(r, r.cluster.Nodes[0].Start())
	r.cluster.AwaitHealthy(r)
	r.cluster.Nyala(r, "restore", "--from", r.vault(), "--yes")
	if got := r.rows(0, tables); !slices.Equal(got, saved) {
		r.Fatalf("the %d restored rows differ from the %d in the backup", len(got), len(saved))
	}
	r.logf("the backup of the old release was restored: %d rows", len(saved))
	for _, connector := range []string{"app-events", "latest", "defaults"} {
		r.cluster.Nyala(r, "connector", "resume", connector)
	}
	r.compareOffsets()
	r.awaitAndCompare()
	r.compareDefaults()
}
