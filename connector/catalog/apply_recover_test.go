package catalog

import (
	"slices"
	"testing"

	"nyala/offsets"
	"nyala/store/vfs"
)

// TestRecover: two of three nodes are lost. Tablets continue on the third, the checkpoints are
// lowered, and commands from before the recovery are rejected.
func TestRecover(t *testing.T) {
	r := newReplica(t, vfs.NewMem())
	r.initialise(3)
	r.want(Done, CreateTable{events("events", 1, 0)})
	r.want(Done, SetConnector{Name: "app", Table: "events", Settings: "a", Desired: Running})
	r.want(Done, ChangeSettings{"app", 2, "b"})
	r.want(Done, SettleSettings{Connector: "app", Version: 2, From: []Position{{Next: 40}}})
	source := func(partition int32) offsets.Source { return offsets.Source{Connector: "app", Partition: partition} }
	r.want(Done, CreateCheckpoints{[]Checkpoint{{source(0), 0}, {source(1), 30}, {source(2), 0}}})
	r.want(Done, RaiseCheckpoints{[]Checkpoint{{source(0), 100}, {source(1), 200}, {source(2), 300}}})
	r.want(Done, ForgetSettings{Connector: "app", Below: 2})
	r.want(Done, ChangeSettings{"app", 3, "c"}) // it cannot be activated: a tablet has no leader
	table, _ := r.Snapshot().Table("events")
	id := table.Partitions[0].Tablets[0]
	n1, n2, n3 := Member{"n1", "00000001"}, Member{"n2", "00000002"}, Member{"n3", "00000003"}
	r.want(Done, UpdateReplicas{id, 50, []Replica{{Member: n1, Voter: true}, {Member: n2, Voter: true}, {Member: n3, Voter: true}}})

	cmd := Recover{
		Lost: []Member{n2, n3}, Tablets: []Survivor{{id, n1}}, NextTablet: 99,
		Connectors: []Fallen{{"app", []Position{{Partition: 0, Next: 20}, {Partition: 2, Next: 999}}}, {Connector: "dropped"}},
	}
	if r.Snapshot().Format < 4 {
		r.want(NotReady, cmd)
		r.want(Done, RaiseFormat{4})
	}
	wrong := cmd
	wrong.Tablets = []Survivor{{id, n2}}
	r.want(Conflict, wrong)
	r.want(Done, cmd)

	tablet, _ := r.Snapshot().Tablet(id)
	if want := []Replica{{Member: n1, Voter: true}}; !slices.Equal(tablet.Replicas, want) || tablet.Recovered == nil ||
		tablet.Recovered.Member != n1 || r.Snapshot().NextTablet != 99 {
		t.Errorf("the tablet: %+v, next %d", tablet, r.Snapshot().NextTablet)
	}
	for partition, want := range map[int32]int64{0: 20, 1: 30, 2: 300} { // an unlisted source restarts from its first offset
		if got, _ := r.Checkpoint(source(partition)); got != want {
			t.Errorf("partition %d: checkpoint %d, want %d", partition, got, want)
		}
	}
	if got := []int64{r.Decided(source(0)), r.Decided(source(1)), r.Decided(source(2))}; !slices.Equal(got, []int64{100, 200, 300}) {
		t.Errorf("decided up to %v", got)
	}
	k := r.connector("app")
	if k.Life != 4 || k.InForce().Version != 4 || k.InForce().Settings != "b" || k.Coming.Version != 5 || k.InForce().From[0].Next != 100 {
		t.Errorf("the connector: %+v, active %+v, pending %+v", k, k.InForce(), k.Coming)
	}
	if v := k.Versions[0]; v.Version != 2 || v.From != nil {
		t.Errorf("no version applies to records below 40: %+v", v)
	}
	if floors := r.Snapshot().Floors("events"); len(floors) != 1 || floors[0].Version != 5 {
		t.Errorf("floors %v", floors)
	}
	r.want(ConnectorNotFound, RaiseCheckpoints{[]Checkpoint{{source(0), 101}}}) // from an owner before the recovery
	r.want(Done, RaiseCheckpoints{[]Checkpoint{{WithLife(source(0), 4), 21}}})
	r.want(NodeReplaced, register(2, 2))
	r.want(Stale, UpdateReplicas{id, 51, []Replica{{Member: n1, Voter: true}, {Member: n2, Voter: true}, {Member: n3, Voter: true}}})
	r.want(Done, UpdateReplicas{id, 45, []Replica{{Member: n1, Voter: true}}})
	tablet, _ = r.Snapshot().Tablet(id)
	if tablet.Recovered != nil {
		t.Errorf("still being recovered: %+v", tablet)
	}

	// Another recovery, before the records are read again.
	r.want(Done, Recover{Connectors: []Fallen{{Connector: "app"}}})
	if got, _ := r.Checkpoint(source(0)); got != 0 || r.Decided(source(0)) != 100 {
		t.Errorf("checkpoint %d, decided up to %d", got, r.Decided(source(0)))
	}
	r.want(Done, register(2, 7))
}
