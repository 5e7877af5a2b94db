package simulation

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/control"
	"nyala/connector/internal/clustertest"
	"nyala/offsets"
)

// oddKeys is the first key of odd records. These have fields that initially have no column, and
// become rows or dead letters depending on the settings at their offset. Columns may be added for
// two of the fields (appendedColumns), after which half of them have no unknown field.
const oddKeys = 1 << 31

func (t *topic) oddKey(n int64) int64 { return t.space + oddKeys + n }

func (t *topic) isOdd(key int64) bool { return key&oddKeys != 0 }

// oddFields returns the start of an odd record's value.
func (t *topic) oddFields(key int64) []byte {
	if alwaysUnknown(key) {
		return fmt.Appendf(nil, `{"more":%d,"else":1,"most":%d,`, key, -key)
	}
	return fmt.Appendf(nil, `{"more":%d,"most":%d,`, key, -key)
}

func alwaysUnknown(key int64) bool { return key%2 == 0 }

// changeSettings changes the settings, adds columns or both, and does a rolling restart that does
// not always reach all nodes. Ingestion continues, often over a slow network, so rows decoded with
// the old settings are in flight when the new ones take effect.
func (s *simulation) changeSettings(string) {
	if s.Rand.IntN(2) == 0 {
		s.note("slow network")
		s.Net.SetLatency(0, 400*time.Millisecond)
	}
	kind := s.Rand.IntN(4)
	if s.wide == len(clustertest.AppendedColumns) || kind < 2 {
		s.rejects = !s.rejects
	}
	if kind > 0 {
		s.wide = min(s.wide+1+s.Rand.IntN(2), len(clustertest.AppendedColumns))
	}
	s.newest = clustertest.Widened(clustertest.Rejecting(s.Config, s.rejects), s.wide)
	s.note("the settings change: odd records are dead letters: %v; new columns: %d", s.rejects, s.wide)
	s.alterParts()
	if s.online {
		s.alterNewest()
		s.applyOnline()
		return
	}
	ids := s.IDs()
	s.Rand.Shuffle(len(ids), func(i, j int) { ids[i], ids[j] = ids[j], ids[i] })
	for _, id := range ids {
		if s.Rand.IntN(6) == 0 {
			continue
		}
		s.produceSome()
		s.renew(id, s.Rand.IntN(3) > 0)
		s.pause(time.Second)
	}
	for range 8 { // the leader takes a while to see that all have it
		s.produceSome()
		s.pause(600 * time.Millisecond)
	}
}

// renew restarts a node, so that it reads its file. One that cannot stop gracefully is killed.
func (s *simulation) renew(id string, orderly bool) {
	if orderly {
		s.stopGracefully(id)
	}
	s.crash(id)
	s.boot(id)
}

// finishSettings restarts the nodes that still have an older file, or an older nyala.
func (s *simulation) finishSettings() {
	for _, id := range s.IDs() {
		if s.Formats[id] != 0 {
			s.install(id, false)
			s.renew(id, true)
		} else if !s.online && s.newest != nil && s.Configs[id] != s.newest {
			s.renew(id, true)
		}
	}
	if s.online {
		s.finishApplies()
	}
}

// compareOdd checks each odd record against the settings version at its offset, and that the newest
// settings are active.
func (s *simulation) compareOdd(id string, st *stream, rows map[int64]row, letters map[place]bool, claims map[letter]bool,
	lost []lostRange) error {
	view, err := s.newestView(id) // settings that changed twice look like the original ones
	if err != nil {
		return err
	}
	c, ok := view.Connector(st.connector)
	if !ok || c.Coming != nil {
		return fmt.Errorf("%s: its settings change on %s", st.connector, id)
	}
	config := cmp.Or(s.newest, s.Config)
	wanted, err := control.Wanted(config)
	if err != nil {
		return err
	}
	for _, spec := range control.WantedAt(config, wanted, view).Connectors {
		if spec.Name == c.Name && spec.Settings != c.InForce().Settings && !s.isRestored() {
			return fmt.Errorf("%s: %s is in force on %s, want %s", c.Name, c.InForce().Settings, id, spec.Settings)
		}
	}
	t, ok := s.Nodes[id].Catalog.Snapshot().Table(st.table)
	if !ok || t.Change != nil ||
		!s.isRestored() && (appendedIn(t.Schema) != s.wide ||
			s.alters > 0 && levelAs(int64(s.alters), t.SchemaAt(c.InForce().Schema)) != "") {
		return fmt.Errorf("%s: want %d columns to have come on %s", st.table, s.wide, id)
	}
	found := map[place]uint64{}
	for key, r := range rows {
		if st.owns(key) && st.isOdd(key) && !st.releases {
			if _, twice := found[r.place]; twice || st.odd[r.place].hash != r.hash {
				return &wrongRows{fmt.Sprintf("%s: the row %d of %v is there twice, or of no record", st.table, key, r.place)}
			}
			found[r.place] = r.hash
		}
	}
	begun, _ := s.begun(st)
	for at := range st.odd {
		_, isRow := found[at]
		gone := at.offset < begun[at.partition] || slices.ContainsFunc(lost, func(g lostRange) bool { return g.covers(at) })
		d := decisionAt(c, s.source(st, at.partition), at.offset)
		wanted := takes(t, d, st.odd[at].key)
		if st.isTooOld(st.odd[at].key) && !isRow && !(letters[at] && wanted) {
			continue // it was skipped, or its row was dropped
		}
		switch {
		case letters[at] && !wanted:
			if err := s.checkClaim(c, t, d, letter{st.flow(), at}, st.odd[at].key, isRow, claims); err != nil {
				return err
			}
		case isRow && letters[at]:
			return &wrongRows{fmt.Sprintf("%s: the record at %v is a row and a dead letter; %+v", c.Name, at, c.Versions)}
		case !isRow && !letters[at] && !gone:
			return fmt.Errorf("%s: the record at %v of %s is neither a row nor a dead letter; its settings want a row: %v; %+v", c.Name, at,
				micros(st.millis(st.odd[at].key)*1000), wanted, c.Versions)
		case isRow != wanted && (isRow || letters[at]):
			return &wrongRows{fmt.Sprintf("%s: the record at %v is a row: %v, its settings want one: %v; %+v",
				c.Name, at, isRow, wanted, c.Versions)}
		}
	}
	return nil
}

// decisionAt returns the settings version that applies at an offset.
func decisionAt(c *catalog.Connector, source offsets.Source, offset int64) catalog.SettingsVersion {
	for i := len(c.Versions) - 1; i > 0; i-- {
		j := slices.IndexFunc(c.Versions[i].From, func(p catalog.Position) bool {
			return p.Topic == source.Topic &&
				p.Partition == source.Partition
		})
		if j < 0 || c.Versions[i].From[j].Next <= offset {
			return c.Versions[i]
		}
	}
	return c.Versions[0]
}

// TestSettingsChange does a rolling restart with other settings. Nothing changes until the last
// node has them, and the status names the nodes that it waits for. The new settings then apply
// after all processed records, on all nodes, including one that returns with the old file.
func TestSettingsChange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSimulation(t, 1)
		defer s.end()
		s.StartAll()
		s.produceSome()
		s.awaitTruth()
		version := func() uint32 {
			c, _ := s.Nodes["n1"].Catalog.Snapshot().Connector("events")
			return c.InForce().Version
		}
		warning := func(words string) {
			t.Helper()
			var st api.Status
			for range 100 {
				st = s.Nodes["n2"].Cluster.Status(context.Background())
				if slices.ContainsFunc(st.Warnings,
					func(w string) bool { return strings.Contains(w, words) }) {
					return
				}
				time.Sleep(100 * time.Millisecond)
			}
			t.Errorf("warnings %q, want %q", st.Warnings, words)
		}
		first := clustertest.Rejecting(s.Config, false)
		s.newest = clustertest.Rejecting(s.Config, true)
		for i, id := range s.IDs() {
			if i > 0 {
				warning("waiting for " + strings.Join(s.IDs()[i:], ", ") + " to be restarted")
				if got := version(); got != 1 {
					t.Fatalf("settings version %d before %s was restarted", got, id)
				}
			}
			s.renew(id, i%2 == 0)
			s.produceSome()
		}
		s.awaitTruth()
		if got := version(); got != 2 {
			t.Errorf("settings version %d, want 2", got)
		}
		s.newest, first = first, s.newest
		s.renew("n3", true)
		s.newest = first
		s.produceSome()
		s.awaitTruth()
		warning("the definition in the file of n3 takes effect once all nodes have it")
		if got := version(); got != 2 {
			t.Errorf("settings version %d, want 2", got)
		}
		s.compareReplicas()
		s.renewClients()
		s.StopAll()
	})
}
