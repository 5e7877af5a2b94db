//go:build kafka

package acceptance

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"nyala/connector/api"
	"nyala/test/kafka"
)

// release is a version whose data and nodes today's must get along with.
type release struct {
	commit string
	files  int // DiskRowSets that a node has at least when the upgrade begins
}

var releases = []release{
	{"9e26a73", 2000},  // the first one
	{"ae27b39", 0},     // before tablets slept
	{"3eec91b", 0},     // before replicas moved by themselves
	{"f31ee6e", 0},     // before other formats than JSON
	{NewestRelease, 0}, // format 5 of the catalog
}

// build builds the release from the repository's history.
func (r release) build(t *testing.T, dir string) string {
	t.Helper()
	binary, err := BuildRelease(dir, r.commit)
	if err != nil {
		t.Fatal(err)
	}
	return binary
}

// leaveSmallFiles has the first release write the files of days within a minute. For that time the
// nodes run a build of it that flushes each entry.
func (r *trial) leaveSmallFiles(files int) {
	source, plain, hasty := filepath.Join(r.dir, "before"), r.cluster.Binary, filepath.Join(r.dir, "nyala-hasty")
	name := filepath.Join(source, "store", "manager.go")
	text, err := os.ReadFile(name)
	r.must(err)
	r.must(os.WriteFile(name, bytes.Replace(text, []byte("min(64<<20, o.MemoryBytes/8)"), []byte("1"), 1), 0o644))
	_, err = runIn(source, "go", "build", "-trimpath", "-o", hasty, ".")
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
	names, _ := filepath.Glob(filepath.Join(p.Data, "tablets", "*", "*[0-9].parquet")) // the pattern is a good one
	return len(names)
}

// merged tells whether no replica has many DiskRowSets.
func merged(s api.Status) bool {
	return s.Healthy && !slices.ContainsFunc(s.Tablets, func(t api.Tablet) bool {
		return slices.ContainsFunc(t.Replicas, func(r api.Replica) bool { return r.DiskRowSets > 10 })
	})
}

// TestUpgradeWithRealKafka has nodes of each release replaced by today's one after the other, under
// load: every committed record is one row all the same, and when the last node is new the newest
// rules come into force. Then the data directory of a single node that the release wrote is opened by
// today's.
func TestUpgradeWithRealKafka(t *testing.T) {
	for _, from := range releases {
		t.Run(from.commit, func(t *testing.T) { upgrade(t, from) })
	}
}

func upgrade(t *testing.T, from release) {
	if err := FindRelease(from.commit); err != nil {
		t.Skip(err)
	}
	r := beginWith(t, 1, 4, policySkip, kafka.CompactSeed, from.build)
	before, today := r.cluster.Binary, build(t, r.dir)
	if from.files > 0 {
		r.leaveSmallFiles(from.files)
	}
	steps := []step{{name: "the old release alone", do: calm}}
	for _, p := range r.cluster.Nodes {
		steps = append(steps, step{name: "upgrade " + p.ID, do: func(r *trial) {
			r.must(p.Stop())
			r.cluster.Binary = today // of what is started from here on, and of commands
			r.must(p.Start())
			r.await("healthy", func(s api.Status) bool { return s.Healthy })
		}})
	}
	r.run(steps, 100_000)
	r.await("going by the newest rules", isUpgraded)
	r.await("merged", merged)
	r.settle()
	r.finish()
	r.upgradeOne(from, before, today)
}

// isUpgraded tells whether all connectors go by the newest rules, and nothing is left to say of the upgrade.
func isUpgraded(s api.Status) bool {
	for _, c := range s.Connectors {
		if c.Decision != 2 { // every release has older rules, so the upgrade brings one settings version
			return false
		}
	}
	return len(s.Connectors) > 0 && s.Healthy && len(s.Warnings) == 0
}

// upgradeOne has one node of an old release read the whole topic, and opens its directory with today's.
func (r *trial) upgradeOne(from release, old, today string) {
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
		return s.Healthy && s.Tables[0].Rows+s.Tables[1].Rows+s.Tables[2].Rows > 0 && r.reads(s) && lag(s) == 0
	}
	_, err = one.Await(r.ctx, "whole with the old release", whole)
	r.must(err)
	before, err := one.Run(r.ctx, 0, "scan", "events", "--count")
	r.must(err)
	r.must(one.Nodes[0].Stop())
	one.Binary = today
	if out, err := exec.Command(today, "check", one.Nodes[0].Data).CombinedOutput(); err != nil {
		r.Fatalf("nyala check of what release %s wrote: %v\n%s", from.commit, err, out)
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
