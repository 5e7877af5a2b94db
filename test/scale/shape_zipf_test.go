//go:build external

package scale

import (
	"math"
	"testing"

	"nyala/connector/api"
)

// recordsPerSmallPut sets the number of small puts. A hot key gets a version from each entry of the
// log, and a connector with a backlog writes few entries.
const recordsPerSmallPut = 2000

// testZipfKeys writes the key of rank n with a probability proportional to 1/n. All versions stay
// within the history.
func testZipfKeys(t *testing.T) {
	keys := scaled(10e6) / partitions // in each partition
	draw := func(i int64) int64 {
		const prime = 2654435761 // scatters the popular keys
		rank := int64(math.Pow(float64(keys), float64(noise(i, 0))/math.MaxInt64))
		return rank*prime%keys*partitions + i%partitions
	}
	w := newAccounts(keys*partitions, func(i int64) (int64, bool) { return draw(i), false })
	shape{
		setup:   setup{name: "shape-zipf", table: accountsTable + ", hash: {buckets: 1}", workload: w},
		records: scaled(2e6),
		age: func(r *run, records int64) {
			for range records / recordsPerSmallPut {
				r.put("upsert", 50, w.generate)
			}
		},
		operations: []operation{
			{"a get", func(r *run, n int64) int64 {
				r.checkGet(w.probe(draw(noise(n, 14) % r.topic.sent)))
				return 1
			}},
			scansOfAll("a resumable scan", api.ScanRequest{Resume: api.CursorStart}),
			{"a put", func(r *run, _ int64) int64 { return r.put("upsert", 1000, w.generate) }},
		},
	}.test(t)
}
