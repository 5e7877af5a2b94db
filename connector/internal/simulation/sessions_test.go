package simulation

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/configs"
	"nyala/connector/api"
	"nyala/connector/internal/clustertest"
)

// sessions is a table of counters whose rows expire. Before each fault, three sessions begin: one that
// has expired already, one without a time, and one that is about to expire. The last is refreshed after
// the fault. If that reached Kafka in time, the session must count both records, however late they are read.
//
// In half of the seeds, a fourth session is followed by a record with the time 0. That dead letter must keep it.
type sessions struct {
	began time.Time  // of the current step's sessions
	rows  [][]string // for each session that must stay, the rows that it may have
	held  [][]string // the same for the fourth sessions, whose keys are the highest
	bad   []int64    // the offsets of the records with the time 0
}

const (
	sessionsTable  = "sessions" // also its connector and topic
	sessionTimeout = 20 * time.Second
)

const sessionsDefinition = `
tables:
  - name: sessions
    columns:
      - {name: id, type: int64}
      - {name: seen, type: timestamp, nullable: true, merge: max}
      - {name: events, type: int64, merge: sum}
    primary_key: [id]
    hash: {buckets: 1}
    expire: {column: seen, after: %s}
connectors: [{name: sessions, topics: [sessions], table: sessions, write: merge, constants: {events: 1}}]`

// prepareSessions adds the table to two in eleven of the seeds whose nodes do not start with older rules.
func (s *simulation) prepareSessions() {
	if s.Seed%11 < 9 {
		return
	}
	more, err := configs.ParseStoredDefinition(fmt.Sprintf(sessionsDefinition, sessionTimeout))
	s.Must(errors.Join(err, s.Broker.CreateTopic(sessionsTable, 1, nil)))
	more.Tables[0].Replicas = s.Config.Tables[0].Replicas
	s.Config.Tables, s.Config.Connectors = append(s.Config.Tables, more.Tables...), append(s.Config.Connectors, more.Connectors...)
	s.sessions = &sessions{}
}

// latestAgreed returns the latest time that most clocks have ever shown.
func (s *simulation) latestAgreed() time.Time {
	s.readClocks()
	s.witness.mu.Lock()
	defer s.witness.mu.Unlock()
	return s.witness.mu.agreed
}

func (s *simulation) produceSession(id int, seen *time.Time) (offset int64) {
	value := fmt.Appendf(nil, `{"id":%d,"seen":%s}`, id, clustertest.JSON(seen))
	record := &kgo.Record{Topic: sessionsTable, Value: value}
	s.Must(s.producer().ProduceSync(s.T.Context(), record).FirstErr())
	return record.Offset
}

func (s *simulation) isBadSession(l letter) bool {
	return l.connector == sessionsTable && slices.Contains(s.sessions.bad, l.at.offset)
}

func (s *simulation) beginSessions(step int) {
	if s.sessions == nil {
		return
	}
	s.sessions.began = s.latestAgreed().Truncate(time.Second)
	s.produceSession(3*step, new(time.Now().Add(-time.Hour).Truncate(time.Second)))
	s.produceSession(3*step+1, nil)
	s.produceSession(3*step+2, &s.sessions.began)
	s.sessions.rows = append(s.sessions.rows, []string{fmt.Sprint(3*step+1, "|1")})
	if s.Seed%11 == 10 {
		id := 1000 + step
		s.produceSession(id, &s.sessions.began)
		s.sessions.bad = append(s.sessions.bad, s.produceSession(id, new(time.Unix(0, 0))))
		s.sessions.held = append(s.sessions.held, []string{fmt.Sprint(id, "|1")})
	}
}

func (s *simulation) refreshSession(step int) {
	if s.sessions == nil {
		return
	}
	id := 3*step + 2
	s.produceSession(id, new(s.sessions.began.Add(12*time.Hour))) // which a clock that is a day ahead has passed
	rows := []string{fmt.Sprint(id, "|2")}
	if s.latestAgreed().Sub(s.sessions.began) >= sessionTimeout {
		rows = append(rows, fmt.Sprint(id, "|1"))
	}
	s.sessions.rows = append(s.sessions.rows, rows)
}

func (s *simulation) checkSessions() {
	if s.sessions == nil {
		return
	}
	want := slices.Concat(s.sessions.rows, s.sessions.held)
	s.await(time.Now().Add(endLimit), func() error {
		rows, err := s.Table("n1", sessionsTable, "id", "events")
		if err != nil || !slices.EqualFunc(want, rows, slices.Contains) {
			return errors.Join(err, fmt.Errorf("%s: got %q, want %q", sessionsTable, rows, want))
		}
		var restarted int64
		for i, row := range rows {
			if row != want[i][0] { // it expired before its refresh, so verify can only bound its total
				restarted++
			}
		}
		v, err := s.Verify("n1", sessionsTable)
		if err != nil {
			return err
		}
		// A restarted session also counts as expired if a column's default had changed, which proves it.
		proven := v.Result.Expired - simSteps
		if !v.Result.Exact || proven < 0 || proven > restarted || v.Result.UncheckedTotals[api.TotalExpired] != restarted {
			return &wrongRows{fmt.Sprintf("verify %s: %s, differences %q", sessionsTable, clustertest.JSON(v.Result), v.List())}
		}
		return nil
	})
	s.Happened("expired rows")
}
