package simulation

// The time through which a table is complete is never false, on any node and under any fault.

import (
	"maps"
	"slices"
	"time"

	"nyala/connector/internal/cluster/complete"
	"nyala/connector/internal/feature"
	"nyala/offsets"
)

// produced is where the partitions of a stream ended at a time.
type produced struct {
	stream *stream
	at     time.Time // no two clocks had shown a later time by then
	ends   map[offsets.Source]int64
}

// latestOfTwo bounds the time on which any quorum can have agreed. One clock alone must not count.
func (s *simulation) latestOfTwo() time.Time {
	s.readClocks()
	s.witness.mu.Lock()
	defer s.witness.mu.Unlock()
	ahead := slices.Sorted(maps.Values(s.witness.mu.ahead))
	return time.Now().Add(ahead[max(0, len(ahead)-2)])
}

// noteEnds must follow the production of records.
func (s *simulation) noteEnds() {
	for _, st := range s.streams {
		p := produced{stream: st, at: s.latestOfTwo(), ends: map[offsets.Source]int64{}}
		for partition := range st.partitions {
			p.ends[s.source(st, partition)] = s.Broker.PartitionInfo(st.name, partition).HighWatermark
		}
		s.produced = append(s.produced, p)
	}
}

// checkComplete compares each node's times with its checkpoints, which takeSnapshot compares with the rows.
func (s *simulation) checkComplete() {
	for id, n := range s.Nodes {
		service := feature.Find[*complete.Service](n.Features)
		for _, p := range s.produced {
			through := time.UnixMicro(service.Through(p.stream.table))
			if !through.After(p.at) {
				continue
			}
			for source, end := range p.ends {
				if checkpoint, _ := n.Catalog.Checkpoint(source); checkpoint < end {
					s.T.Fatalf("%s: table %s is complete through %s, but %s is at %d, and ended at %d by %s",
						id, p.stream.table, through, source, checkpoint, end, p.at)
				}
				s.compared["complete partitions"]++
			}
		}
	}
}
