//go:build external

package scale

import (
	"os"
	"slices"
	"testing"

	"nyala/test/internal/rig"
)

const accountsTable = "columns: [{name: id, type: int64}, {name: user, type: int64}], primary_key: [id]"

func testUpdates(t *testing.T) {
	r, _ := updateWithFaults(t, "3-updates", "")
	r.checkRows()
	r.checkEnd()
}

// testUpdatesWithShortHistory limits the tablets' files. The log's size does not depend on the table.
func testUpdatesWithShortHistory(t *testing.T) {
	r, liveMiB := updateWithFaults(t, "4-short-history", ", history: 1m")
	r.eventually("the tablets shrink below twice the live rows", r.tabletsBelow(2*liveMiB))
	end := r.sample()
	r.logf("MiB at the end: live rows %.1f, tablets %.1f, data directory %.1f", liveMiB, end.tabletMiB, end.diskMiB)
	r.checkRows()
	r.checkEnd()
}

// updateWithFaults inserts rows, and updates random ones 30 times as often. It kills each node, and
// the last one loses its disk. liveMiB is the size of a node's tablets before the first update.
func updateWithFaults(t *testing.T, name, settings string) (r *run, liveMiB float64) {
	rows := scaled(5e6)
	w := newAccounts(rows, func(i int64) (id int64, deleted bool) {
		const prime = 2654435761 // so that the inserts are a permutation
		n := noise(i, 0)
		if i < rows {
			n = i / partitions * prime
		}
		return n%(rows/partitions)*partitions + i%partitions, false
	})
	r = begin(t, setup{name: name, binary: currentBinary(t), replicas: 3, memoryMiB: 512,
		table: accountsTable + ", hash: {buckets: 4}" + settings, workload: w})
	r.ingest(rows)
	liveMiB = r.awaitCompactions().tabletMiB
	for i, n := range r.Nodes {
		at := int64(8*(i+1)) * rows
		r.produce(at)
		r.await("a healthy cluster before a kill", r.healthy)
		r.produce(at + rows) // so that there is a backlog, even after waiting
		r.kill(n)
		r.logf("killed %s", n.ID)
		if i == len(r.Nodes)-1 {
			rig.Check(t, os.RemoveAll(n.Data))
			r.logf("wiped %s", n.ID)
		}
		r.ingest(at + 2*rows)
		r.Start(r.t, n)
		r.checkRows() // later updates would hide one that the kill has lost
	}
	r.ingest(31 * rows)
	r.eventually("the wiped node returns", r.healthy)
	r.flush()
	r.eventually("all replicas have the same files", r.replicasAgree)
	return r, liveMiB
}

// accounts are narrow rows that are updated and deleted.
type accounts struct {
	users []int64 // by id
	// target returns what record i changes. All records of an id must be in one partition.
	target func(i int64) (id int64, deleted bool)
}

func newAccounts(rows int64, target func(int64) (int64, bool)) *accounts {
	return &accounts{slices.Repeat([]int64{absent}, int(rows)), target}
}

func (a *accounts) generate(r *record, i int64) {
	id, deleted := a.target(i)
	user := noise(i, 1) % 1e12
	r.integer("id", id)
	r.integer("user", user)
	if deleted {
		r.quoted("__deleted", []byte("true"))
		user = absent
	}
	a.users[id] = user
}

func (a *accounts) expected() (d digest) {
	for id, user := range a.users {
		if user != absent {
			d.add(mix(mix(uint64(id)) ^ uint64(user)))
		}
	}
	return d
}

func (a *accounts) probe(random int64) (key, int64) {
	id := random % int64(len(a.users))
	return key{"id": id}, a.users[id]
}
