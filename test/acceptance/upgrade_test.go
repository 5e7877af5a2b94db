//go:build external

package acceptance

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/test/internal/rig"
	"nyala/test/kafka"
)

// leaveSmallFiles has release 0.1.0 write days' worth of files within a minute, by temporarily
// running a build of it that flushes every entry.
func (r *trial) leaveSmallFiles(files int) {
	plain := r.cluster.Binary
	hasty := rig.Release(r, FirstRelease, rig.Patch{File: "store/manager.go", Old: "min(64<<20, o.MemoryBytes/8)", New: "1"})
	r.restartWith(hasty)
	for countFiles(r.cluster.Nodes[0]) < files {
		_, err := r.producer.Transaction(r.ctx, 40, true)
		rig.Check(r, err)
	}
	r.restartWith(plain)
	r.logf("n1 has %d DiskRowSets", countFiles(r.cluster.Nodes[0]))
}

func (r *trial) restartWith(binary string) {
	r.cluster.Binary = binary
	for _, p := range r.cluster.Nodes {
		rig.Check(r, p.Stop())
		rig.Check(r, p.Start())
		r.cluster.AwaitStatus(r, "healthy", func(s api.Status) bool { return s.Healthy && r.reads(s) })
	}
}

// countFiles counts the DiskRowSets of a node.
func countFiles(p *rig.Node) int {
	names, _ := filepath.Glob(filepath.Join(p.Data, "tablets", "*", "*[0-9].parquet")) // the pattern is valid
	return len(names)
}

// compacted reports whether no replica has many DiskRowSets.
func compacted(s api.Status) bool {
	return s.Healthy && !slices.ContainsFunc(s.Tablets, func(t api.Tablet) bool {
		return slices.ContainsFunc(t.Replicas, func(r api.Replica) bool { return r.DiskRowSets > 10 })
	})
}

func TestUpgradeFromLastRelease(t *testing.T) { rollingUpgrade(t, NewestRelease) }

// This is not promised, but it works for as long as catalog.RollingFormat is that of 0.5.0.
func TestUpgradeFromFifthRelease(t *testing.T) { rollingUpgrade(t, FifthRelease) }

// rollingUpgrade replaces the nodes of a release one at a time, under load. Nodes of both releases
// ingest and hold the same rows meanwhile, and in the end every committed record is one row. The new
// release continues the old one's scheduled export, and reads and changes its cold ranges. Then a new
// cluster restores a backup that the old release wrote, and a single node is upgraded.
func rollingUpgrade(t *testing.T, commit string) {
	t.Parallel() // it mostly waits for processes
	hasCold := commit != FifthRelease
	r := beginWith(t, 1, 4, policySkip, kafka.CompactSeed, rig.Release(t, commit), func(r *trial) {
		added := revisedTable
		if hasCold {
			added += fmt.Sprintf(agedTable, r.coldStorage())
		}
		added += fmt.Sprintf(revisedExport, r.lake())
		r.allowDestinations(r.cluster)
		rig.Check(r, r.cluster.Replace("\nconnectors:\n", added+"\nconnectors:\n"))
	})
	old, today, upgraded := r.cluster.Binary, rig.Binary(t), r.upgradedFromRunning()

	tables := []string{"events", "latest", "revised"}
	aged := &agedRows{trial: r}
	if hasCold {
		tables = append(tables, "aged")
		aged.add(1000)
		aged.deleteOldest(10)
	}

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
	r.run(steps, 45_000)
	r.cluster.AwaitStatus(r, "upgraded", upgraded)
	r.restartWith(today) // opens what the new format has stored
	revised.revise()
	if hasCold {
		aged.compare()
		aged.deleteOldest(10)
		aged.add(100)
	}
	r.awaitAndCompare()
	r.finish()
	for _, p := range r.cluster.Nodes {
		if len(p.Crashes) > 0 {
			r.Errorf("%s exited during the upgrade: %v", p.ID, p.Crashes)
		}
	}
	r.restore(tables, saved)
	r.upgradeOne(old, today, upgraded)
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
	r.cluster = r.oneNode(r.cluster.Binary)
	r.allowDestinations(r.cluster)
	r.cluster.Define(r, "")
	rig.Check(r, r.cluster.Nodes[0].Start())
	r.cluster.AwaitHealthy(r)
	r.cluster.Nyala(r, "restore", "--from", r.vault(), "--yes")
	if got := r.rows(0, tables); !slices.Equal(got, saved) {
		r.Fatalf("the %d restored rows differ from the %d in the backup", len(got), len(saved))
	}
	r.logf("the backup of the old release was restored: %d rows", len(saved))
	r.cluster.Nyala(r, "connector", "resume", "app-events")
	r.cluster.Nyala(r, "connector", "resume", "latest")
	r.compareOffsets()
	r.awaitAndCompare()
}

// TestUpgradeFromOlderReleases upgrades three nodes of each release that has no rolling upgrade.
// Every mix with the new binary is rejected, and loses nothing. All nodes stop, one by SIGKILL, and
// start with the new binary. Then it upgrades a single node.
func TestUpgradeFromOlderReleases(t *testing.T) {
	for _, commit := range []string{FirstRelease, SecondRelease, ThirdRelease, FourthRelease} {
		t.Run(commit, func(t *testing.T) {
			r := beginWith(t, 1, 4, policySkip, kafka.CompactSeed, rig.Release(t, commit))
			old, today, upgraded := r.cluster.Binary, rig.Binary(t), r.upgradedFromRunning()
			if commit == FirstRelease {
				r.leaveSmallFiles(2000)
			}
			r.run([]step{
				{name: "the old release alone", do: calm},
				{name: "a new node among old ones waits", do: func(r *trial) { r.newAmongOld(old, today) }},
				{name: "all nodes stop, and start with the new binary", do: func(r *trial) { r.stopAndUpgrade(old, today) }},
				{name: "an old node among new ones is rejected", do: func(r *trial) { r.oldAmongNew(old, today) }},
				{name: "the new release alone", do: calm},
			}, 100_000)
			r.cluster.AwaitStatus(r, "upgraded", upgraded)
			r.cluster.AwaitStatus(r, "compacted", compacted)
			r.awaitAndCompare()
			r.finish()
			r.upgradeOne(old, today, upgraded)
		})
	}
}

const wayOut = " is too old for a rolling upgrade, which needs data format 8: stop all nodes, then start them all with the new binary"

// startWith starts a node with a binary. Commands keep theirs.
func (r *trial) startWith(p *rig.Node, binary string) {
	commands := r.cluster.Binary
	r.cluster.Binary = binary
	rig.Check(r, p.Start())
	r.cluster.Binary = commands
}

// awaitReason waits until the status of the first running node has a reason with the given words.
func (r *trial) awaitReason(words string) {
	r.cluster.AwaitStatus(r, "saying "+words, func(s api.Status) bool {
		return slices.ContainsFunc(s.Reasons, func(reason string) bool { return strings.Contains(reason, words) })
	})
}

// newAmongOld attempts a rolling upgrade, and undoes it. The old nodes pass on what the new one
// says.
func (r *trial) newAmongOld(old, today string) {
	p := r.cluster.Nodes[2]
	rig.Check(r, p.Stop())
	r.startWith(p, today)
	r.awaitReason("the nyala on n1, n2" + wayOut)
	rig.Check(r, p.Stop())
	r.startWith(p, old)
	r.cluster.AwaitStatus(r, "healthy", func(s api.Status) bool { return s.Healthy && r.reads(s) })
}

// stopAndUpgrade stops all nodes, and starts them with the new binary. At first one node still has
// the old binary, which stops the new one that was already running.
func (r *trial) stopAndUpgrade(old, today string) {
	n1, n2, n3 := r.cluster.Nodes[0], r.cluster.Nodes[1], r.cluster.Nodes[2]
	n1.Kill()
	rig.Check(r, n2.Stop())
	rig.Check(r, n3.Stop())
	r.cluster.Binary = today
	rig.Check(r, n3.Start())
	r.cluster.AwaitStatus(r, "with n3 waiting for the others", func(s api.Status) bool {
		return len(s.Nodes) == 3 && s.Nodes[2].Reason == "it waits for a quorum"
	})
	r.startWith(n1, old)
	r.cluster.AwaitStatus(r, "without n3", func(api.Status) bool { return !n3.Running() })
	if _, died := n3.Died(); !died || !strings.Contains(n3.Tail(), "the nyala on n1"+wayOut) {
		r.Fatalf("n3 exited without the way out:\n%s", n3.Tail())
	}
	n1.Kill()
	r.cluster.Start(r, r.cluster.Nodes...)
	r.cluster.AwaitStatus(r, "healthy", func(s api.Status) bool { return s.Healthy && r.reads(s) })
}

// oldAmongNew starts the old binary on an upgraded directory, and then the new one again.
func (r *trial) oldAmongNew(old, today string) {
	p := r.cluster.Nodes[2]
	rig.Check(r, p.Stop())
	r.startWith(p, old)
	r.cluster.AwaitStatus(r, "rejecting n3", func(s api.Status) bool {
		return !p.Running() || strings.Contains(fmt.Sprint(s.Reasons), "an older nyala runs on n3, and the cluster has been upgraded")
	})
	r.logf("the old binary runs: %t; it says:\n%s", p.Running(), p.Tail())
	p.Kill()
	r.startWith(p, today)
	r.cluster.AwaitStatus(r, "healthy", func(s api.Status) bool { return s.Healthy && r.reads(s) })
}

// upgradedFromRunning returns a function that reports whether an upgrade from the running release
// is complete: the status does not mention it, and the connectors have a second settings version if
// and only if that release has older decoder rules.
func (r *trial) upgradedFromRunning() func(api.Status) bool {
	var old api.Local
	client := api.Client{Server: r.cluster.Nodes[0].HTTP, HTTP: http.DefaultClient}
	rig.Check(r, client.Get(r.ctx, "/internal/v1/local", nil, &old))
	version := uint32(1)
	if old.Rules < catalog.DecoderVersion {
		version++
	}
	return func(s api.Status) bool {
		return len(s.Connectors) > 0 && s.Healthy && len(s.Warnings) == 0 &&
			!slices.ContainsFunc(s.Connectors, func(c api.Connector) bool { return c.Decision != version })
	}
}

// oneNode stops the cluster, and configures another of one node.
func (r *trial) oneNode(binary string) *rig.Cluster {
	for _, p := range r.cluster.Nodes {
		rig.Check(r, p.Stop())
	}
	dir, err := os.MkdirTemp(r.dir, "one-")
	rig.Check(r, err)
	return r.newCluster(binary, dir, 1)
}

// upgradeOne has a single node of an old release read the entire topic, and opens its directory
// with the current binary.
func (r *trial) upgradeOne(old, today string, upgraded func(api.Status) bool) {
	one := r.oneNode(old)
	defer one.Close()
	one.Timeout = limit
	rig.Check(r, one.Replace("format: json\n    fields", "format: json\n    consumer_group: one-events\n    fields"))
	rig.Check(r, one.Replace("format: json\n    add", "format: json\n    consumer_group: one-latest\n    add"))
	rig.Check(r, one.Nodes[0].Start())
	whole := func(s api.Status) bool {
		var rows int64
		for _, t := range s.Tables {
			rows += t.Rows
		}
		return s.Healthy && rows > 0 && r.reads(s) && lag(s) == 0
	}
	one.AwaitStatus(r, "complete with the old release", whole)
	before := one.Nyala(r, "scan", "events", "--count")
	rig.Check(r, one.Nodes[0].Stop())
	one.Binary = today
	one.Nyala(r, "check", one.Nodes[0].Data)
	rig.Check(r, one.Nodes[0].Start())
	one.AwaitStatus(r, "upgraded", upgraded)
	after := one.Nyala(r, "scan", "events", "--count")
	if after != before || after == "0" {
		r.Errorf("today's release finds %s rows, the old one had %s", after, before)
	}
	one.Nyala(r, "verify", "events")
	r.logf("the directory of one node was opened: %s rows", after)
}

func lag(s api.Status) (records int64) {
	for _, c := range s.Connectors {
		records += c.LagRecords
	}
	return records
}
