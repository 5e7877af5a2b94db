package simulation

import (
	"nyala/connector/catalog"
	"nyala/connector/control"
	"nyala/connector/internal/cluster/replicas"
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
