//go:build external

package scale

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"

	"nyala/test/internal/rig"
)

const (
	rangeRows = 50
	// oldRowBytes is the disk space of a row of visits in 0.4.0.
	oldRowBytes = 46
	// filterGets is enough for each file to load its Bloom filter. A file does that once, after one
	// probe for each 4 KiB of the filter, and all filters together have about 15,000 such pieces.
	filterGets = 20_000
)

// testReads measures what requests by key read from a table of random keys that exceeds the cache.
func testReads(t *testing.T) {
	rows := scaled(50e6)
	r, _ := ingestVisits(t, "reads", currentBinary(t), rows)
	r.awaitCompactions() // their reads would count too
	r.atMost("bytes on disk for a row", r.tabletMiB()*mib/float64(rows), 0.8*oldRowBytes)

	rig.Check(t, r.stop(r.Nodes[0])) // the scrubber reads too, but rests for 10 minutes after a start
	r.Start(r.t, r.Nodes[0])
	r.await("the node is healthy", r.healthy)
	drawn, before := int64(0), readBytes(t, r.Nodes[0].PID())
	for range filterGets {
		drawn++
		r.checkGet(r.workload.probe(noise(drawn, 14)))
	}
	r.atMost("KB read for a get while the filters load", (readBytes(t, r.Nodes[0].PID())-before)/1000/filterGets, 64)
	for _, request := range []struct {
		name    string
		count   int
		limitKB float64
		send    func(k key, user int64)
	}{
		{"a get", 2000, 64, r.checkGet},
		{"50 rows from a key", 100, 2000, r.checkRange},
		{"a merged row", 1000, 64, r.mergeUser},
	} {
		pass := func() (readKB, cpuMicros float64) {
			pid, n := r.Nodes[0].PID(), float64(request.count)
			read, cpu := readBytes(t, pid), cpuSeconds(pid)
			for range request.count {
				drawn++
				request.send(r.workload.probe(noise(drawn, 14)))
			}
			return (readBytes(t, pid) - read) / 1000 / n, (cpuSeconds(pid) - cpu) * 1e6 / n
		}
		cold, _ := pass() // it also loads footers and indexes
		warm, cpu := pass()
		r.logf("%s: %.1f KB in the first %d requests, then %.1f KB and %.0f us of CPU", request.name, cold, request.count, warm, cpu)
		r.atMost("KB read for "+request.name, warm, request.limitKB)
	}
	r.checkRows()
	r.checkEnd()
}

func (r *run) checkGet(k key, want int64) {
	if got, err := r.get(k); err != nil || got != want {
		r.t.Fatalf("get %v: user %d and %v, want %d", k, got, err, want)
	}
}

// checkRange reads rangeRows rows in key order, from a stored key that is not among the last.
func (r *run) checkRange(k key, _ int64) {
	query := url.Values{"where": {fmt.Sprintf("id >= '%s'", k["id"])}, "order": {"key"}, "limit": {fmt.Sprint(rangeRows)}}
	response, err := r.client().Do(r.t.Context(), http.MethodGet, "/api/v1/tables/t/rows", query, nil)
	rig.Check(r.t, err)
	defer response.Body.Close()
	var ids []string
	for rows := json.NewDecoder(response.Body); rows.More(); {
		var row struct{ ID string }
		rig.Check(r.t, rows.Decode(&row))
		ids = append(ids, strings.ReplaceAll(row.ID, "-", ""))
	}
	if len(ids) != rangeRows || ids[0] != k["id"] || !slices.IsSorted(ids) {
		r.t.Fatalf("got the keys %v, want %d in order from %s", ids, rangeRows, k["id"])
	}
}

// mergeUser merges the value that a row already has, so checkRows detects a lost column.
func (r *run) mergeUser(k key, user int64) {
	row := map[string]any{"id": k["id"], "user": user}
	response, err := r.client().Do(r.t.Context(), http.MethodPost, "/api/v1/tables/t/rows", url.Values{"op": {"merge"}}, row)
	rig.Check(r.t, err)
	defer response.Body.Close()
	_, err = io.Copy(io.Discard, response.Body) // so that the connection is reused
	rig.Check(r.t, err)
}
