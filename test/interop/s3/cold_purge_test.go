//go:build external

package s3

// Purges, and the search for their rows in all that a server stores.

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/parquet-go/parquet-go"

	"nyala/connector/api"
	"nyala/test/internal/rig"
)

// largeDay is the number of rows of 3,000 bytes whose file needs a multipart upload.
const largeDay = 4000

// testPurge purges rows of complete objects, of an interrupted upload that was repeated, and of one that
// never was.
func (l *lake) testPurge(t *testing.T) {
	s := l.startSite(t, rig.Options{Definition: eventsTable})
	s.fill(10, 1000, 100)
	s.fill(11, largeDay, 3000)
	s.killInUpload()
	s.offload()
	s.fill(12, largeDay, 3000)
	s.killInUpload()

	s.purge("note3")
	s.offload()
	s.purge("note4")
	s.check("after the purges")
	s.AwaitHealthy(t)
}

// killInUpload kills the node while it sends the second part of a file. MinIO is killed too, because it has
// some of its knowledge of unfinished uploads only in memory.
func (s *coldSite) killInUpload() {
	reached := s.front.holdSecondPart()
	offloaded := make(chan struct{})
	go func() {
		defer close(offloaded)
		s.try("tablet offload events")
	}()
	select {
	case <-reached:
	case <-offloaded:
		s.Fatal("the offload has no multipart upload")
	}
	s.Kill(s, s.Nodes...)
	<-offloaded

	if !s.lake.options.SeaweedFS {
		s.lake.restart(s)
	}
	s.interrupted = s.unfinishedUploads()
	if len(s.interrupted) == 0 {
		s.Fatal("the kill has left no unfinished upload")
	}
	s.start()
}

// testLockedBucket purges a row whose versions Object Lock retains, and again when the retention has ended.
func (l *lake) testLockedBucket(t *testing.T) {
	s := l.startSite(t, rig.Options{Definition: eventsTable})
	s.fill(10, 1000, 100)
	s.offload()
	out, err := s.try("delete events --purge --yes --where note='note3'")
	t.Log(out)
	if err == nil || !containsAll(out, "NOT COMPLETE", "Still stored", "old version", "Object Lock") || len(s.search("note3")) == 0 {
		t.Fatalf("got %v, want a purge that says that the old versions are still stored", err)
	}

	mode, end := minio.Governance, time.Now().Add(10*time.Second)
	for _, v := range s.versions() {
		rig.Check(t, l.PutObjectRetention(t.Context(), "lake", v.Key,
			minio.PutObjectRetentionOptions{GovernanceBypass: true, Mode: &mode, RetainUntilDate: &end, VersionID: v.VersionID}))
	}
	time.Sleep(time.Until(end))
	s.purge("note3")
	s.check("after the purge")
	s.AwaitHealthy(t)
}

// testLeftVersions purges rows that only an old version of a deleted object still has. A purge of
// release 0.6.0 has left such versions in a versioned bucket.
func (l *lake) testLeftVersions(t *testing.T) {
	s := l.startSite(t, rig.Options{Definition: eventsTable})
	s.fill(10, 1000, 100)
	s.fill(11, 1000, 100)
	s.offload()
	contents := map[string][]byte{}
	for key := range s.objects() {
		object := rig.Must(l.GetObject(t.Context(), "lake", key, minio.GetObjectOptions{}))
		contents[key] = rig.Must(io.ReadAll(object))
		rig.Check(t, object.Close())
	}

	s.purge("note3")
	s.offload()
	current := s.objects()
	for key, content := range contents {
		if _, isUsed := current[key]; !isUsed {
			rig.Must(l.PutObject(t.Context(), "lake", key, bytes.NewReader(content), int64(len(content)), minio.PutObjectOptions{}))
			rig.Check(t, l.RemoveObject(t.Context(), "lake", key, minio.RemoveObjectOptions{}))
		}
	}

	s.restart()
	s.AwaitHealthy(t)
	var swept api.ColdSweep
	rig.Check(t, json.Unmarshal([]byte(s.run("tablet sweep --json")), &swept))
	if len(swept.Destinations) != 1 || len(swept.Unknown) > 0 {
		t.Errorf("got %+v, want one destination without unknown objects", swept)
	}
	s.purge("note3")
	s.purge("note4")
	s.check("after the purges")
	s.AwaitHealthy(t)
}

// purge erases the rows with a note. The purge must be complete, and the server must no longer have the note.
func (s *coldSite) purge(note string) {
	s.Helper()
	if len(s.search(note)) == 0 {
		s.Fatalf("the search does not find %s before its purge", note)
	}
	s.Log(s.run("delete events --purge --yes --where", "note = '"+note+"'"))
	s.wantPurged(note)
}

func (s *coldSite) wantPurged(note string) {
	s.Helper()
	maps.DeleteFunc(s.rows, func(_ int, r row) bool { return r["note"] == note })
	if found := s.search(note); len(found) > 0 {
		s.Fatalf("after the purge, %s is still in %q", note, found)
	}

	// Any other upload may be a running one, of a file that the purge has rewritten.
	s.Await(s, "the end of all uploads", func() error {
		left := s.unfinishedUploads()
		return rig.Expect(len(left) == 0, "got %q", left)
	})
}

// search returns the versions that have a value, and the interrupted uploads, whose parts S3 cannot return.
func (s *coldSite) search(value string) []string {
	found := slices.DeleteFunc(s.unfinishedUploads(), func(upload string) bool { return !slices.Contains(s.interrupted, upload) })
	for _, v := range s.versions() {
		if !strings.HasSuffix(v.Key, ".parquet") {
			continue
		}
		object := rig.Must(s.lake.GetObject(s.Context(), "lake", v.Key, minio.GetObjectOptions{VersionID: v.VersionID}))
		if hasValue(s, rig.Must(io.ReadAll(object)), value) {
			found = append(found, "version "+v.VersionID+" of "+v.Key)
		}
		rig.Check(s, object.Close())
	}
	return found
}

// versions returns the current and the old versions of the objects below the cold prefix.
func (s *coldSite) versions() (all []minio.ObjectInfo) {
	o := minio.ListObjectsOptions{Prefix: s.prefix + "/cold/", Recursive: true, WithVersions: s.lake.options.Versioned}
	for v := range s.lake.ListObjectsIter(s.Context(), "lake", o) {
		rig.Check(s, v.Err)
		if !v.IsDeleteMarker {
			all = append(all, v)
		}
	}
	return all
}

// unfinishedUploads queries each key for which a node has ever begun an upload, because MinIO lists none by prefix.
func (s *coldSite) unfinishedUploads() (found []string) {
	for _, key := range s.front.uploadedKeys() {
		page := rig.Must(minio.Core{Client: s.lake.Client}.ListMultipartUploads(s.Context(), "lake", key, "", "", "", 1000))
		for _, u := range page.Uploads {
			found = append(found, "upload "+u.UploadID+" of "+u.Key)
		}
	}
	return found
}

func hasValue(t testing.TB, file []byte, value string) bool {
	reader := parquet.NewReader(rig.Must(parquet.OpenFile(bytes.NewReader(file), int64(len(file)))))
	defer reader.Close()
	isValue := func(v parquet.Value) bool { return v.Kind() == parquet.ByteArray && string(v.ByteArray()) == value }
	for rows := make([]parquet.Row, 100); ; {
		n, err := reader.ReadRows(rows)
		if slices.ContainsFunc(rows[:n], func(r parquet.Row) bool { return slices.ContainsFunc(r, isValue) }) {
			return true
		}
		if errors.Is(err, io.EOF) {
			return false
		}
		rig.Check(t, err)
	}
}
