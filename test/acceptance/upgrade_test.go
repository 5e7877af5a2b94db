//go:build kafka

package acceptance

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"nyala/connector/api"
	"nyala/ingest/decode"
	"nyala/test/kafka"
)

// release returns a function for beginWith that builds a release.
func release(commit string) func(*testing.T, string) string {
	return func(t *testing.T, _ string) string {
		t.Helper()
		binary, err := BuildRelease(commit)
		if err != nil {
			t.Fatal(err)
		}
		return binary
	}
}

// leaveSmallFiles has release 0.1.0 write days' worth of files within a minute, by temporarily
// running a build of it that flushes every entry.
func (r *trial) leaveSmallFiles(files int) {
	plain := r.cluster.Binary
	hasty, err := BuildRelease(FirstRelease, Patch{"store/manager.go", "min(64<<20, o.MemoryBytes/8)", "1"})
	r.must(err)
	r.restartWith(hasty)
	for r.cluster.Nodes[0].files() < files {
		_, err := r.producer.Transaction(r.ctx, 40, true)
		r.must(err)
	}
	r.restartWith(plain)
	r.logf("n1 has %d DiskRowSets", r.cluster.Nodes[0].files())
}

func (r *trial) restartWith(binary string) {
	r.cluster.Binary = binary
	for _, p := range r.cluster.Nodes {
		r.must(p.Stop())
		r.must(p.Start())
		r.await("healthy", func(s api.Status) bool { return s.Healthy && r.reads(s) })
	}
}

// files counts the DiskRowSets of a node.
func (p *Process) files() int {
	names, _ := filepath.Glob(filepath.Join(p.Data, "tablets", "*", "*[0-9].parquet")) // the pattern is valid
	return len(names)
}

// compacted reports whether no replica has many DiskRowSets.
func compacted(s api.Status) bool {
	return s.Healthy && !slices.ContainsFunc(s.Tablets, func(t api.Tablet) bool {
		return slices.ContainsFunc(t.Replicas, func(r api.Replica) bool { return r.DiskRowSets > 10 })
	})
}

// TestUpgradeFromLastRelease replaces the nodes of the previous release one at a time, under load.
// Nodes of both releases ingest and hold the same rows meanwhile, and in the end every committed
// record is one row. Then a new cluster restores a backup that the previous release wrote, and a
// single node is upgraded.
func TestUpgradeFromLastRelease(t *testing.T) {
	t.Parallel() // it mostly waits for processes
	r := beginWith(t, 1, 4, policySkip, kafka.CompactSeed, release(NewestRelease), func(r *trial) {
		r.allowBackups(r.cluster)
		r.must(r.cluster.Replace("\nconnectors:\n", revisedTable+"\nconnectors:\n"))
	})
	old, today, upgraded := r.cluster.Binary, build(t, r.dir), r.upgradedFromRunning()
	revised := &revisions{trial: r, rounds: map[int]int{}}
	revised.revise()
	r.nyala("backup", "create", "--to", r.vault()) // it flushes, so the next round leaves dead rows in files
	revised.revise()
	r.run([]step{{name: "the old release alone", do: calm}}, 20_000)
	r.compareOffsets()
	saved := r.rows(0)
	r.nyala("backup", "create", "--to", r.vault())

	var steps []step
	for _, p := range r.cluster.Nodes {
		steps = append(steps, step{name: "upgrade " + p.ID, do: func(r *trial) {
			r.must(p.Stop())
			r.cluster.Binary = today // for nodes started from now on, and for commands
			r.must(p.Start())
			r.awaitAllIngest()
			r.await("agreed that the nodes' files are equal", func(s api.Status) bool {
				return s.Healthy && !strings.Contains(fmt.Sprint(s.Warnings), "files differ")
			})
			revised.revise()
			r.compareNodes()
		}})
	}
	r.run(steps, 45_000)
	r.await("upgraded", upgraded)
	r.restartWith(today) // opens what the new format has stored
	revised.revise()
	r.awaitAndCompare()
	r.finish()
	for _, p := range r.cluster.Nodes {
		if len(p.exits) > 0 {
			r.Errorf("%s exited during the upgrade: %v", p.ID, p.exits)
		}
	}
	r.restore(saved)
	r.upgradeOne(old, today, upgraded)
}

const revisedTable = `
  - {name: revised, columns: [{name: id, type: int64}, {name: round, type: "decimal(9,0)"}], primary_key: [id], hash: {buckets: 2}}`

// revisions is the model of the table revised.
type revisions struct {
	*trial
	round  int
	rounds map[int]int // by id
}

// revise upserts and deletes some rows, and compares the table on every node with the model.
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
	r.must(os.WriteFile(file, upserts, 0o644))
	r.nyala("load", "revised", file, "--op", "upsert")
	r.nyala("delete", "revised", "--where", fmt.Sprintf("id >= %d and id < %d", low, high), "--yes")
	for i, p := range r.cluster.Nodes {
		got, err := r.cluster.Run(r.ctx, i, "scan", "revised", "--order", "key", "--format", "csv")
		r.must(err)
		if !slices.Equal(got, want) {
			r.Fatalf("after round %d, the table revised on %s differs from its model:\n%s", r.round, p.ID, got)
		}
	}
}

// awaitAllIngest waits until the cluster is healthy, and each node has advanced the checkpoint of a
// partition that it owns.
func (r *trial) awaitAllIngest() {
	type owned struct {
		node, connector string
		partition       int32
	}
	first, advanced := map[owned]int64{}, map[string]bool{}
	r.await("ingesting on every node", func(s api.Status) bool {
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
func (r *trial) compareNodes() {
	at := fmt.Sprint(time.Now().UnixMicro())
	want := r.rows(0, "--at", at)
	for i, p := range r.cluster.Nodes[1:] {
		if got := r.rows(i+1, "--at", at); !slices.Equal(got, want) {
			r.Fatalf("at %s, the %d rows on %s differ from the %d on n1", at, len(got), p.ID, len(want))
		}
	}
	r.logf("all nodes have the same %d rows", len(want))
}

// rows returns the rows of all tables in key order, as a node reads them.
func (r *trial) rows(node int, flags ...string) (lines []string) {
	for _, table := range []string{"events", "latest", "revised"} {
		out, err := r.cluster.Run(r.ctx, node, append([]string{"scan", table, "--order", "key", "--format", "ndjson"}, flags...)...)
		r.must(err)
		if len(out) == 0 {
			r.Fatalf("table %s has no rows", table)
		}
		lines = slices.AppendSeq(lines, strings.Lines(string(out)))
	}
	return lines
}

// nyala runs a command on the first node.
func (r *trial) nyala(args ...string) {
	r.Helper()
	_, err := r.cluster.Run(r.ctx, 0, args...)
	r.must(err)
}

func (r *trial) vault() string { return filepath.Join(r.dir, "vault") }

func (r *trial) allowBackups(c *Cluster) {
	r.must(c.Replace("\nnode:\n", fmt.Sprintf("\nnode:\n  destinations: ['%s']\n", r.vault())))
}

// restore replaces the stopped cluster with a new one of one node, and restores the backup there.
// It must have exactly the saved rows, and then read the rest of the topic.
func (r *trial) restore(saved []string) {
	r.cluster = r.oneNode(r.cluster.Binary)
	r.allowBackups(r.cluster)
	r.must(r.cluster.Replace(Config[strings.Index(Config, "\ntables:"):], "\n"))
	r.must(r.cluster.Nodes[0].Start())
	r.await("healthy", func(s api.Status) bool { return s.Healthy })
	r.nyala("restore", "--from", r.vault(), "--yes")
	if got := r.rows(0); !slices.Equal(got, saved) {
		r.Fatalf("the %d restored rows differ from the %d in the backup", len(got), len(saved))
	}
	r.logf("the backup of the old release was restored: %d rows", len(saved))
	r.nyala("connector", "resume", "app-events")
	r.nyala("connector", "resume", "latest")
	r.compareOffsets()
	r.awaitAndCompare()
}

// TestUpgradeFromOlderReleases upgrades three nodes of each release that has no rolling upgrade.
// Every mix with the new binary is rejected, and loses nothing. All nodes stop, one by SIGKILL, and
// start with the new binary. Then it upgrades a single node.
func TestUpgradeFromOlderReleases(t *testing.T) {
	for _, commit := range []string{FirstRelease, SecondRelease, ThirdRelease, FourthRelease} {
		t.Run(commit, func(t *testing.T) {
			r := beginWith(t, 1, 4, policySkip, kafka.CompactSeed, release(commit))
			old, today, upgraded := r.cluster.Binary, build(t, r.dir), r.upgradedFromRunning()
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
			r.await("upgraded", upgraded)
			r.await("compacted", compacted)
			r.awaitAndCompare()
			r.finish()
			r.upgradeOne(old, today, upgraded)
		})
	}
}

const wayOut = " is too old for a rolling upgrade, which needs data format 8: stop all nodes, then start them all with the new binary"

// startWith starts a node with a binary. Commands keep theirs.
func (r *trial) startWith(p *Process, binary string) {
	commands := r.cluster.Binary
	r.cluster.Binary = binary
	r.must(p.Start())
	r.cluster.Binary = commands
}

// awaitReason waits until the status of the first running node has a reason with the given words.
func (r *trial) awaitReason(words string) {
	r.await("saying "+words, func(s api.Status) bool {
		return slices.ContainsFunc(s.Reasons, func(reason string) bool { return strings.Contains(reason, words) })
	})
}

// newAmongOld attempts a rolling upgrade, and undoes it. The old nodes pass on what the new one
// says.
func (r *trial) newAmongOld(old, today string) {
	p := r.cluster.Nodes[2]
	r.must(p.Stop())
	r.startWith(p, today)
	r.awaitReason("the nyala on n1, n2" + wayOut)
	r.must(p.Stop())
	r.startWith(p, old)
	r.await("healthy", func(s api.Status) bool { return s.Healthy && r.reads(s) })
}

// stopAndUpgrade stops all nodes, and starts them with the new binary. At first one node still has
// the old binary, which stops the new one that was already running.
func (r *trial) stopAndUpgrade(old, today string) {
	n1, n2, n3 := r.cluster.Nodes[0], r.cluster.Nodes[1], r.cluster.Nodes[2]
	n1.Kill()
	r.must(n2.Stop())
	r.must(n3.Stop())
	r.cluster.Binary = today
	r.must(n3.Start())
	r.await("with n3 waiting for the others", func(s api.Status) bool {
		return len(s.Nodes) == 3 && s.Nodes[2].Reason == "it waits for a quorum"
	})
	r.startWith(n1, old)
	r.await("without n3", func(api.Status) bool { return !n3.Running() })
	if _, died := n3.Died(); !died || !strings.Contains(n3.Tail(), "the nyala on n1"+wayOut) {
		r.Fatalf("n3 exited without the way out:\n%s", n3.Tail())
	}
	n1.Kill()
	for _, p := range r.cluster.Nodes {
		r.must(p.Start())
	}
	r.await("healthy", func(s api.Status) bool { return s.Healthy && r.reads(s) })
}

// oldAmongNew starts the old binary on an upgraded directory, and then the new one again.
func (r *trial) oldAmongNew(old, today string) {
	p := r.cluster.Nodes[2]
	r.must(p.Stop())
	r.startWith(p, old)
	r.await("rejecting n3", func(s api.Status) bool {
		return !p.Running() || strings.Contains(fmt.Sprint(s.Reasons), "an older nyala runs on n3, and the cluster has been upgraded")
	})
	r.logf("the old binary runs: %t; it says:\n%s", p.Running(), p.Tail())
	p.Kill()
	r.startWith(p, today)
	r.await("healthy", func(s api.Status) bool { return s.Healthy && r.reads(s) })
}

// upgradedFromRunning returns a function that reports whether an upgrade from the running release
// is complete: the status does not mention it, and the connectors have a second settings version if
// and only if that release has older decoder rules.
func (r *trial) upgradedFromRunning() func(api.Status) bool {
	var old api.Local
	client := api.Client{Server: r.cluster.Nodes[0].HTTP, HTTP: http.DefaultClient}
	r.must(client.Get(r.ctx, "/internal/v1/local", nil, &old))
	version := uint32(1)
	if decode.Rules(old.Rules) < decode.NewestRules {
		version++
	}
	return func(s api.Status) bool {
		return len(s.Connectors) > 0 && s.Healthy && len(s.Warnings) == 0 &&
			!slices.ContainsFunc(s.Connectors, func(c api.Connector) bool { return c.Decision != version })
	}
}

// oneNode stops the cluster, and configures another of one node.
func (r *trial) oneNode(binary string) *Cluster {
	for _, p := range r.cluster.Nodes {
		r.must(p.Stop())
	}
	dir, err := os.MkdirTemp(r.dir, "one-")
	r.must(err)
	one, err := New(binary, dir, r.broker.Addr(), 1)
	r.must(err)
	return one
}

// upgradeOne has a single node of an old release read the entire topic, and opens its directory
// with the current binary.
func (r *trial) upgradeOne(old, today string, upgraded func(api.Status) bool) {
	one := r.oneNode(old)
	defer one.Close()
	r.must(one.Replace("format: json\n    fields", "format: json\n    consumer_group: one-events\n    fields"))
	r.must(one.Replace("format: json\n    add", "format: json\n    consumer_group: one-latest\n    add"))
	r.must(one.Nodes[0].Start())
	whole := func(s api.Status) bool {
		var rows int64
		for _, t := range s.Tables {
			rows += t.Rows
		}
		return s.Healthy && rows > 0 && r.reads(s) && lag(s) == 0
	}
	_, err := one.Await(r.ctx, "complete with the old release", whole)
	r.must(err)
	before, err := one.Run(r.ctx, 0, "scan", "events", "--count")
	r.must(err)
	r.must(one.Nodes[0].Stop())
	one.Binary = today
	if out, err := exec.Command(today, "check", one.Nodes[0].Data).CombinedOutput(); err != nil {
		r.Fatalf("nyala check of what the old release wrote: %v\n%s", err, out)
	}
	r.must(one.Nodes[0].Start())
	_, err = one.Await(r.ctx, "upgraded", upgraded)
	r.must(err)
	after, err := one.Run(r.ctx, 0, "scan", "events", "--count")
	r.must(err)
	if string(after) != string(before) || strings.TrimSpace(string(after)) == "0" {
		r.Errorf("today's release finds %s rows, the old one had %s", after, before)
	}
	_, err = one.Run(r.ctx, 0, "verify", "events")
	r.must(err)
	r.logf("the directory of one node was opened: %s rows", strings.TrimSpace(string(after)))
}

func lag(s api.Status) (records int64) {
	for _, c := range s.Connectors {
		records += c.LagRecords
	}
	return records
}
