package control

import (
	"testing"

	"nyala/connector/catalog"
)

func TestWhatASleepWaitsFor(t *testing.T) {
	const done = phaseCompacted
	tablet := &catalog.Tablet{}
	for _, node := range []string{"a", "b", "c"} {
		tablet.Replicas = append(tablet.Replicas, catalog.Replica{Member: catalog.Member{Node: node}, Voter: true})
	}
	for name, c := range map[string]struct {
		led
		b, c   replicaPhase
		sleeps bool
	}{
		"all are ready":                  {led{}, done, done, true},
		"a compaction":                   {led{}, done, phaseRested, false},
		"an endless compaction":          {led{closedFor: compactionTimeout}, done, phaseRested, true},
		"a compaction at the limit":      {led{evictable: true}, done, phaseRested, true},
		"a node is down":                 {led{closedFor: compactionTimeout}, done, phaseDown, false},
		"a node is down before a drop":   {led{due: true}, done, phaseDown, true},
		"no quorum":                      {led{due: true}, phaseDown, phaseDown, false},
		"a flush before a drop":          {led{due: true}, done, phaseFlushing, false},
		"an endless flush before a drop": {led{due: true, closedFor: flushTimeout}, done, phaseFlushing, true},
	} {
		c.Tablet = tablet
		got, ok := c.planSleep(map[string]replicaPhase{"a": done, "b": c.b, "c": c.c})
		if ok != c.sleeps || ok && (got.Content.Uncompacted != (c.c == phaseRested) || (len(got.Rested) == 2) != (c.c < phaseRested)) {
			t.Errorf("%s: got %+v, %v", name, got, ok)
		}
	}
}
