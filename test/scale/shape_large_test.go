//go:build external

package scale

import (
	"strconv"
	"testing"

	"nyala/connector/api"
	"nyala/test/internal/rig"
)

const (
	documentsTable = `columns: [{name: id, type: int64}, {name: doc, type: string, nullable: true}, {name: user, type: int64}],
  primary_key: [id], hash: {buckets: 4}`
	documentBytes = 100_000
)

// testLargeRows updates one number in more bytes of documents than a node has for rows.
func testLargeRows(t *testing.T) {
	w, rows := &documents{}, scaled(1500)
	shape{
		setup:   setup{name: "shape-large", table: documentsTable, connector: "write: merge, on_bad_record: fail", workload: w, batch: 8},
		records: rows,
		operations: []operation{
			gets("a get"),
			scansOfAll("a scan", api.ScanRequest{Format: "arrow"}),
			scansOfAll("a scan in key order", api.ScanRequest{Format: "arrow", Order: "key"}),
			{"an update by a put", func(r *run, _ int64) int64 {
				defer r.flush()
				return r.put("update", rows, w.update)
			}},
			{"an update from Kafka", func(r *run, _ int64) int64 {
				defer r.flush()
				rig.Check(t, r.topic.send(t.Context(), documentUpdates{w}, rows/partitions))
				r.awaitStored(r.topic.sent)
				return rows
			}},
		},
	}.test(t)
}

// documents are large rows with ascending keys.
type documents struct {
	hashes []uint64 // by id, of the columns before user
	users  []int64
	text   []byte
}

func (w *documents) generate(r *record, _ int64) {
	id := int64(len(w.users))
	w.text = w.text[:0]
	for len(w.text) < documentBytes {
		w.text = strconv.AppendInt(w.text, noise(id*documentBytes+int64(len(w.text)), 0), 32)
	}
	r.integer("id", id)
	r.quoted("doc", w.text)
	w.hashes, w.users = append(w.hashes, r.hash), append(w.users, id)
	r.integer("user", id)
}

func (w *documents) update(r *record, i int64) {
	const prime = 1_000_003 // so that the updates of one operation have different keys
	id := i * prime % int64(len(w.users))
	w.users[id] = noise(i, 1)
	r.integer("id", id)
	r.integer("user", w.users[id])
}

func (w *documents) expected() (d digest) {
	for id, user := range w.users {
		d.add(mix(w.hashes[id] ^ uint64(user)))
	}
	return d
}

func (w *documents) probe(random int64) (key, int64) {
	id := random % int64(len(w.users))
	return key{"id": id}, w.users[id]
}

type documentUpdates struct{ *documents }

func (w documentUpdates) generate(r *record, i int64) { w.update(r, i) }
