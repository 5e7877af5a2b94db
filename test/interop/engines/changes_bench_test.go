//go:build external

package engines

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"
	"time"

	"nyala/test/internal/rig"
)

var changedRows = flag.Int("changes.rows", 12_000_000, "in the table of BenchmarkChanges")

const visitsTable = `
tables:
  - name: events
    columns: [{name: t, type: timestamp}, {name: id, type: uuid}, {name: visitor, type: int64}, {name: page, type: string},
      {name: url, type: string}, {name: amount, type: float64}]
    primary_key: [t, id]
    hash: {columns: [id], buckets: 4}
`

var visitQueries = []struct{ name, sql string }{
	{"count by page", "select page, count(*) from TABLE group by 1"},
	{"one visitor", "select count(*) from TABLE where visitor = 4711"},
	{"first second", "select sum(amount) from TABLE where t < '2026-11-20 00:00:01+00'"},
}

// BenchmarkChanges queries a table without deleted rows, and then after each 200 updates of random
// rows, once a second. Each round starts with the same files. Run it with -benchtime 1x.
func BenchmarkChanges(b *testing.B) {
	const batchRows, updates = 20_000, 200
	r := startTimer(b, visitsTable)
	for first := 0; first < *changedRows; first += batchRows {
		r.writeVisits(min(batchRows, *changedRows-first), func(i int) int { return first + i })
	}
	r.tablets("flush", "events")
	node, loaded := r.Nodes[0], filepath.Join(b.TempDir(), "loaded")
	rig.Check(b, node.Node.Stop(time.Minute))
	rig.Check(b, os.Rename(node.Data, loaded))
	r.inTurns(func(label, binary string) {
		rig.Check(b, os.CopyFS(node.Data, os.DirFS(loaded)))
		r.start(binary)
		rng := rand.New(rand.NewPCG(1, 2))
		for _, state := range []string{"uncached", "idle", "idle", "idle", "updated", "updated", "updated", "updated"} {
			for _, q := range visitQueries {
				if state == "updated" {
					r.writeVisits(updates, func(int) int { return rng.IntN(*changedRows) })
				}
				r.measure(q.name+", "+state+", "+label, "events", q.sql)
			}
		}
		rig.Check(b, node.Node.Stop(time.Minute))
		rig.Check(b, os.RemoveAll(node.Data))
	})
}

// writeVisits upserts rows, each of which depends only on its number.
func (r *timer) writeVisits(rows int, numberOf func(i int) int) {
	start := time.Date(2026, 11, 20, 0, 0, 0, 0, time.UTC).UnixMilli()
	var body []byte
	for i := range rows {
		number := numberOf(i)
		rng := rand.New(rand.NewPCG(uint64(number), 0))
		body = fmt.Appendf(body, `{"t":%d,"id":"%08x-0000-4000-8000-%012x",`, start+int64(number/100), rng.Uint32(), rng.Uint64()>>16)
		body = fmt.Appendf(body, `"visitor":%d,"page":"page_%d","url":"https://shop.example/p/%d","amount":%d.5}`+"\n",
			rng.IntN(1e6), rng.IntN(20), rng.IntN(5e6), rng.IntN(1e4))
	}
	r.writeRows("events", "upsert", body)
}
