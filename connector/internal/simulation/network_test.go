package simulation

import (
	"slices"
	"time"

	"nyala/connector/internal/clustertest"
)

// block holds back the traffic from one node to another. A node always reaches itself.
func (s *simulation) block(from, to string) {
	if from == to {
		return
	}
	for _, l := range clustertest.Links(from, to) {
		s.Net.Block(l[0], l[1])
	}
}

// split partitions the nodes into two sides.
func (s *simulation) split(string) {
	ids := s.IDs()
	s.Rand.Shuffle(len(ids), func(i, j int) { ids[i], ids[j] = ids[j], ids[i] })
	size := 1 + s.Rand.IntN(len(ids)-1)
	s.note("%v are apart from %v", ids[:size], ids[size:])
	for _, a := range ids[:size] {
		for _, b := range ids[size:] {
			s.block(a, b)
			s.block(b, a)
		}
	}
}

// ring lets each node only receive from its neighbor, or only send to it.
func (s *simulation) ring(string) {
	ids := s.IDs()
	step := 1 + s.Rand.IntN(len(ids)-1)
	s.note("each node reaches the one %d further only", step)
	for i, from := range ids {
		for j, to := range ids {
			if j != i && j != (i+step)%len(ids) {
				s.block(from, to)
			}
		}
	}
}

// bridge disconnects two nodes from each other, while both still reach the rest.
func (s *simulation) bridge(id string) {
	other := s.anyNode()
	s.note("%s and %s do not reach each other", id, other)
	s.block(id, other)
	s.block(other, id)
}

// resetLinks resets all of a node's connections to the others. New ones succeed immediately.
func (s *simulation) resetLinks(id string) {
	s.note("connections of %s are reset", id)
	for _, other := range s.IDs() {
		for _, l := range clustertest.Links(id, other) {
			s.Net.Reset(l[0], l[1])
		}
	}
	s.Wires[id].Reset()
}

// loseOne loses exactly one message between two nodes.
func (s *simulation) loseOne(id string) {
	other := s.anyNode()
	l := clustertest.Links(id, other)[s.Rand.IntN(2)]
	after := s.Rand.IntN(200)
	if other == id { // only the test's own requests take that link, also after the faults have ended
		return
	}
	s.note("message %d from %s to %s is lost", after, l[0], l[1])
	s.Net.LoseOne(l[0], l[1], after)
}

// distance delays one direction of a node's traffic by more than any election timeout.
func (s *simulation) distance(id string) {
	late := []time.Duration{time.Second, 5 * time.Second, 15 * time.Second}[s.Rand.IntN(3)]
	from := s.Rand.IntN(2) == 0
	s.note("%s is %v away, from it: %v", id, late, from)
	for _, other := range s.IDs() {
		if other == id {
			continue
		}
		for _, l := range clustertest.Links(id, other) {
			if !from {
				slices.Reverse(l[:])
			}
			s.Net.SetDistance(l[0], l[1], late)
		}
	}
}

// healNetwork ends all partitions, losses and delays.
func (s *simulation) healNetwork() {
	s.Net.SetLoss(0)
	s.Net.SetLatency(0, 2*time.Millisecond)
	for _, a := range s.IDs() {
		s.Net.Rejoin(a + ":7401")
		s.Net.Rejoin(a + ":7481")
		for _, b := range s.IDs() {
			for _, l := range clustertest.Links(a, b) {
				s.Net.SetDistance(l[0], l[1], 0)
			}
		}
	}
}
