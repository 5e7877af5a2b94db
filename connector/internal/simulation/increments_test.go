package simulation

// Direct increments of the counters, with and without a source, a condition and returned rows.

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"nyala/connector/internal/clustertest"
)

// TestIncrementBeforeTheFirstDefinition starts a new cluster from files that differ, so that it has
// no tables. An increment that it has rejected counts once when the files agree.
func TestIncrementBeforeTheFirstDefinition(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSimulationOf(t, 1, 3, 3)
		defer s.end()
		s.prepareCounters()
		s.newest = clustertest.Rejecting(s.Config, true)
		s.Configs["n2"] = s.newest
		s.StartAll()
		for len(s.counters.unanswered) == 0 {
			if s.incrementOnce("n1") {
				t.Fatal("got a final response, want none without a table")
			}
		}
		m := s.counters.unanswered[0]
		s.endFaults()
		if !m.applied {
			t.Errorf("%s was not applied", m)
		}
		s.renewClients()
		s.StopAll()
	})
}

// useCounters reads, writes and verifies the table during faults.
func (s *simulation) useCounters(step int) {
	c := s.counters
	if c == nil {
		return
	}
	id := s.IDs()[c.rng.IntN(len(s.IDs()))]
	if s.Nodes[id] == nil {
		return
	}
	if _, err := s.readCounters(id, readLimit); err != nil && step%4 != 0 {
		return // without a quorum, each write would prolong the seed
	}
	s.resendIncrements(id, readLimit)
	for answered, n := true, 0; answered && n < 3; n++ {
		answered = s.incrementOnce(id)
	}
	if step%6 == 4 {
		s.produceCounters()
		since := "" // a window also compares the changes of the totals
		if step%12 == 10 {
			since = fmt.Sprint(step, "s")
		}
		s.verifySinceDuringFaults(id, countersTable, since)
	}
}

// incrementOnce sends a new direct write, and reports whether it was answered.
func (s *simulation) incrementOnce(id string) bool {
	c := s.counters
	m := c.draw(sharedKeys)
	if m == nil {
		return true
	}
	m.query = "op=merge&returning=true"
	m.ifEvents = c.events[m.id] * c.rng.Int64N(2)
	if m.ifEvents > 0 {
		m.query += fmt.Sprint("&if=events%3D", m.ifEvents)
	}
	if c.rng.IntN(2) == 0 || len(c.unanswered) > 0 {
		return s.sendIncrement(id, m, readLimit)
	}
	m.query += fmt.Sprintf("&source=key%d-%d&sequence=1", m.id, m.number)
	c.unanswered = append(c.unanswered, m) // even if it is answered: a response can be lost
	return s.sendIncrement(id, m, []time.Duration{readLimit, time.Duration(c.rng.IntN(12)) * time.Millisecond}[c.rng.IntN(2)])
}

func (s *simulation) resendIncrements(id string, limit time.Duration) {
	s.counters.unanswered = slices.DeleteFunc(s.counters.unanswered, func(m *increment) bool { return s.sendIncrement(id, m, limit) })
}

// finishIncrements sends the writes with a source until they are answered.
func (s *simulation) finishIncrements() {
	if s.counters == nil {
		return
	}
	s.await(time.Now().Add(endLimit), func() error {
		s.resendIncrements("n1", 20*time.Second)
		if len(s.counters.unanswered) > 0 {
			return fmt.Errorf("%v have no answer", s.counters.unanswered)
		}
		return nil
	})
}

// sendIncrement checks the response to a direct write, and reports whether it is final.
func (s *simulation) sendIncrement(id string, m *increment, limit time.Duration) bool {
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	res := s.Serve(ctx, id, http.MethodPost, "/api/v1/tables/"+countersTable+"/rows?"+m.query, `{"events":1,`+m.fields()+"}")
	s.note("%s on %s: %d %s", m, id, res.Code, strings.TrimSpace(res.Body.String()))
	var out struct {
		Returned []counterRow
		Error    struct {
			Code string
			Row  *counterRow
		}
	}
	switch err := json.Unmarshal(res.Body.Bytes(), &out); {
	case err != nil:
		return false
	case res.Code == http.StatusOK:
		m.applied = true
	case out.Error.Code == "overflow", out.Error.Code == "condition_failed":
		m.rejected = true
		s.Happened("direct " + out.Error.Code)
	case out.Error.Code == "not_written" && !strings.Contains(m.query, "source"):
		m.rejected = true
		return false
	default:
		return false
	}
	if m.applied && m.rejected {
		s.T.Fatalf("%s was both applied and rejected", m)
	}
	if row := out.Error.Row; row != nil {
		s.checkCounter(*row)
		if row.Events == m.ifEvents {
			s.T.Fatalf("%s failed its condition on %+v", m, *row)
		}
	}
	for _, row := range out.Returned {
		s.Happened("returning")
		s.checkCounter(row)
		if row.times(m) != 1 || m.ifEvents > 0 && row.Events != m.ifEvents+1 {
			s.T.Fatalf("%s returned %+v", m, row)
		}
	}
	return true
}
