package live

import (
	"bytes"
	"testing"
)

func TestDeleteFilesFollowNewDeletions(t *testing.T) {
	const old, rows = deletesMin, 3 * deletesMin
	n := newNode(t, 1)
	seen := map[string][]byte{}
	wantNew := func(when string, want int64) {
		t.Helper()
		list, got := n.load()[0].List, int64(0)
		manifests := n.namedBy(list)
		for _, entry := range n.records(manifests[len(manifests)-1]) {
			file := entry["data_file"].(map[string]any)
			if uri := file["file_path"].(string); seen[uri] == nil {
				seen[uri], got = n.get(uri), got+file["record_count"].(int64)
			}
		}
		if live := n.rowsOf(list); got != want || live != rows {
			t.Fatalf("%s: got %d deletions in new files and %d rows, want %d and %d", when, got, live, want, rows)
		}
	}
	n.write(1, 0, rows)
	n.flush(1)
	n.write(1, 0, old)
	n.flush(1)
	wantNew("at first", old)
	n.write(1, old, old+10)
	wantNew("after flushed deletions", 10)
	n.write(1, old+10, 2*old)
	wantNew("after many more", old)
	n.clock.Add(20e6)
	n.write(1, 2*old, 2*old+5)
	wantNew("after unflushed deletions", 5)

	n.flush(1) // merges the runs
	n.forgetAll()
	for uri, want := range seen {
		if !bytes.Equal(n.get(uri), want) {
			t.Errorf("%s has changed", uri)
		}
	}
}

func TestOlderRowsInMemoryKeepTheirFile(t *testing.T) {
	const old = 2000
	n := newNode(t, 1)
	runsAfter := func(key int) []string {
		t.Helper()
		n.write(1, key, key+1)
		list := n.load()[0].List
		runs := n.namedBy(n.namedBy(list)[0])
		if rows := n.rowsOf(list); len(runs) != 2 || rows != int64(key+1) {
			t.Fatalf("got %d rows in %v, want %d in two files", rows, runs, key+1)
		}
		return runs
	}
	n.write(1, 0, old)
	n.clock.Add(32e6 - n.clock.Load()%16e6)
	first, second := runsAfter(old), runsAfter(old+1)
	if first[1] != second[1] {
		t.Errorf("got %s for the old rows, had %s", second[1], first[1])
	}
	want := [][]byte{n.get(second[0]), n.get(second[1])}
	n.clock.Add(20e6)
	runsAfter(old + 2)
	n.flush(1)
	n.forgetAll()
	for i, uri := range second {
		if !bytes.Equal(n.get(uri), want[i]) {
			t.Errorf("%s has changed", uri)
		}
	}
}
