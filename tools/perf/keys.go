package perf

// A random sample of the primary keys of events.

import (
	"fmt"
	"math/rand/v2"

	"nyala/tools/broker"
)

// keySample keeps a uniform sample of the primary keys of the first events (reservoir sampling,
// Vitter's algorithm R), and assigns them to later events in random order.
type keySample struct {
	want, of int64 // sample size and population size
	seen     int64
	keys     []eventKey
	next     int
	random   *rand.Rand
}

type eventKey struct {
	tenant   int32
	time, id int64
}

func newKeySample(want, of int64) *keySample {
	return &keySample{want: want, of: of, random: rand.New(rand.NewPCG(1, uint64(of)))}
}

// see observes each event as it is produced.
func (s *keySample) see(e *broker.Event) { s.add(eventKey{e.Tenant, e.EventTime, e.EventID}) }

func (s *keySample) add(k eventKey) {
	if s.want == 0 || s.seen == s.of {
		return
	}
	s.seen++
	if int64(len(s.keys)) < s.want {
		s.keys = append(s.keys, k)
	} else if at := s.random.Int64N(s.seen); at < s.want {
		s.keys[at] = k
	}
}

// shuffle draws the next n keys, and returns an error if there are fewer.
func (s *keySample) shuffle(n int64) error {
	if n > int64(len(s.keys)) {
		return fmt.Errorf("perf: broker: want %d stored keys, got %d", n, len(s.keys))
	}
	for i := range int(n) {
		j := i + s.random.IntN(len(s.keys)-i)
		s.keys[i], s.keys[j] = s.keys[j], s.keys[i]
	}
	s.next = 0
	return nil
}

// assign sets an event's key to that of a stored row.
func (s *keySample) assign(e *broker.Event) {
	k := s.keys[s.next]
	s.next++
	e.Tenant, e.EventTime, e.EventID = k.tenant, k.time, k.id
}
