package simulation

import (
	"context"
	"fmt"

	"nyala/connector/api"
	"nyala/connector/internal/clustertest"
)

// verifySome verifies a table during faults, if possible, and must never find a difference.
func (s *simulation) verifySome(step int) {
	s.verifyDuringFaults(s.IDs()[step%len(s.IDs())], s.streams[step%len(s.streams)].table)
}

func (s *simulation) verifyDuringFaults(id, table string) { s.verifySinceDuringFaults(id, table, "") }

func (s *simulation) verifySinceDuringFaults(id, table, since string) {
	if s.Nodes[id] == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), 2*readLimit)
	defer cancel()
	v, err := s.VerifySince(ctx, id, table, since)
	if err != nil {
		s.note("verify %s on %s: %v", table, id, err)
		return
	}
	s.note("verify %s on %s: %s", table, id, clustertest.JSON(v.Result))
	s.compared["verifications during faults"]++
	if c := v.Result.TotalChanges; c != nil {
		s.compared["changes of totals"] += int(c.Rows)
	}
	if !v.Result.Exact {
		s.T.Fatalf("verify %s on %s: %s, differences %s", table, id, clustertest.JSON(v.Result), clustertest.JSON(v.Differences))
	}
}

// verifyAll expects every table to be exact. Only records that Kafka has deleted, or that were
// replayed under earlier settings, may be uncheckable.
func (s *simulation) verifyAll(id string) {
	s.T.Helper()
	for _, st := range s.streams {
		v, err := s.Cluster.Verify(id, st.table)
		for range 3 { // a message loss may still be pending
			if err != nil {
				v, err = s.Cluster.Verify(id, st.table)
			}
		}
		if err != nil {
			s.T.Fatalf("verify %s: %v", st.name, err)
		}
		gone := int64(0)
		for _, source := range v.Result.Sources {
			gone += source.Gone + source.Gaps + source.Compacted
		}
		if r := v.Result; !r.Exact || r.Open > 0 || r.NotCheckable > s.replaying.replayedRows() && gone == 0 {
			s.T.Fatalf("verify %s: %s, differences %s", st.name, clustertest.JSON(r), clustertest.JSON(v.Differences))
		}
		s.verifyWindow(id, st.table, v.Result)
	}
}

// verifyWindow expects no difference in a part of an exact table. Its length varies with the rows.
func (s *simulation) verifyWindow(id, table string, full *api.Verification) {
	s.T.Helper()
	since := fmt.Sprint(10<<(full.Rows%6), "s")
	v, err := s.VerifySince(context.Background(), id, table, since)
	if err != nil { // a message loss may still be pending
		s.note("verify %s since %s: %v", table, since, err)
		return
	}
	if !v.Result.Exact {
		s.T.Fatalf("verify %s since %s: %s, differences %s", table, since, clustertest.JSON(v.Result), clustertest.JSON(v.Differences))
	}
}
