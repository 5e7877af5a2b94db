package catalog

import (
	"testing"

	"nyala/store/vfs"
)

func TestReplicaTotals(t *testing.T) {
	r := newReplica(t, vfs.NewMem())
	r.initialise(3)
	r.want(Done, CreateTable{events("flat", 4, 0)})
	r.want(Done, register(4, 4))
	for _, c := range []struct {
		command        Command
		under, joining int
	}{
		{SetNodeState{"n3", "00000003", NodeDraining, ""}, 0, 0},
		{SetNodeState{"n3", "00000003", NodeDown, ""}, 4, 0},
		{ReplaceReplica{2, member(3), member(4)}, 4, 1},
		{UpdateReplicas{2, 7, []Replica{{member(1), true, false}, {member(2), true, false}, {member(4), true, false}}}, 3, 0},
		{SetNodeState{"n3", "00000003", NodeUp, ""}, 0, 0},
	} {
		r.want(Done, c.command)
		if under, joining := r.Snapshot().ReplicaTotals(); under != c.under || joining != c.joining {
			t.Errorf("after %+v: got %d under-replicated tablets and %d joining replicas, want %d and %d",
				c.command, under, joining, c.under, c.joining)
		}
	}
}
