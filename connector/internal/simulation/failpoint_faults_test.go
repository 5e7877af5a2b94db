package simulation

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"nyala/connector/catalog"
	"nyala/connector/control"
	"nyala/connector/internal/cluster/replicas"
	"nyala/connector/internal/clustertest"
	"nyala/ingest"
	"nyala/raftlog"
	"nyala/store"
)

// failpoints lists the failpoints of all packages.
func failpoints() (names []string) {
	for _, p := range ingest.Points() {
		names = append(names, p.String())
	}
	for _, p := range store.Points() {
		names = append(names, p.String())
	}
	for _, p := range raftlog.Points() {
		names = append(names, p.String())
	}
	for _, p := range catalog.Points() {
		names = append(names, p.String())
	}
	for _, p := range control.Points() {
		names = append(names, p.String())
	}
	return append(names, replicas.PointNames...)
}

// crashAtPoint cuts a node's power at a random failpoint, sooner or later. This combines a power
// cut in the middle of a step with all other faults.
func (s *simulation) crashAtPoint(id string) {
	names := failpoints()
	t := s.Arm(names[s.Rand.IntN(len(names))], []string{id, ""}[s.Rand.IntN(2)], s.Rand.IntN([]int{1, 3, 20}[s.Rand.IntN(3)]),
		[]float64{0, 0.5, 1}[s.Rand.IntN(3)])
	s.note("power of %q will be cut at %s after %d", t.Node, t.Point, t.After)
}

// A node still passes failpoints while it is killed. A trap that fired there would give the next
// process its old disk back.
func TestKilledNodeFiresNoTrap(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 3, 3, 1)
		c.StartAll()
		c.AwaitTables("n1")
		copying := &clustertest.Trap{Point: store.Copying.String(), Node: "n2", Hold: make(chan struct{})}
		c.ArmTrap(copying)
		for i := 1; !copying.Await(time.Second); i++ {
			c.WriteDirect("n1", i)
		}
		failed := c.Arm(store.CopyFailed.String(), "n2", 0, 0)
		time.AfterFunc(time.Second, func() { close(copying.Hold) })
		c.Kill("n2", 0)
		if !slices.Contains(c.Events(), failed.Point) || failed.HasFired() {
			t.Errorf("got the events %v, want %s without a power cut", c.Events(), failed.Point)
		}
		c.StopAll()
	})
}
