package simulation

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"nyala/connector/catalog"
	"nyala/connector/internal/node"
)

// missedDrops observes the catalogs for ranges that are dropped while a replica is behind. Any fault
// can cause that, and a purge may remove the range before the next step.
type missedDrops struct {
	sync.Mutex
	nodes map[string]*node.Node
	last  map[catalog.TableID]catalog.Micros
}

func newMissedDrops() *missedDrops {
	return &missedDrops{nodes: map[string]*node.Node{}, last: map[catalog.TableID]catalog.Micros{}}
}

// Started implements clustertest.Observer.
func (m *missedDrops) Started(id string, n *node.Node) {
	m.Lock()
	defer m.Unlock()
	m.nodes[id] = n
}

// Reached implements clustertest.Observer.
func (m *missedDrops) Reached(id, point string) {
	if point != "raftlog.applied" {
		return
	}
	m.Lock()
	defer m.Unlock()
	if n := m.nodes[id]; n != nil {
		m.recordLocked(n.Catalog.Snapshot())
	}
}

func (m *missedDrops) recordLocked(view *catalog.Snapshot) {
	for _, table := range view.Tables {
		for _, d := range table.Dropped {
			for _, id := range d.Tablets {
				if tablet, ok := view.Tablet(id); ok && tablet.Missed != nil {
					m.last[table.ID] = max(m.last[table.ID], d.Dropped)
				}
			}
		}
	}
}

// lastOf returns the time of a table's last such drop, or 0.
func (m *missedDrops) lastOf(table catalog.TableID) catalog.Micros {
	m.Lock()
	defer m.Unlock()
	return m.last[table]
}

func TestPurgeMayEndHistoryAfterAnyOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSimulationOf(t, 10, 3, 3) // it has one-minute ranges, and a long history
		defer s.end()
		s.faults = nil
		s.StartAll()
		s.produceSome()
		ticks := func() *catalog.Table {
			table, _ := s.Nodes["n1"].Catalog.Snapshot().Table("ticks")
			return table
		}
		s.awaitTruth()
		before := time.Now().UnixMicro()
		s.crash("n2")
		time.Sleep(3 * time.Minute)
		s.Start("n2")
		s.Happened("job.purge.record_purge")
		if s.endedByPurge("ticks", before) {
			t.Error("a read may be rejected while its ranges exist")
		}
		_, err := s.Nodes["n1"].System.Commit(t.Context(), catalog.RecordPurge{Table: ticks().ID})
		s.Must(err)
		s.AwaitThat("the purge ends the history", func() bool { return int64(ticks().Forgotten) >= before })
		if _, err := s.localRows("n1", "ticks", before); !s.tooOld("ticks", before, err) {
			t.Errorf("got %v, want a rejection that the oracle allows", err)
		}
		s.renewClients()
		s.StopAll()
	})
}
