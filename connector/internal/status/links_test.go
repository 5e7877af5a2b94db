package status

import (
	"testing"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/control"
	"nyala/internal/codes"
)

func TestUnreadPartitionIsNeverCaughtUp(t *testing.T) {
	m := mergedConnector{Connector: api.Connector{State: api.ConnectorRunning}}
	m.unread = []api.Partition{unreadPartition("app", "id", 0, 7, 7)}
	m.addUnread(nil)
	m.sum()
	if !m.LagUnknown || m.LagRecords == 0 {
		t.Errorf("got %+v, want an unknown lag", m.Connector)
	}
}

func TestStaleCatalogIsNotADifferentFile(t *testing.T) {
	for code, notes := range map[string]int{"": 1, codes.NoLeader: 0, codes.Quarantined: 0} {
		s := Builder{View: &catalog.Snapshot{}, Reports: control.Nodes{Names: []string{"n1", "n2"}, Said: map[string]api.Local{
			"n1": {Config: map[string]string{"table t": "new"}},
			"n2": {Config: map[string]string{"table t": "old"}, Node: api.Node{Code: code}, Unreached: map[string]string{"n1": "timeout"}},
		}}}
		s.noteDifferentFiles()
		if len(s.notes) != notes {
			t.Errorf("code %q: got %v, want %d notes", code, s.notes, notes)
		}
	}
}
