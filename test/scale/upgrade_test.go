//go:build external

package scale

import (
	"errors"
	"os"
	"testing"
	"time"

	"nyala/internal/launch"
	"nyala/test/internal/rig"
)

// testUpgrades gets 0.4.0 stuck in three ways, and then only replaces the binary. Two of them depend
// on the ratio of rows to memory, so their nodes are small.
func testUpgrades(t *testing.T) {
	current := currentBinary(t)
	s := setup{binary: oldBinary(t), replicas: 1, memoryMiB: 256}
	t.Run("replica", func(t *testing.T) { t.Parallel(); testStuckReplica(t, s, current) })
	t.Run("day", func(t *testing.T) { t.Parallel(); testStuckDay(t, s, current) })
	t.Run("deletes", func(t *testing.T) { t.Parallel(); testStuckDeletes(t, s, current) })
}

// testStuckDay has an expired day whose last compaction does not fit in memory.
func testStuckDay(t *testing.T, s setup, current string) {
	w := newEvents(3, scaled(6e6))
	s.name, s.table, s.workload = "6-day", w.table(), w
	r := begin(t, s)
	r.ingest(w.perDay + scaled(1e5)) // some rows must stay
	r.flush()
	full := r.tabletMiB()
	w.expired = 1
	r.alter(w.table())
	r.upgradeStuck(current, "the day is dropped", 2*time.Minute, r.hasExpectedCount)
	r.eventually("its files are deleted", r.tabletsBelow(full/2))
}

// testStuckReplica has a stopped replica, and more dead rows than fit in a manifest that can be sent.
func testStuckReplica(t *testing.T, s setup, current string) {
	rows := scaled(1e6)
	s.name, s.table, s.replicas, s.memoryMiB = "6-replica", accountsTable, 3, 6144 // with 2 GiB, 0.4.0 stalls too early
	s.workload = newAccounts(rows, func(i int64) (int64, bool) { return i % rows, false })
	r := begin(t, s)
	r.ingest(partitions)
	rig.Check(t, r.stop(r.Nodes[2]))
	r.ingest(57 * rows) // a recent deletion takes 5 bytes, and the limit is 256 MiB
	r.flush()
	r.Start(r.t, r.Nodes[2])
	r.upgradeStuck(current, "the replica returns", time.Minute, func() error { return errors.Join(r.healthy(), r.replicasAgree()) })
}

// testStuckDeletes deletes 80 % of the rows, which then take the memory that their compaction needs.
// The history is shortened only afterwards, so that the outcome does not depend on their rate.
func testStuckDeletes(t *testing.T, s setup, current string) {
	fifth := scaled(2.5e6)
	rows := 5 * fifth
	s.name, s.table, s.connector = "6-deletes", accountsTable, "write: changes, on_bad_record: fail"
	s.workload = newAccounts(rows, func(i int64) (int64, bool) {
		if i < rows {
			return i, false
		}
		n := (i - rows) / partitions
		return (n+n/4)*partitions + i%partitions, true // skips every fifth row of the partition
	})
	r := begin(t, s)
	r.ingest(rows)
	full := r.awaitCompactions().tabletMiB
	r.ingest(rows + 4*fifth)
	r.flush()
	r.alter(accountsTable + ", history: 1m")
	r.upgradeStuck(current, "half of the space returns", 4*time.Minute, r.tabletsBelow(full/2))
}

// upgradeStuck checks that a claim stays false for a while, and becomes true with another binary.
// A reduced size is the control: it shows how long 0.4.0 takes when it is not stuck.
func (r *run) upgradeStuck(binary, claim string, while time.Duration, condition func() error) {
	began := time.Now()
	if err := r.poll(claim, while, condition); err != nil {
		r.check(true, "0.4.0 is stuck: %.1000v", err)
	} else {
		r.check(*sizeFlag < 1, "0.4.0 is not stuck at size %g: %s after %.0f s", *sizeFlag, claim, time.Since(began).Seconds())
	}
	if err := launch.Each(r.Nodes, r.stop); err != nil {
		r.logf("0.4.0 did not stop cleanly: %v", err)
	}
	if *keepFlag {
		for _, n := range r.Nodes {
			rig.Check(r.t, os.CopyFS(n.Data+"-0.4.0", os.DirFS(n.Data)))
		}
	}
	r.history.forgetPeak()
	r.Binary = binary
	r.Start(r.t, r.Nodes...)
	r.eventually("after the upgrade, "+claim, condition)
	r.checkRows()
	r.eventually("the cluster is healthy", r.healthy)
}
