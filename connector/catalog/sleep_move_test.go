package catalog

import (
	"maps"
	"slices"
	"testing"
	"time"

	"nyala/store/vfs"
)

// sleepers is a cluster of three nodes, whose table events has a tablet for each bucket of some days.
type sleepers struct{ *healed }

// newSleepers lets each tablet sleep with the bytes that size returns for it. It stays awake if they are negative.
func newSleepers(t *testing.T, days, buckets int, size func(*Tablet) int64) sleepers {
	h := &healed{replica: newReplica(t, vfs.NewMem()), silent: map[string]time.Duration{}, left: map[string]bool{}}
	h.storage = func() Storage { return Storage{} }
	h.want(Done, InitCluster{Name: "tracking", ID: "c0ffee", System: []Member{member(1), member(2), member(3)}})
	for n := range 3 {
		h.join(n+1, 0)
	}
	h.want(Done, RaiseFormat{NewestFormat})
	h.want(Done, CreateTable{events("events", buckets, 1)})
	for d := range days {
		h.want(Done, EnsureRange{Table: "events", Value: day(d), Scheduled: true})
	}
	for _, tablet := range h.Snapshot().Tablets[1:] {
		h.follow(tablet)
		if bytes := size(tablet); bytes >= 0 {
			h.want(Done, Sleep{Tablet: tablet.ID, Content: Content{Closed: 9, Bytes: bytes}})
		}
	}
	return sleepers{h}
}

func ofBytes(bytes int64) func(*Tablet) int64 { return func(*Tablet) int64 { return bytes } }

func (s sleepers) plan() Healing {
	return Heal(s.Snapshot(), Presence{Silent: s.silent, RepairAfter: time.Minute, Storage: s.storage()})
}

func (s sleepers) tablet(id TabletID) *Tablet {
	t, _ := s.Snapshot().Tablet(id)
	return t
}

// settle executes plans until there are none. An awake tablet takes awakeRounds to move.
func (s sleepers) settle(awakeRounds int) {
	s.t.Helper()
	for round := range 200 {
		now := s.plan()
		if len(now.Commands)+now.Changing == 0 {
			return
		}
		for _, c := range now.Commands {
			s.want(Done, c)
		}
		for _, t := range s.Snapshot().Tablets {
			if t.replicasChange() && (t.Asleep != nil || round%awakeRounds == 0) {
				s.propose(NoteCopied{joinerOf(t), []TabletID{t.ID}, s.Snapshot().Generation})
				s.follow(t)
			}
		}
	}
	s.t.Fatalf("it never ends: %+v", s.plan())
}

func joinerOf(t *Tablet) Member {
	if i := slices.IndexFunc(t.Replicas, Replica.isJoining); i >= 0 {
		return t.Replicas[i].Member
	}
	return Member{}
}

func countKind(commands []Command, kind Kind) int {
	return len(slices.DeleteFunc(slices.Clone(commands), func(c Command) bool { return c.Kind() != kind }))
}

func TestJoiningReplicaIsBehindUntilItHasCopied(t *testing.T) {
	s := newSleepers(t, 1, 1, ofBytes(1000))
	s.join(4, 0)
	id, joiner := s.Snapshot().Tablets[1].ID, member(4)
	copied := func() NoteCopied { return NoteCopied{joiner, []TabletID{id, id + 100}, s.Snapshot().Generation} }

	s.want(Unchanged, copied())
	s.want(Done, ReplaceReplica{id, member(1), joiner})
	if got := s.tablet(id); !got.IsBehind(joiner) || got.IsBehind(member(1)) || !s.Snapshot().MovesAsleep(got) {
		t.Fatalf("got %+v, want only the new replica behind", got)
	}

	// The move is cancelled and begins again, so the files that the node had may be deleted.
	delayed := copied()
	s.want(Done, RemoveReplica{id, joiner})
	s.follow(s.tablet(id))
	if got := s.tablet(id); got.Missed != nil || s.Snapshot().MovesAsleep(got) {
		t.Fatalf("after the cancellation: got %+v", got)
	}
	s.want(Done, ReplaceReplica{id, member(1), joiner})
	s.want(Unchanged, delayed)

	delayed = copied()
	s.want(Done, delayed)
	s.follow(s.tablet(id))
	if got := s.tablet(id); got.Missed != nil || got.Wakes != 0 || got.Asleep == nil {
		t.Fatalf("after the move: got %+v", got)
	}

	// The note says nothing of a later sleep that the replica has missed.
	s.want(Done, Wake{Tablet: id})
	s.want(Done, Sleep{Tablet: id, Wakes: 1, Content: Content{Closed: 20}, Rested: []Member{member(2), member(3)}})
	s.want(Unchanged, delayed)
}

func TestMovesAsleepAreBounded(t *testing.T) {
	for name, c := range map[string]struct {
		bytes       int64
		limit, want int
	}{
		"small":       {bytes: 2000, want: movingMax},
		"medium":      {bytes: copyingMax / 10, want: 10},
		"large":       {bytes: 50 << 30, want: joiningMax},
		"small nodes": {bytes: 2000, limit: 100, want: 100 / movingShare},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSleepers(t, 5, 40, ofBytes(c.bytes))
			s.join(4, 0)
			if c.limit > 0 {
				s.want(Done, SetTabletLimit{"n2", c.limit})
			}
			first := s.plan()
			if len(first.Commands) != c.want || countKind(first.Commands, KindReplaceReplica) != c.want {
				t.Fatalf("got %d commands, want %d moves", len(first.Commands), c.want)
			}
			if total := first.Changing + first.Pending; total != 150 {
				t.Errorf("got %d moves and %d pending ones, want 150 in all", first.Changing, first.Pending)
			}
			for _, command := range first.Commands {
				s.want(Done, command)
			}
			if next := s.plan(); len(next.Commands) > 0 {
				t.Errorf("got %d more commands while those moves run", len(next.Commands))
			}
		})
	}
}

// TestWhichMovesWake: any change of replicas lets a tablet sleep, unless its group needs more than that.
func TestWhichMovesWake(t *testing.T) {
	changes := map[string]func(s sleepers){
		"balance": func(s sleepers) { s.join(4, 0) },
		"drain": func(s sleepers) {
			s.join(4, 0)
			s.want(Done, SetNodeState{Name: "n3", Incarnation: member(3).Incarnation, State: NodeDraining})
		},
		"repair": func(s sleepers) {
			s.join(4, 0)
			s.silent["n3"] = time.Hour
		},
		"more replicas": func(s sleepers) {
			s.join(4, 0)
			s.join(5, 0)
			s.want(Done, SetReplicas{"events", 5})
		},
		"fewer replicas": func(s sleepers) { s.want(Done, SetReplicas{"events", 1}) },
		"wiped node":     func(s sleepers) { s.want(Done, register(3, 0x33)) },
	}
	for name, change := range changes {
		t.Run(name, func(t *testing.T) {
			s := newSleepers(t, 4, 6, ofBytes(2000))
			before := s.Snapshot()
			change(s)
			s.settle(1)
			moved := 0
			for i, tablet := range s.Snapshot().Tablets[1:] {
				if tablet.Wakes > 0 || tablet.Missed != nil {
					t.Fatalf("got %+v", tablet)
				}
				if !slices.Equal(tablet.Replicas, before.Tablets[i+1].Replicas) {
					moved++
				}
			}
			if moved < 15 {
				t.Errorf("%d tablets have moved", moved)
			}
		})
	}

	t.Run("a voter has missed the sleep", func(t *testing.T) {
		s := newSleepers(t, 1, 1, ofBytes(-1))
		s.join(4, 0)
		id := s.Snapshot().Tablets[1].ID
		s.want(Done, Sleep{Tablet: id, Content: Content{Closed: 9}, Rested: []Member{member(1), member(2)}})
		s.want(Done, ReplaceReplica{id, member(1), member(4)})
		if s.Snapshot().MovesAsleep(s.tablet(id)) || countKind(s.plan().Commands, KindWake) != 1 {
			t.Errorf("got %v, want a wake", s.plan().Commands)
		}
	})
}

// TestNewNodeGetsItsShareOfAwakeTablets, although the sleeping ones could fill it long before.
func TestNewNodeGetsItsShareOfAwakeTablets(t *testing.T) {
	const days, buckets = 6, 12
	s := newSleepers(t, days, buckets, func(t *Tablet) int64 {
		if t.ID > (days-1)*buckets+SystemTablet {
			return -1
		}
		return 2000
	})
	s.join(4, 0)
	s.settle(3)
	if awake, _ := s.Snapshot().Awake(0); awake["n4"].All < buckets*3/4-1 {
		t.Errorf("n4 has %d of the %d awake replicas", awake["n4"].All, 3*buckets)
	}
}

// bytesByNode returns the nodes' storage, on disks of limit bytes.
func (s sleepers) bytesByNode(limit int64) Storage {
	out := Storage{Nodes: map[string]NodeStorage{}, Fresh: true}
	for _, n := range s.Snapshot().Nodes {
		node := NodeStorage{Limit: limit}
		for _, t := range s.Snapshot().ReplicasOn(n.Member()) {
			if t.Asleep != nil {
				node.Used += t.Asleep.Bytes
			}
		}
		out.Nodes[n.Name] = node
	}
	return out
}

func (s sleepers) bytesRange() (least, most int64) {
	least = 1 << 62
	for _, n := range s.bytesByNode(0).Nodes {
		least, most = min(least, n.Used), max(most, n.Used)
	}
	return least, most
}

// TestBytesAreBalanced: a quarter of the tablets has most of the bytes.
func TestBytesAreBalanced(t *testing.T) {
	for name, c := range map[string]struct {
		unit    int64
		buckets int
	}{"by the moves to new nodes": {1 << 10, 1}, "of ranges": {1 << 30, 1}, "of buckets": {1 << 30, 48}} {
		t.Run(name, func(t *testing.T) {
			s := newSleepers(t, 48/c.buckets, c.buckets, func(t *Tablet) int64 {
				if t.ID%4 == 0 {
					return 20 * c.unit
				}
				return c.unit
			})
			s.storage = func() Storage { return s.bytesByNode(1 << 50) }
			for n := 4; n <= 9; n++ {
				s.join(n, 0)
			}
			s.settle(1)
			if least, most := s.bytesRange(); most > least*3/2 {
				t.Errorf("the nodes have between %d and %d bytes", least, most)
			}
		})
	}
}

// TestExchangesEvenOutBytes: the counts are even, but three of six nodes have all large tablets. No replica
// moves twice, and none to a disk without the space.
func TestExchangesEvenOutBytes(t *testing.T) {
	for name, buckets := range map[string]int{"ranges": 1, "buckets": 24} {
		t.Run(name, func(t *testing.T) {
			isLarge := func(t *Tablet) bool { return t.ID%2 == 0 }
			s := newSleepers(t, 24/buckets, buckets, func(t *Tablet) int64 {
				if isLarge(t) {
					return 10 << 30
				}
				return 1 << 20
			})
			for n := 4; n <= 6; n++ {
				s.join(n, 0)
				for _, t := range s.Snapshot().Tablets[1:] {
					if !isLarge(t) {
						s.want(Done, ReplaceReplica{t.ID, member(n - 3), member(n)})
						s.want(Done, NoteCopied{member(n), []TabletID{t.ID}, s.Snapshot().Generation})
						s.follow(s.tablet(t.ID))
					}
				}
			}
			counts, _ := s.loads()

			s.storage = func() Storage {
				storage := s.bytesByNode(1 << 50)
				for _, name := range []string{"n4", "n5", "n6"} {
					storage.Nodes[name] = NodeStorage{Used: storage.Nodes[name].Used, Limit: 12 << 30}
				}
				return storage
			}
			if commands := s.plan().Commands; len(commands) > 0 {
				t.Fatalf("got %v, although the other disks are too small", commands)
			}

			s.moves = 0
			s.storage = func() Storage { return s.bytesByNode(1 << 50) }
			s.settle(1)
			if least, most := s.bytesRange(); most > least*3/2 || s.moves > 2*18 {
				t.Errorf("after %d moves, the nodes have between %d and %d bytes", s.moves, least, most)
			}
			if now, _ := s.loads(); !maps.Equal(now, counts) {
				t.Errorf("the counts were %v, and are %v", counts, now)
			}
		})
	}
}
