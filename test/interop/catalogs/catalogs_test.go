//go:build external

package catalogs

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"nyala/test/internal/rig"
	"nyala/test/internal/self"
)

func TestMain(m *testing.M) { self.Main(m) }

func TestOnSQLite(t *testing.T) { runCases(t, startOnSQLite(t)) }

func TestOnHive(t *testing.T) { runCases(t, startOnHive(t)) }

// runCases runs the cases in turn, because they kill the servers.
func runCases(t *testing.T, c *catalog) {
	reader, binary := startPyIceberg(t), self.Binary(t)

	// These tests otherwise use a mock, which thus cannot differ from the real catalog unnoticed.
	t.Run("protocol", func(t *testing.T) {
		rig.Exec(t, "../../..", "go", "test", "-vet=off", rig.Invariants, "-count", "1", "-run", "^TestREST",
			"./connector/internal/job/icebergcatalog", "-rest", c.url())
	})
	t.Run("changes", func(t *testing.T) { tableChanges(newSite(t, c, reader, binary, "changes")) })
	t.Run("starting over", func(t *testing.T) { startingOver(newSite(t, c, reader, binary, "again")) })
	t.Run("upgrade", func(t *testing.T) {
		upgrade(newSite(t, c, reader, rig.LastRelease(t), "upgraded"), binary)
	})
	t.Run("kills", func(t *testing.T) { kills(newSite(t, c, reader, binary, "kills")) })

	if c.metastore != nil {
		archive := []string{"every: 24h", "every: 24h, keep_dropped: true"}
		t.Run("invalid namespace", func(t *testing.T) { invalidNamespace(newSite(t, c, reader, binary, "web-tracking", archive...)) })
		t.Run("stopped metastore", func(t *testing.T) { stoppedMetastore(newSite(t, c, reader, binary, "stopped", archive...)) })
	}
}

// tableChanges checks that the table, and what its owner has set, survive each kind of change.
func tableChanges(s *site) {
	s.put(1, 0, "a")
	s.awaitExport()
	s.watch()

	properties := object{"comment": "page views", "read.split.target-size": "268435456"}
	update := object{"requirements": []object{}, "updates": []object{{"action": "set-properties", "updates": properties}}}
	rig.Check(s.t, s.catalog.call(http.MethodPost, s.route(), update, nil))
	s.reader.do(s.t, object{"url": s.catalog.url(), "table": s.namespace + ".events", "column": "url", "text": "without its query"})

	const url = "      - {name: url, type: string}\n"
	for i, change := range []func(){
		func() {},
		func() { s.put(1, 0, "updated") },
		func() { s.change(url, url+"      - {name: added, type: int64, nullable: true}\n") },
		func() { s.change("old, type: int32", "old, type: int64") },
		func() {
			s.definition = strings.Replace(s.definition, "      - {name: old, type: int64, nullable: true}\n", "", 1)
			s.change("    hash:", "    dropped_columns: [old]\n    hash:")
		},
		func() {
			s.Nyala(s.t, "delete", "events", "--where", "id = 1", "--purge", "--yes")
			delete(s.rows, 1)
			s.wantRows()
			s.wantIntactSnapshots()
		},
		func() { s.change("primary_key: [id, at]", "primary_key: [at, id]", "--rebuild") },
		func() { s.put(1, 0, "rebuilt") },
	} {
		change()
		s.put(10+i, i, "b")
		r := s.export()
		for key, want := range properties {
			if r.Properties[key] != want {
				s.t.Errorf("after change %d, the property %s is %q", i, key, r.Properties[key])
			}
		}
		if len(r.Comments) != 1 || r.Comments["url"] != "without its query" {
			s.t.Errorf("after change %d, the comments are %q", i, r.Comments)
		}
	}
	s.wantFewFiles()
}

// wantIntactSnapshots checks that the catalog lists no snapshot that the export has deleted.
func (s *site) wantIntactSnapshots() {
	var table struct {
		Metadata struct {
			Snapshots []struct {
				List string `json:"manifest-list"`
			}
		}
	}
	rig.Check(s.t, s.catalog.call(http.MethodGet, s.route(), nil, &table))
	for _, snapshot := range table.Metadata.Snapshots {
		_, err := os.Stat(strings.TrimPrefix(snapshot.List, "file://"))
		rig.Check(s.t, err)
	}
}

// wantFewFiles allows the catalog's last two files, a checksum and a copy.
func (s *site) wantFewFiles() {
	s.t.Helper()
	if own, misplaced := s.files("catalog/*"), s.files("metadata/[0-9]*.metadata.json"); len(own) > 4 || len(misplaced) > 0 {
		s.t.Errorf("old files are left: %q and %q", own, misplaced)
	}
}

func startingOver(s *site) {
	for id := range 3 {
		s.put(id, 0, "a")
		s.awaitExport()
	}
	rig.Check(s.t, os.RemoveAll(filepath.Join(s.lake, "events")))
	for id := range 2 {
		s.put(id, 0, "b")
		s.export()
	}
}

// upgrade continues an export that the last release has registered.
func upgrade(s *site, binary string) {
	for id := range 3 {
		s.put(id, id, "old")
		s.awaitExport()
	}
	s.watch()

	rig.Check(s.t, s.Nodes[0].Stop())
	s.Binary = binary
	s.Start(s.t, s.Nodes...)
	s.put(0, 0, "new")
	s.awaitExport()
	for id := range 2 {
		s.put(10+id, id, "new")
		s.export()
	}
	s.wantFewFiles()
}

// kills kills the node or a server as soon as a registration has written a file. That is either the
// node's copy, or the file of the catalog's commit.
func kills(s *site) {
	s.put(0, 0, "a")
	s.awaitExport()
	s.watch()

	victims := []*javaServer{nil, s.catalog.javaServer} // nil is the node
	if s.catalog.metastore != nil {
		victims = append(victims, s.catalog.metastore)
	}
	for _, victim := range victims {
		for _, pattern := range []string{"catalog/*-nyala-*", "catalog/?????-*"} {
			s.put(len(s.rows), 0, "b")
			newest := func() string { all := append([]string{""}, s.files(pattern)...); return all[len(all)-1] }
			before, exported := newest(), make(chan error)
			go func() { exported <- s.tryExport() }()
			rig.Wait{Timeout: s.Timeout, Every: 100 * time.Microsecond}.Await(s.t, "a new file", func() error {
				return rig.Expect(newest() != before, "the newest is %s", before)
			})

			if victim == nil {
				s.Kill(s.t, s.Nodes...)
			} else {
				victim.Kill()
			}
			s.t.Log("the interrupted export:", <-exported)
			if victim == nil {
				s.Start(s.t, s.Nodes...)
			} else {
				victim.start(s.t)
			}
			s.awaitExport()
		}
	}
	s.export()
	s.wantFewFiles()
}

// invalidNamespace uses a name that Hive rejects. The catalog then deletes each file that it gets.
func invalidNamespace(s *site) {
	dropRangeDuringFailures(s, "the namespace cannot be created")

	rig.Check(s.t, s.Nodes[0].Stop())
	s.namespace = "web_tracking"
	rig.Check(s.t, s.Replace("web-tracking", s.namespace))
	s.Start(s.t, s.Nodes...)
	s.awaitExport()
}

func stoppedMetastore(s *site) {
	s.put(0, 10, "registered")
	s.awaitExport()

	s.catalog.metastore.Kill()
	dropRangeDuringFailures(s, "answers 500")
	s.catalog.metastore.start(s.t)
	s.awaitExport()
	s.wantFewFiles()
}

// dropRangeDuringFailures lets retention drop a range whose last rows no catalog has seen, so that the
// archive has their only copy.
func dropRangeDuringFailures(s *site, failure string) {
	s.put(1, 0, "stays")
	for id := 2; id < 6; id++ {
		s.put(id, 10, fmt.Sprint("archived", id))
		s.wantFailure(failure)
	}
	s.change("retain: 30d", "retain: 5d")
	s.AwaitCount(s.t, "events", 1)
	s.wantFailure(failure)
	s.wantFewFiles()
}
