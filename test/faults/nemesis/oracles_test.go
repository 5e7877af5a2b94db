package nemesis

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"

	"nyala/connector/api"
)

const (
	partitions = 4 // of each topic
	replicas   = 3
)

// event is a row of the table events. The producer writes round-robin, so a record's position
// determines its content.
type event struct {
	Partition int64  `json:"kafka_partition"`
	Offset    int64  `json:"kafka_offset"`
	ID        int64  `json:"event_id"`
	User      string `json:"user_id"`
}

func userOf(id int64) string { return fmt.Sprintf("%016x", uint64(id)*0x9E3779B97F4A7C15) }

func eventAt(partition, offset int64) event {
	id := offset*partitions + partition + 1
	return event{partition, offset, id, userOf(id)}
}

// checkOnce verifies that each row matches its record, that no record is duplicated, and that all
// records from offset first up to their partition's checkpoint are present. It sorts the rows.
func checkOnce(rows []event, first int64, checkpoints [partitions]int64) error {
	byID := func(a, b event) int { return cmp.Compare(a.ID, b.ID) }
	slices.SortFunc(rows, byID)
	for i, row := range rows {
		if want := eventAt(row.Partition, row.Offset); row != want {
			return fmt.Errorf("got the row %+v, and the record is %+v", row, want)
		}
		if i > 0 && rows[i-1] == row {
			return fmt.Errorf("the row %+v is there twice", row)
		}
	}
	for partition, next := range checkpoints {
		for offset := first; offset < next; offset++ {
			if _, there := slices.BinarySearchFunc(rows, eventAt(int64(partition), offset), byID); !there {
				return fmt.Errorf("offset %d of partition %d is missing, below the checkpoint %d", offset, partition, next)
			}
		}
	}
	return nil
}

// checkSame verifies that two reads as of the same time have the same rows. was must have passed
// checkOnce.
func checkSame(was, is []event) error {
	if err := checkOnce(is, 0, [partitions]int64{}); err != nil {
		return err
	}
	if !slices.Equal(was, is) {
		return fmt.Errorf("the snapshot has other rows: %d now, %d before", len(is), len(was))
	}
	return nil
}

// access is a read or a write of a row of the table registers. A missing row reads as 0.
type access struct {
	write      bool
	key, value int64
}

var register = porcupine.Model{
	Init: func() any { return int64(0) },
	Step: func(state, input, _ any) (bool, any) {
		a := input.(access)
		return a.write || state == a.value, a.value
	},
}

// checkLinearizable verifies that each access to a row took effect at one instant between its call
// and its return.
func checkLinearizable(history []porcupine.Operation) error {
	byKey := map[int64][]porcupine.Operation{}
	for _, op := range history {
		key := op.Input.(access).key
		byKey[key] = append(byKey[key], op)
	}
	for _, key := range slices.Sorted(maps.Keys(byKey)) {
		if porcupine.CheckOperations(register, byKey[key]) {
			continue
		}
		var text strings.Builder
		for _, op := range byKey[key] {
			fmt.Fprintf(&text, "\n%v to %v: %+v", time.Duration(op.Call), time.Duration(op.Return), op.Input)
		}
		return fmt.Errorf("row %d is not linearizable:%s", key, &text)
	}
	return nil
}

// checkReplicated verifies that each tablet and the catalog have all their replicas, on nodes that
// are up.
func checkReplicated(s api.Status) error {
	voters := 0
	for _, n := range s.Nodes {
		if n.Catalog != "" && n.State == api.StateUp {
			voters++
		}
	}
	if voters != replicas {
		return fmt.Errorf("%d nodes vote on the catalog, want %d", voters, replicas)
	}
	for _, t := range s.Tablets {
		lacks := func(r api.Replica) bool { return r.State != api.ReplicaRunning && r.State != api.ReplicaAsleep }
		if len(t.Replicas) != replicas || slices.ContainsFunc(t.Replicas, lacks) {
			return fmt.Errorf("tablet %s is not fully replicated: %+v", t.ID, t.Replicas)
		}
	}
	if len(s.Tablets) == 0 || s.UnderReplicated+s.Healing.Changing > 0 {
		return fmt.Errorf("of %d tablets %d lack replicas, and %d change", len(s.Tablets), s.UnderReplicated, s.Healing.Changing)
	}
	return nil
}

// checkEqual verifies that all replicas of a tablet have the same files after a full flush. The
// keys of events are unique, so a dead row there means a duplicate apply, even though the table
// reads the same.
func checkEqual(s api.Status) error {
	for _, t := range s.Tablets {
		for _, r := range t.Replicas {
			if first := t.Replicas[0]; r.Rows != first.Rows || r.Rows > 0 && r.Hash != first.Hash {
				return fmt.Errorf("replicas of tablet %s differ: %+v and %+v", t.ID, first, r)
			}
			if t.Table == "events" && r.DeadRows > 0 {
				return fmt.Errorf("%d rows of tablet %s were applied twice on %s", r.DeadRows, t.ID, r.Node)
			}
		}
	}
	return nil
}

// TestOraclesCanFail gives each oracle a correct input, and each kind of error that it must detect.
func TestOraclesCanFail(t *testing.T) {
	a, b, c := eventAt(0, 0), eventAt(0, 1), eventAt(1, 0)
	once := func(rows ...event) error { return checkOnce(rows, 0, [partitions]int64{2}) }
	reads := func(at ...int64) error { // the first finds 1, the second 0; 1 is written from 10 to 20
		return checkLinearizable([]porcupine.Operation{
			{Input: access{write: true, value: 1}, Call: 10, Return: 20},
			{Input: access{value: 1}, Call: at[0], Return: at[0] + 1}, {Input: access{}, Call: at[1], Return: at[1] + 1},
		})
	}
	status := func(spoil func(*api.Status, *api.Replica)) error {
		s := api.Status{
			Nodes: slices.Repeat([]api.Node{{State: api.StateUp, Catalog: api.CatalogVotes}}, replicas),
			Tablets: []api.Tablet{{Table: "events", Replicas: slices.Repeat([]api.Replica{{State: api.ReplicaRunning, Rows: 1, Hash: "a"}},
				replicas)}},
		}
		spoil(&s, &s.Tablets[0].Replicas[1])
		return cmp.Or(checkReplicated(s), checkEqual(s))
	}
	for name, test := range map[string]struct {
		got  error
		want string
	}{
		"all rows":        {once(b, c, a), "<nil>"},
		"lost row":        {once(a, c), "is missing"},
		"doubled row":     {once(a, b, a), "twice"},
		"changed row":     {once(a, event{b.Partition, b.Offset, b.ID, a.User}), "the record is"},
		"same snapshot":   {checkSame([]event{a, b}, []event{b, a}), "<nil>"},
		"other snapshot":  {checkSame([]event{a, b}, []event{a, c}), "other rows"},
		"reads in order":  {reads(15, 12), "<nil>"},
		"read goes back":  {reads(12, 15), "not linearizable"},
		"stale read":      {reads(30, 25), "not linearizable"},
		"replicated":      {status(func(*api.Status, *api.Replica) {}), "<nil>"},
		"replica is away": {status(func(_ *api.Status, r *api.Replica) { r.State = api.ReplicaUnknown }), "not fully replicated"},
		"voter is away":   {status(func(s *api.Status, _ *api.Replica) { s.Nodes[0].State = api.StateDown }), "2 nodes vote"},
		"other files":     {status(func(_ *api.Status, r *api.Replica) { r.Hash = "b" }), "differ"},
		"applied twice":   {status(func(_ *api.Status, r *api.Replica) { r.DeadRows = 1 }), "applied twice"},
	} {
		if !strings.Contains(fmt.Sprint(test.got), test.want) {
			t.Errorf("%s: got %v, want %s", name, test.got, test.want)
		}
	}
}
