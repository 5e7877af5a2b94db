//go:build external

package s3

import (
	"fmt"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"

	"nyala/connector/api"
	"nyala/test/internal/rig"
	"nyala/test/internal/s3server"
)

// TestColdRanges runs its parts in parallel, because most of them wait for minutes.
func TestColdRanges(t *testing.T) {
	l := startLake(t)
	on := func(o s3server.Options, test func(*lake, *testing.T)) func(*testing.T) {
		return func(t *testing.T) { test(l.another(t, o), t) }
	}
	for name, test := range map[string]func(*testing.T){
		"changes":  l.testChanges,
		"requests": l.testRequests,
		"stopped":  func(t *testing.T) { l.testOutage(t, stopped, "connection refused") },
		"hanging":  func(t *testing.T) { l.testOutage(t, hanging, "has not responded") },
		"503":      func(t *testing.T) { l.testOutage(t, unavailable, "SlowDown") },
		"crash":    l.testCrashInAnOutage,
		"lost":     l.testLostObjects,
		"restored": l.testRestoredCluster,
		"copied":   l.testCopiedCluster,
		"large":    l.testTableLargerThanTheDisk,

		"purge-MinIO":                 on(s3server.Options{}, (*lake).testPurge),
		"purge-MinIO-versioned":       on(s3server.Options{Versioned: true}, (*lake).testPurge),
		"purge-SeaweedFS":             on(s3server.Options{SeaweedFS: true}, (*lake).testPurge),
		"purge-SeaweedFS-versioned":   on(s3server.Options{SeaweedFS: true, Versioned: true}, (*lake).testPurge),
		"changes-SeaweedFS-versioned": on(s3server.Options{SeaweedFS: true, Versioned: true}, (*lake).testChanges),
		"restored-SeaweedFS":          on(s3server.Options{SeaweedFS: true}, (*lake).testRestoredCluster),
		"versioning-MinIO":            on(s3server.Options{}, (*lake).testVersioning),
		"versioning-SeaweedFS":        on(s3server.Options{SeaweedFS: true}, (*lake).testVersioning),
		"locked":                      on(s3server.Options{Versioned: true, Locked: true}, (*lake).testLockedBucket),
		"left versions":               on(s3server.Options{Versioned: true}, (*lake).testLeftVersions),
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t)
		})
	}
}

// testChanges changes cold rows in each way. It compares all readers with the model while the
// changes are local, and again when they have moved too.
func (l *lake) testChanges(t *testing.T) {
	definition := strings.Replace(eventsTable, "    primary_key:", `      - {name: hits, type: int32, nullable: true}
      - {name: seen, type: timestamp, nullable: true}
    version_column: version
    hash: {columns: [id], buckets: 2}
    primary_key:`, 1)
	definition = strings.Replace(definition, "history: 1m", "history: 1h", 1) // for which a delete is remembered
	s := l.startSite(t, rig.Options{Nodes: 3, Definition: definition})
	s.columns = append(s.columns, "hits")
	ages := []int{0, 10, 11}
	each := func(from, to int, change func(id int) row) (rows []row) {
		for _, age := range ages {
			for n := from; n < to; n++ {
				rows = append(rows, change(idOf(age, n)))
			}
		}
		return rows
	}
	for _, age := range ages {
		s.fill(age, 5000, 100)
	}
	lastSeen := row{"seen": time.Now().Add(-48 * time.Hour)}
	s.upsert(each(60, 70, func(id int) row { return with(s.rows[id], lastSeen) })...)
	s.upsert(each(20, 30, func(id int) row { return with(s.rows[id], row{"hits": 1}) })...)
	s.offload()
	s.checkSizes()
	s.check("after the offload")

	s.upsert(each(0, 10, func(id int) row { return event(id, 11, 10) })...)
	s.upsert(each(6000, 6010, func(id int) row { return event(id, 1, 10) })...)
	s.send("upsert", each(10, 20, func(id int) row { return event(id, 9, 10) })...) // older than the cold rows
	s.send("merge", each(20, 30, func(id int) row { return with(keyOf(id), row{"version": 12, "note": "merged"}) })...)
	s.expect(each(20, 30, func(id int) row { return with(s.rows[id], row{"version": 12, "note": "merged"}) })...)
	s.send("delete", each(30, 40, func(id int) row { return with(keyOf(id), row{"version": 9}) })...) // likewise
	s.send("delete", each(40, 50, func(id int) row { delete(s.rows, id); return with(keyOf(id), row{"version": 20}) })...)
	s.check("after the writes")
	s.offload()
	s.restart()
	s.send("upsert", each(40, 45, func(id int) row { return event(id, 19, 10) })...) // older than the deletes
	s.upsert(each(45, 50, func(id int) row { return event(id, 21, 10) })...)
	s.check("after the writes have moved")

	definition += "    expire: {column: seen, after: 1m}\n"
	s.apply(definition)
	s.run("delete events --yes --where", "note = 'note3'")
	maps.DeleteFunc(s.rows, func(_ int, r row) bool { return r["seen"] != nil || r["note"] == "note3" })
	s.AwaitCount(s, "events", len(s.rows))
	s.check("after the expiry")

	definition = strings.NewReplacer("{name: note,", "{name: remark, renamed_from: note,", "hits, type: int32", "hits, type: int64",
		"      - {name: payload, type: string, nullable: true}\n", "",
		"    version_column:", "      - {name: added, type: int64, nullable: true}\n    version_column:").Replace(definition)
	s.apply(definition + "    dropped_columns: [payload]\n")
	s.columns = []string{"id", "version", "remark", "hits", "added"}
	for _, r := range s.rows {
		r["remark"] = r["note"]
	}
	s.check("after the columns have changed")
	change := row{"version": 30, "hits": 1 << 40, "added": 7}
	merged := slices.DeleteFunc(each(70, 80, keyOf), func(key row) bool { return s.rows[key["id"].(int)] == nil })
	for _, key := range merged {
		s.send("merge", with(key, change))
		s.expect(with(s.rows[key["id"].(int)], change))
	}
	s.offload()
	s.restart()
	s.check("at the end")

	s.apply(regexp.MustCompile(`cold: \{.*?\}`).ReplaceAllString(definition, "cold: none") + "    dropped_columns: [payload]\n")
	s.Await(s, "the deletion of all objects", func() error {
		left := slices.DeleteFunc(s.versions(), func(v minio.ObjectInfo) bool { return !isColdFile(v.Key) })
		status, _ := s.Any().Run(s.Context(), "status")
		return rig.Expect(len(left) == 0, "%d are left; the status is:\n%s", len(left), status)
	})
	s.restart()
	s.check("after the rows have returned")
}

// checkSizes compares what the commands print with the objects in S3.
func (s *coldSite) checkSizes() {
	cold := total(s.objects())
	status := s.AwaitHealthy(s)
	if table := eventsIn(status); table.ColdBytes != cold {
		s.Errorf("the status has %d cold bytes, and S3 has %d", table.ColdBytes, cold)
	}
	for _, tablet := range status.Tablets {
		if tablet.ColdBytes > 0 && tablet.Bytes*20 > tablet.ColdBytes {
			s.Errorf("tablet %s keeps %d bytes for %d cold ones, want under 5 %%", tablet.ID, tablet.Bytes, tablet.ColdBytes)
		}
	}
	for _, command := range []string{"table list", "table describe events", "status", "tablet list"} {
		out := s.run(command)
		s.Logf("nyala %s\n%s", command, out)
		want := sizeText(cold)
		if command == "tablet list" {
			largest := slices.MaxFunc(status.Tablets, func(a, b api.Tablet) int { return int(a.ColdBytes - b.ColdBytes) })
			want = sizeText(largest.ColdBytes)
		}
		if !strings.Contains(out, want) {
			s.Errorf("nyala %s does not print %s", command, want)
		}
	}
}

// sizeText returns a size between 100 KiB and 1,000 MiB as the commands print it.
func sizeText(bytes int64) string {
	switch kib := float64(bytes) / 1024; {
	case kib < 1000:
		return fmt.Sprintf("%.0f KiB", kib)
	case kib < 100*1024:
		return fmt.Sprintf("%.1f MiB", kib/1024)
	default:
		return fmt.Sprintf("%.0f MiB", kib/1024)
	}
}

// testRequests counts what each operation reads from S3. Each follows a restart, because the caches
// would hide its reads.
func (l *lake) testRequests(t *testing.T) {
	definition := strings.Replace(eventsTable, "grace: 1m", "grace: 1d", 1) + "exports: [{table: events, to: 'LAKE/export', every: 10s}]\n"
	s := l.startSite(t, rig.Options{Nodes: 3, Definition: definition})
	s.fill(0, 1000, 100)
	s.fill(10, 150_000, 200)
	s.offload()
	s.checkSizes()
	s.run("backup create --to LAKE/vault")
	s.awaitExports(2)
	readsNothing := func(what string, operation func()) {
		t.Helper()
		s.front.take()
		operation()
		if reads := s.front.take().objectReads(); len(reads) > 0 {
			t.Errorf("%s reads %d bytes with %d requests, such as %+v", what, reads.bytes(), len(reads), reads[0])
		}
	}
	readsNothing("a restart", func() { s.restart(); s.AwaitHealthy(s) })
	readsNothing("an idle export", func() { s.awaitExports(2) })
	readsNothing("a second backup", func() { s.run("backup create --to LAKE/vault") })
	readsNothing("a node replacement", s.replaceNode)
	readsNothing("a warm query", func() { s.checkDays("in a warm range", 0, 1) })
	s.apply(strings.Split(definition, "exports:")[0])
	for name, read := range readers { // it must fit between the nodes' regular reads of the claims
		s.Await(s, "a warm "+name+" without any request", func() error {
			s.front.take()
			rig.Check(t, read(s, t.Context(), s.Nodes[0], 0, 1))
			all := s.front.take()
			return rig.Expect(len(all) == 0, "got %+v", all)
		})
	}

	s.checkGet("a get", idOf(10, 77_777))
	s.checkLateRow("upsert", event(idOf(10, 50_000), 11, 200))
	s.checkLateRow("merge", with(keyOf(idOf(10, 100_000)), row{"version": 11, "note": "merged"}))
	s.offload()
	s.checkGet("a get among late rows", idOf(10, 77_777))
	s.check("at the end")
}

// awaitExports waits until the scheduled export has succeeded that many more times.
func (s *coldSite) awaitExports(count int) {
	for range count {
		began := time.Now()
		s.AwaitStatus(s, "exported", func(status api.Status) bool {
			return len(status.Exports) == 1 && status.Exports[0].Last != nil && status.Exports[0].Last.Timestamp > began.UnixMicro()
		})
	}
}

func (s *coldSite) replaceNode() {
	old, added := s.Nodes[0], rig.Must(s.Add())
	s.connect(added)
	s.run("node add", added.ID, "--config", s.Config)
	s.Start(s, added)
	s.AwaitReady(s)
	_, err := s.Nodes[1].Run(s.Context(), "node", "replace", old.ID, added.ID, "--yes")
	rig.Check(s, err)
	rig.Check(s, s.TakeOut(old))
	s.AwaitHealthy(s)
}

func (s *coldSite) checkGet(what string, id int) {
	s.restart()
	s.front.delay(time.Second) // so that requests that are sent together overlap on a busy machine too
	defer s.front.delay(0)
	s.front.take()
	rig.Check(s, s.getIDs(s.Context(), s.Nodes[0], id))
	reads := s.front.take().objectReads()
	s.Logf("%s reads %d bytes with %d requests, %d of them in sequence", what, reads.bytes(), len(reads), reads.inSequence())
	if n := reads.inSequence(); n == 0 || n > 3 {
		s.Errorf("%s needs %d requests in sequence, want 1 to 3: %+v", what, n, reads)
	}
}

func (s *coldSite) checkLateRow(op string, r row) {
	s.restart()
	s.front.take()
	s.send(op, r)
	s.expect(with(s.rows[r["id"].(int)], r))
	s.AwaitStatus(s, "done with the late row", func(status api.Status) bool {
		return !slices.ContainsFunc(status.Tablets, func(t api.Tablet) bool {
			return slices.ContainsFunc(t.Replicas, func(r api.Replica) bool { return r.AppliedIndex != t.Replicas[0].AppliedIndex })
		})
	})
	all := s.front.take().objectReads()
	for _, n := range s.Nodes {
		reads := all.where(func(q request) bool { return q.node == n.ID && q.method == http.MethodGet })
		text := fmt.Sprintf("a late %s reads %d bytes with %d requests on %s", op, reads.bytes(), len(reads), n.ID)
		s.Log(text)
		if len(reads) == 0 || reads.bytes() >= 8<<20 {
			s.Errorf("%s, want some, and under 8 MiB", text)
		}
	}
}
