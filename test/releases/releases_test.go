package releases

import (
	"encoding/json"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"nyala/connector/api"
	"nyala/test/internal/rig"
	"nyala/test/internal/self"
)

var versions = []string{"0.1.0", "0.2.0", "0.3.0", "0.4.0", "0.5.0", "0.6.0", "0.7.0"}

func TestMain(m *testing.M) { self.Main(m) }

func TestFixtures(t *testing.T) {
	if testing.Short() {
		t.Skip("it starts nodes")
	}
	binary := self.Binary(t)
	for _, version := range versions {
		t.Run(version+"-stopped", func(t *testing.T) { unpack(t, version+"-stopped").checkDirectories(binary) })
		t.Run(version+"-killed", func(t *testing.T) { unpack(t, version+"-killed").checkDirectories(binary) })
		if version >= "0.3.0" {
			t.Run(version+"-backup", func(t *testing.T) { unpack(t, version+"-stopped").checkBackup(binary) })
		}
	}
}

// unpack makes a test parallel, because it mostly waits for nodes, and gives it a fixture.
func unpack(t *testing.T, name string) *fixture {
	t.Parallel()
	f := newFixture(t, name)
	rig.Unpack(t, f.archive(), f.dir)
	return f
}

// checkDirectories starts the working tree on the release's directories, with the release's file.
func (f *fixture) checkDirectories(binary string) {
	f.configure(binary, math.MaxInt, string(f.read("definition.yaml")))
	for _, node := range f.cluster.Nodes {
		f.cluster.Nyala(f, "check", node.Data)
	}
	if !f.isKilled {
		f.wantIceberg("saved")
	}

	// Kafka does not respond yet, so each row comes from the directories.
	f.cluster.Start(f, f.cluster.Nodes...)
	f.wantStored()
	if !f.isKilled {
		f.checkOldExports()
	}

	f.continueReading()
	f.wantContinued(f.expectedTables("continued"))
	if !f.isKilled {
		f.checkContinuedExports()
	}

	// What the working tree has converted must open too.
	for _, table := range f.expectedTables("continued") {
		f.cluster.Nyala(f, "tablet", "flush", table)
	}
	f.cluster.Nyala(f, "tablet", "compact", "events")
	f.stop()
	f.cluster.Start(f, f.cluster.Nodes...)
	f.wantContinued(f.expectedTables("continued"))
	f.checkColdWrites()
}

// checkBackup restores the release's backup in a new cluster, which then reads the rest of the topics.
func (f *fixture) checkBackup(binary string) {
	rig.Check(f, os.RemoveAll(f.path("data")))
	rig.Check(f, os.RemoveAll(f.path("destinations", "cold")))
	f.configure(binary, math.MaxInt, "")
	f.startBroker()
	f.cluster.Start(f, f.cluster.Nodes...)
	f.cluster.AwaitHealthy(f)

	backups := f.path("destinations", "backups")
	f.cluster.Nyala(f, "backup", "verify", "--from", backups)
	f.cluster.Nyala(f, "restore", "--from", backups, "--yes")
	for _, table := range f.expectedTables("saved") {
		f.wantEqual(table, f.rows(f.cluster.Any(), table), f.expected("saved", table))
	}

	for _, connector := range f.connectors() {
		f.cluster.Nyala(f, "connector", "resume", connector)
	}
	f.continueReading()
	f.wantContinued(append(f.connectors(), deadLetters))
}

// wantStored compares each node's tables with the rows that they had under the release.
func (f *fixture) wantStored() {
	for _, table := range f.expectedTables("stored") {
		for _, node := range f.cluster.Nodes {
			got := f.rows(node, table)
			wasLoaded := f.isKilled && (table == deadLetters || slices.Contains(f.connectors(), table))
			if wasLoaded {
				f.wantAll(table+" on "+node.ID, got, f.expected("stored", table))
			} else {
				f.wantEqual(table+" on "+node.ID, got, f.expected("stored", table))
			}
		}
	}
}

// continueReading produces the later records, and waits until the connectors have read them.
func (f *fixture) continueReading() {
	if f.broker == nil {
		f.startBroker()
	}
	var later []record
	rig.Check(f, json.Unmarshal(f.read("later.json"), &later))
	rig.Check(f, f.produce(later))

	continuing := slices.DeleteFunc(f.connectors(), f.mustStop)
	f.awaitCommits(continuing)
	for _, table := range continuing {
		f.cluster.Nyala(f, "verify", table)
	}
}

// wantContinued compares each node's tables with what the release has made of all records.
func (f *fixture) wantContinued(tables []string) {
	for _, table := range tables {
		for _, node := range f.cluster.Nodes {
			got, want := f.rows(node, table), f.expected("continued", table)
			if !f.mustStop(table) {
				f.wantEqual(table+" on "+node.ID, got, want)
				continue
			}

			// A stopped connector keeps its rows, and adds no later record.
			if len(got) >= len(want) {
				f.Errorf("%s on %s has %d rows, so its connector has not stopped", table, node.ID, len(got))
			}
			f.wantAll("what the release has made of "+table, want, got)
			f.wantAll(table+" on "+node.ID, got, f.expected(f.firstStage(), table))
		}
	}
}

// mustStop reports whether a connector has edition 1, and keys that the present decoder could change.
func (f *fixture) mustStop(connector string) bool {
	switch connector {
	case "zoned_keys", "default_keys":
		return true
	case "shared_keys", "time_keys":
		return f.minor >= 7 && !f.isKilled // their settings in the other fixtures are safe
	}
	return false
}

// firstStage returns the earliest stage for which the fixture lists rows.
func (f *fixture) firstStage() string {
	if f.isKilled {
		return "stored"
	}
	return "saved"
}

// checkColdWrites deletes rows of a cold object, and adds a row to its range.
func (f *fixture) checkColdWrites() {
	if !f.has("expected", "stored", "aged") {
		return
	}
	f.cluster.AwaitStatus(f, "with cold ranges", func(s api.Status) bool {
		return slices.ContainsFunc(s.Tables, func(t api.Table) bool { return t.Name == "aged" && t.ColdBytes > 0 })
	})

	const (
		deleted = `{"day":"2025-12-01T00:00:00Z","id":99}` + "\n"
		added   = `{"day":"2025-12-01T00:00:00Z","id":990}` + "\n"
	)
	f.cluster.Nyala(f, "delete", "aged", "--where", "id = 99", "--yes")
	f.post("/api/v1/tables/aged/rows", nil, added)

	want := f.expected("stored", "aged")
	want[slices.Index(want, deleted)] = added
	if !f.isKilled {
		f.moveColdRow()
	}
	for _, node := range f.cluster.Nodes {
		f.wantEqual("aged on "+node.ID, f.rows(node, "aged"), want)
	}
}

// moveColdRow writes a new object beside the release's, none of which may look foreign.
func (f *fixture) moveColdRow() {
	if f.minor >= 7 {
		f.cluster.Nyala(f, "unsafe", "claim-cold", "--yes") // on another machine, the cluster looks like a copy
	}
	f.offload()

	var swept api.ColdSweep
	rig.Check(f, json.Unmarshal([]byte(f.cluster.Nyala(f, "tablet", "sweep", "--json")), &swept))
	if len(swept.Destinations) != 1 || len(swept.Unknown) > 0 {
		f.Errorf("got %+v, want one destination without unknown objects", swept)
	}
}

func (f *fixture) connectors() []string { return connectorsOf(string(f.read("definition.yaml"))) }

func (f *fixture) expectedTables(stage string) (tables []string) {
	for _, entry := range rig.Must(os.ReadDir(f.path("expected", stage))) {
		tables = append(tables, entry.Name())
	}
	return tables
}

func (f *fixture) expected(stage, table string) []string {
	return slices.Collect(strings.Lines(string(f.read(filepath.Join("expected", stage, table)))))
}

// wantEqual compares two sorted lists of rows.
func (f *fixture) wantEqual(what string, got, want []string) {
	f.Helper()
	if !slices.Equal(got, want) {
		f.Errorf("%s: got %d rows, want %d\nmissing: %s\nunexpected: %s", what, len(got), len(want), lacking(got, want), lacking(want, got))
	}
}

// wantAll checks that a sorted list of rows has at least the wanted ones.
func (f *fixture) wantAll(what string, got, want []string) {
	f.Helper()
	if missing := lacking(got, want); len(missing) > 0 {
		f.Errorf("%s lacks rows: %s", what, missing)
	}
}

// lacking returns the first few of the wanted rows that a sorted list lacks.
func lacking(list, wanted []string) (missing []string) {
	for _, row := range wanted {
		if _, found := slices.BinarySearch(list, row); !found && len(missing) < 3 {
			missing = append(missing, row)
		}
	}
	return missing
}
