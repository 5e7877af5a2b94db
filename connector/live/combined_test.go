package live

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"

	"nyala/store/parquetin"
)

const duckDBAgent = "duckdb/v1.5.5(linux_amd64) cli"

type deletion struct {
	Path     string
	Position int64
}

func (a deletion) compare(b deletion) int {
	return cmp.Or(cmp.Compare(a.Path, b.Path), cmp.Compare(a.Position, b.Position))
}

// deletesOf returns the delete files of a list and their sorted rows. It compares each file with its
// manifest entry.
func (n *node) deletesOf(list string) (uris []string, all []deletion) {
	n.tb.Helper()
	manifests := n.namedBy(list)
	for _, entry := range n.records(manifests[len(manifests)-1]) {
		f := entry["data_file"].(map[string]any)
		uri := f["file_path"].(string)
		in, err := parquetin.Open(io.NewSectionReader(bytes.NewReader(n.get(uri)), 0, f["file_size_in_bytes"].(int64)))
		n.check(err)
		var rows []deletion
		for range in.Rows() {
			n.check(in.Next())
			rows = append(rows, deletion{strings.Clone(in.Take(0).(string)), in.Take(1).(int64)})
		}
		if int64(len(rows)) != f["record_count"] || !slices.IsSortedFunc(rows, deletion.compare) {
			n.tb.Fatalf("%s: got %d rows, want %d in ascending order", uri, len(rows), f["record_count"])
		}
		first, last := rows[0].Path, rows[len(rows)-1].Path
		bound := func(field string) string { return string(f[field].([]any)[0].(map[string]any)["value"].([]byte)) }
		if bound("lower_bounds") != first || bound("upper_bounds") != last || first != last && f["referenced_data_file"] != nil {
			n.tb.Fatalf("got the entry %s for the data files from %s to %s", f, first, last)
		}
		uris, all = append(uris, uri), append(all, rows...)
	}
	slices.SortFunc(all, deletion.compare)
	return uris, all
}

// newUpdatedNode gives each tablet a DiskRowSet and a run, both with deleted rows.
func newUpdatedNode(t *testing.T, tablets int) *node {
	n := newNode(t, tablets)
	for tablet := 1; tablet <= tablets; tablet++ {
		n.write(tablet, 0, 100)
		n.flush(tablet)
		n.write(tablet, tablet, 50)
		n.write(tablet, 40, 45)
	}
	return n
}

func TestCombinedFilesDeleteTheSameRows(t *testing.T) {
	n := newUpdatedNode(t, membersMax/2+2)
	n.write(1, 100, 2*memberRowsMax)
	n.flush(1)
	n.write(1, 200, 2*memberRowsMax)
	plain := n.load()
	n.agent = duckDBAgent
	combined := n.load()
	for i, wantFiles := range []int{3, 2} { // only the current snapshot has a file that is too large
		separate, want := n.deletesOf(plain[i].List)
		files, got := n.deletesOf(combined[i].List)
		if len(separate) <= membersMax || len(files) != wantFiles || !slices.Equal(got, want) {
			t.Errorf("got %d deletions in %d files, want %d files with the %d of %d", len(got), len(files), wantFiles, len(want),
				len(separate))
		}
	}
	const total = "total-position-deletes"
	if got := combined[0].Summary; got["total-delete-files"] != "3" || got[total] != plain[0].Summary[total] {
		t.Errorf("got the summary %v for %v", got, plain[0].Summary)
	}
}

func TestACombinedFileKeepsItsNameAndBytes(t *testing.T) {
	n := newUpdatedNode(t, 2)
	n.agent = duckDBAgent
	files, _ := n.deletesOf(n.load()[0].List)
	want := n.get(files[0])
	n.clock.Add(5e6)
	list := n.load()[0].List
	n.forgetAll()
	if later, _ := n.deletesOf(list); len(later) != 1 || later[0] != files[0] {
		t.Errorf("without writes: got %v, had %v", later, files)
	}
	n.write(1, 0, 100)
	n.flush(1)
	n.forgetAll()
	n.server.files.limit = 1
	if !bytes.Equal(n.get(files[0]), want) {
		t.Error("the file has changed after a flush")
	}
}

func TestWrongCombinedNamesAreNotFound(t *testing.T) {
	n := newUpdatedNode(t, 2)
	n.write(2, 0, 2*memberRowsMax)
	n.write(2, 200, 2*memberRowsMax)
	bucket := bucketOf(n.view.Cluster)
	parse := func(uri string) name {
		parsed, _ := parseName(strings.TrimPrefix(uri, "s3://"+bucket+"/"))
		return parsed
	}
	n.agent = duckDBAgent
	files, rows := n.deletesOf(n.load()[0].List)
	large, good, rowSet := parse(files[0]), parse(files[1]), parse(rows[0].Path)
	members, _ := unpackMembers(good)
	withDigest := func(d digest) string {
		m := members[0]
		m.digest = d
		return packMembers([]file{{name: m}})
	}
	for what, packed := range map[string]string{
		"truncated":       good.members[:20],
		"too many":        packMembers(slices.Repeat([]file{{name: members[0]}}, membersMax+1)),
		"too many rows":   packMembers([]file{{name: large}}),
		"a huge member":   withDigest(digest{size: 1 << 60}),
		"a negative size": withDigest(digest{size: -1}),
		"a data file":     withDigest(rowSet.digest),
	} {
		bad := good
		bad.members = packed
		if _, _, err := n.server.makeCombined(t.Context(), bad); statusOf(err) != http.StatusNotFound {
			t.Errorf("%s: got %v", what, err)
		}
	}
	for _, d := range []digest{{good.size, good.hash + 1}, rowSet.digest} {
		bad := good
		bad.digest = d
		if w := n.do("GET", bad.uri(bucket), ""); w.Code != http.StatusNotFound {
			t.Errorf("the digest %v: got status %d", d, w.Code)
		}
	}
}

// BenchmarkLoadAfterUpdates loads a snapshot in which each of 24 files has a new deleted row.
func BenchmarkLoadAfterUpdates(b *testing.B) {
	const tablets = 24
	for _, deleted := range []int{200, 3800} {
		for _, agent := range []string{"other", duckDBAgent} {
			b.Run(fmt.Sprintf("%d/%.6s", deleted, agent), func(b *testing.B) {
				n := newNode(b, tablets)
				n.agent = agent
				for tablet := 1; tablet <= tablets; tablet++ {
					n.write(tablet, 0, 5000)
					n.flush(tablet)
					n.write(tablet, 0, deleted)
					n.flush(tablet)
				}
				for key := deleted; b.Loop(); key++ {
					for tablet := 1; tablet <= tablets; tablet++ {
						n.write(tablet, key, key+1)
					}
					n.load()
				}
			})
		}
	}
}
