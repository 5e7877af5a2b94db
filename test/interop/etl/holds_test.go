//go:build external

package etl

// An hour gets no marker while some of its records may be missing.

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/connector/api"
	"nyala/test/internal/rig"
)

// hold sends some events, and keeps the table from being complete until release is called.
type hold func(t *testing.T, p *producer, events []change) (release func())

func (s *site) heldMarkers(t *testing.T) {
	t.Run("paused connector", func(t *testing.T) { s.checkHold(t, s.inS3(t, "paused"), api.HoldPaused, s.pauseConnector) })
	t.Run("open transaction", func(t *testing.T) { s.checkHold(t, s.inHDFS(t, "open"), api.HoldTransaction, s.openTransaction) })
	t.Run("stopped broker", func(t *testing.T) { s.checkHold(t, s.inS3(t, "stopped"), api.HoldKafka, s.stopBroker) })
}

func (s *site) pauseConnector(t *testing.T, p *producer, events []change) func() {
	s.Nyala(t, "connector", "pause", p.topic)
	rig.Check(t, p.send(t.Context(), events))
	return func() { s.Nyala(t, "connector", "resume", p.topic) }
}

// openTransaction has only one event in the transaction. That holds back the others in its partition.
func (s *site) openTransaction(t *testing.T, p *producer, events []change) func() {
	client := rig.KafkaClient(t, s.broker.Addr(), kgo.TransactionalID(p.topic), kgo.TransactionTimeout(10*time.Minute))
	rig.Check(t, client.BeginTransaction())
	rig.Check(t, p.sendWith(t.Context(), client, events[:1]))
	rig.Check(t, p.send(t.Context(), events[1:]))
	return func() { rig.Check(t, client.EndTransaction(t.Context(), kgo.TryCommit)) }
}

// stopBroker freezes the nodes until the broker is gone, so that it has records which they lack.
func (s *site) stopBroker(t *testing.T, p *producer, events []change) func() {
	for _, n := range s.Nodes {
		n.Freeze()
	}
	err := errors.Join(p.send(t.Context(), events[:len(events)/2]), p.send(t.Context(), events[len(events)/2:]), s.broker.Kill())
	for _, n := range s.Nodes {
		n.Thaw()
	}
	rig.Check(t, err)
	return func() { rig.Check(t, s.broker.Restart(t.Context())) }
}

func (s *site) checkHold(t *testing.T, l *lake, cause string, begin hold) {
	end := time.Now().Truncate(time.Hour)
	held, earlier := end.Add(-time.Hour), end.Add(-2*time.Hour)

	p := s.addTable(t, l.table)
	rig.Check(t, p.send(t.Context(), append(p.newEvents(100, earlier, smallPayload), p.newEvents(100, held, smallPayload)...)))
	s.awaitTable(t, l.table)
	release := begin(t, p, p.newEvents(100, held, smallPayload))

	// With this wait, the last hour is due in a moment. The hour before it shows that the export runs.
	due := time.Now().Add(2 * time.Second).Truncate(time.Second)
	s.addExport(t, l, fmt.Sprintf("wait: %ds", int(due.Sub(end).Seconds())))
	s.awaitMarker(t, l, earlier)

	var heldBy *api.Hold
	s.AwaitStatus(t, "held by "+cause, func(status api.Status) bool {
		i := slices.IndexFunc(status.Tables, func(table api.Table) bool { return table.Name == l.table })
		if i >= 0 {
			heldBy = status.Tables[i].HeldBy
		}
		return heldBy != nil && heldBy.Cause == cause && time.Now().After(due)
	})
	t.Logf("%s; %s", heldBy.Text, heldBy.Remedy)

	// Not even an export on request publishes the hour.
	s.Await(t, "an export", func() error { return exportNow(t.Context(), s.Any(), l.table) })
	waitForTable := []string{"wait", l.table, "--through", due.Format(time.RFC3339)}
	waitForExport := []string{"wait", l.table, "--through", end.Format(time.RFC3339), "--export", l.to}
	for _, command := range [][]string{waitForTable, waitForExport} {
		_, err := s.Any().Run(t.Context(), append(command, "--timeout", "2s")...)
		if rig.ExitStatus(err) != 3 || !strings.Contains(err.Error(), heldBy.Remedy) {
			t.Errorf("nyala %s: got %v, want the status 3 and %q", command, err, heldBy.Remedy)
		}
	}
	if m, err := l.marker(t.Context(), held); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("got the marker %+v and %v, want none", m, err)
	}

	release()
	s.Nyala(t, append(waitForExport, "--timeout", s.Timeout.String())...)
	m, err := l.marker(t.Context(), held)
	rig.Check(t, err)
	if m.Version != 1 || m.Rows != 200 {
		t.Errorf("got the marker %+v, want the first version with 200 rows", m)
	}
	s.compareHour(t, l.sparkTable(held), m, p, m.CompleteThrough)
}
