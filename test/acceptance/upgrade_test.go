//go:build kafka

package acceptance

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"nyala/connector/api"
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

// leaveSmallFiles has release 9e26a73 write days' worth of files within a minute, by temporarily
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
	r.say("n1 has %d DiskRowSets", r.cluster.Nodes[0].files())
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
// Every committed record is still one row, and the newest rules take effect after the last node. Then
// it upgrades a single node.
func TestUpgradeFromLastRelease(t *testing.T) {
	r := beginWith(t, 1, 4, policySkip, kafka.CompactSeed, release(NewestRelease))
	before, today := r.cluster.Binary, build(t, r.dir)
	steps := []step{{name: "the old release alone", do: calm}}
	for _, p := range r.cluster.Nodes {
		steps = append(steps, step{name: "upgrade " + p.ID, do: func(r *trial) {
			r.must(p.Stop())
			r.cluster.Binary = today // for nodes started from now on, and for commands
			r.must(p.Start())
			r.await("healthy", func(s api.Status) bool { return s.Healthy })
		}})
	}
	r.run(steps, 100_000)
	r.finishUpgrade(before, today)
}

// TestUpgradeFromFirstRelease upgrades three nodes of the first release, with thousands of small
// files. A rolling upgrade is rejected, and can be undone. Then all nodes stop, one by SIGKILL, and
// start with the new binary. Then it upgrades a single node.
func TestUpgradeFromFirstRelease(t *testing.T) {
	r := beginWith(t, 1, 4, policySkip, kafka.CompactSeed, release(FirstRelease))
	before, today := r.cluster.Binary, build(t, r.dir)
	r.leaveSmallFiles(2000)
	r.run([]step{
		{name: "the old release alone", do: calm},
		{name: "a rolling upgrade is rejected", do: func(r *trial) {
			p := r.cluster.Nodes[2]
			r.must(p.Stop())
			r.cluster.Binary = today
			r.must(p.Start())
			r.cluster.Binary = before
			r.await("rejected", func(api.Status) bool {
				return strings.Contains(p.Tail(), "the nyala on n1, n2 is too old for a rolling upgrade")
			})
			r.must(p.Stop())
			r.must(p.Start())
			r.await("healthy", func(s api.Status) bool { return s.Healthy && r.reads(s) })
		}},
		{name: "all nodes stop, and start with the new binary", do: func(r *trial) {
			r.cluster.Nodes[0].Kill()
			for _, p := range r.cluster.Nodes[1:] {
				r.must(p.Stop())
			}
			r.cluster.Binary = today
			for _, p := range r.cluster.Nodes {
				r.must(p.Start())
			}
			r.await("healthy", func(s api.Status) bool { return s.Healthy })
		}},
		{name: "the new release alone", do: calm},
	}, 100_000)
	r.finishUpgrade(before, today)
}

// finishUpgrade checks the upgraded cluster against the topic, and then upgrades a single node.
func (r *trial) finishUpgrade(before, today string) {
	r.await("going by the newest rules", isUpgraded)
	r.await("compacted", compacted)
	r.settle()
	r.finish()
	r.upgradeOne(before, today)
}

// isUpgraded reports whether all connectors use the newest rules, and the status no longer mentions
// the upgrade.
func isUpgraded(s api.Status) bool {
	for _, c := range s.Connectors {
		if c.Decision != 2 { // every release has older rules, so the upgrade adds one settings version
			return false
		}
	}
	return len(s.Connectors) > 0 && s.Healthy && len(s.Warnings) == 0
}

// upgradeOne has a single node of an old release read the entire topic, and opens its directory
// with the current binary.
func (r *trial) upgradeOne(old, today string) {
	for _, p := range r.cluster.Nodes {
		r.must(p.Stop())
	}
	dir := filepath.Join(r.dir, "one")
	r.must(os.Mkdir(dir, 0o755))
	one, err := New(old, dir, r.broker.Addr(), 1)
	r.must(err)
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
	_, err = one.Await(r.ctx, "complete with the old release", whole)
	r.must(err)
	before, err := one.Run(r.ctx, 0, "scan", "events", "--count")
	r.must(err)
	r.must(one.Nodes[0].Stop())
	one.Binary = today
	if out, err := exec.Command(today, "check", one.Nodes[0].Data).CombinedOutput(); err != nil {
		r.Fatalf("nyala check of what the old release wrote: %v\n%s", err, out)
	}
	r.must(one.Nodes[0].Start())
	_, err = one.Await(r.ctx, "going by the newest rules", isUpgraded)
	r.must(err)
	after, err := one.Run(r.ctx, 0, "scan", "events", "--count")
	r.must(err)
	if string(after) != string(before) || strings.TrimSpace(string(after)) == "0" {
		r.Errorf("today's release finds %s rows, the old one had %s", after, before)
	}
	_, err = one.Run(r.ctx, 0, "verify", "events")
	r.must(err)
	r.say("the directory of one node was opened: %s rows", strings.TrimSpace(string(after)))
}

func lag(s api.Status) (records int64) {
	for _, c := range s.Connectors {
		records += c.LagRecords
	}
	return records
}
