package definition

import (
	"testing"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/control"
)

func TestSizeOfARebuildCountsColdBytes(t *testing.T) {
	table := &catalog.Table{Partitions: []catalog.Partition{{Tablets: []catalog.TabletID{1, 2}}}}
	view := &catalog.Snapshot{Tablets: []*catalog.Tablet{{ID: 1, Asleep: &catalog.Content{Bytes: 6, Cold: 1000}}, {ID: 2}}}
	awake := api.Replica{State: api.ReplicaRunning, Bytes: 20, ColdBytes: 3000, DeadBytes: 500}
	nodes := control.Nodes{Said: map[string]api.Local{"n1": {Replicas: map[string]api.Replica{"2": awake}}}}
	if _, bytes, known := sizeOf(table, view, nodes); bytes != 3526 || !known {
		t.Errorf("got %d bytes and known %v, want 3526 and true", bytes, known)
	}
}
