package simulation

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"nyala/connector/internal/clustertest"
	"nyala/connector/internal/node"
	"nyala/connector/read"
	"nyala/store"
	"nyala/store/vfs"
)

// Faults that target the rare moments in which a design rule matters: see test/mutations.

// flushTwice requests a flush on all nodes, and again a moment later, so that Freezes overlap with
// installs.
func (s *simulation) flushTwice(string) {
	s.note("flush twice")
	for range 2 {
		for _, id := range s.IDs() {
			n := s.Nodes[id]
			if n == nil {
				continue
			}
			go func() {
				ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
				defer cancel()
				_ = n.Checkpoint(ctx) // there may be no quorum
			}()
		}
		for _, t := range topicsOf(s.streams) {
			s.put(s.producer(), t, 20, true)
		}
	}
}

// slowFlush slows file writes, so that entries are applied, members change and leaders move between
// a Freeze and its manifest.
func (s *simulation) slowFlush(string) {
	for _, id := range s.IDs() {
		if s.Rand.IntN(3) > 0 {
			late := time.Duration(1+s.Rand.IntN(3)) * time.Second
			s.note("files of %s take %v", id, late)
			s.Disks[id].Add(vfs.Rule{Op: vfs.OpSync, Path: "*.parquet", Delay: late})
		}
	}
}

// crashInstalling cuts a node's power between a Freeze and its manifest, while file writes are
// slow.
func (s *simulation) crashInstalling(id string) {
	s.slowFlush(id)
	points := []store.Point{store.FilesSynced, store.CommitProposing, store.CommitApplied, store.Renaming, store.Renamed,
		store.DirectorySynced, store.ManifestAppending, store.ManifestAppended, store.ManifestSynced, store.Swapped, store.LogReleased}
	t := s.Arm(points[s.Rand.IntN(len(points))].String(), []string{id, ""}[s.Rand.IntN(2)], s.Rand.IntN(4),
		[]float64{0, 0.5, 1}[s.Rand.IntN(3)])
	s.note("power of %q will be cut at %s after %d", t.Node, t.Point, t.After)
	for range 4 {
		s.produceSome()
		if t.Await(2 * time.Second) {
			break
		}
	}
}

// sessionEnds is longer than the consumer group's session timeout.
const sessionEnds = 15 * time.Second

// lateOwner keeps a node acting as the owner of reassigned partitions, and delays all its messages,
// including checkpoints that the new owners have overtaken.
func (s *simulation) lateOwner(id string) {
	if s.Nodes[id] == nil {
		return
	}
	s.loseCoordinator(id)
	s.produceSome()
	time.Sleep(sessionEnds)
	late := time.Duration(500+s.Rand.IntN(2000)) * time.Millisecond
	s.note("%s is late by %v", id, late)
	for _, other := range s.IDs() {
		if other != id {
			for _, l := range clustertest.Links(id, other) {
				s.Net.SetDistance(l[0], l[1], late)
			}
		}
	}
	for range 6 {
		s.produceSome()
		s.pause(2 * time.Second)
	}
}

// commitForeign moves the groups' commits, as an operator's tool would; the checkpoint must win.
// Kafka allows it while a group has no members. It skips partitions without a checkpoint, which
// would start there.
func (s *simulation) commitForeign(string) {
	for _, id := range s.IDs() {
		s.crash(id)
	}
	time.Sleep(20 * time.Second)
	s.readEnds()
	for _, st := range s.streams {
		commits := kadm.Offsets{}
		for p := range st.partitions {
			_, begun := s.marks[s.source(st, p)]
			if end := st.ends[p]; begun && end > 0 {
				commits.AddOffset(st.name, p, s.Rand.Int64N(end+1), -1)
			}
		}
		_, err := kadm.NewClient(s.producer()).CommitOffsets(context.Background(), "nyala-"+st.connector, commits)
		s.note("foreign commit for %s: %v", st.connector, err)
	}
}

// wipeBehind permanently destroys a node's disk while another node lags, and then isolates the
// third for a while. Acknowledged data is then only on an unreachable node, and nothing may
// continue without it.
func (s *simulation) wipeBehind(id string) {
	if s.wiped || !s.healthyAgain() {
		return
	}
	var others []string
	for _, o := range s.IDs() {
		if o != id {
			others = append(others, o)
		}
	}
	behind, ahead := others[0], others[1:]
	s.note("wipe %s while %s is behind", id, behind)
	s.Isolate(behind, true)
	s.produceSome()
	time.Sleep(3 * time.Second)
	s.wiped = true
	s.Kill(id, 0)
	s.Disks[id] = clustertest.NewDisk(vfs.NewMem())
	s.Isolate(behind, false)
	for _, o := range ahead {
		s.Isolate(o, true)
	}
	s.boot(id)
	time.Sleep(15 * time.Second)
	s.healAll()
}

// healthyAgain heals everything, and waits until the cluster reports that it is fully replicated.
func (s *simulation) healthyAgain() bool {
	s.endIncident()
	s.healAll()
	for end := time.Now().Add(time.Minute); !s.isCalm("n1"); time.Sleep(200 * time.Millisecond) {
		s.tendStopped()
		if time.Now().After(end) || s.Nodes["n1"] == nil {
			return false
		}
	}
	return !slices.ContainsFunc(s.IDs(), func(id string) bool { return s.Nodes[id] == nil })
}

// moments are the timestamps of entries applied soon after an owner started, when rows are resent.
type moments struct {
	sync.Mutex
	nodes map[string]*node.Node
	until time.Time
	list  []int64
}

const (
	momentsFor  = 3 * time.Second
	momentsMax  = 20_000
	momentsRead = 30
)

func (m *moments) Started(id string, n *node.Node) {
	m.Lock()
	defer m.Unlock()
	m.nodes[id] = n
}

func (m *moments) Reached(id, point string) {
	m.Lock()
	defer m.Unlock()
	switch {
	case point == "ingest.owner-began":
		m.until = time.Now().Add(momentsFor)
	case point == "raftlog.applied" && time.Now().Before(m.until) && m.nodes[id] != nil && len(m.list) < momentsMax:
		for _, t := range m.nodes[id].Tablets.Tablets() {
			m.list = append(m.list, int64(t.LastTimestamp()))
		}
	}
}

// forget drops the moments so far.
func (m *moments) forget() {
	m.Lock()
	defer m.Unlock()
	m.list, m.until = nil, time.Time{}
}

// readHistory reads tables at some of the moments, on two nodes each. Both must agree, and no key
// may revert, because a partition's records are applied once and in order.
func (s *simulation) readHistory() {
	s.moments.Lock()
	list := slices.Clone(s.moments.list)
	s.moments.Unlock()
	slices.Sort(list)
	list = slices.Compact(list)
	s.Rand.Shuffle(len(list), func(i, j int) { list[i], list[j] = list[j], list[i] })
	list = list[:min(len(list), momentsRead)]
	slices.Sort(list)
	for _, st := range s.streams {
		if !st.repeat || st.write == "insert" && st.rival == nil || st.releases {
			continue
		}
		settled, err := s.Nodes["n1"].Reader.Settle(context.Background(), st.table, 0, read.AllTablets)
		if err != nil {
			s.T.Fatal(err)
		}
		reached := map[int64]int{}
		for _, at := range list {
			if at > settled.Timestamp {
				break // from another table, whose clock is ahead
			}
			if err := s.readAt(st, at, reached); err == nil {
				s.compared["moments"]++
				s.Happened("historical reads")
			} else if !s.tooOld(st.table, at, err) {
				s.T.Fatalf("%s at %d: %v", st.table, at, err)
			}
		}
	}
}

func (s *simulation) readAt(st *stream, at int64, reached map[int64]int) error {
	a, b := s.anyNode(), s.anyNode()
	rows, err := s.localRows(a, st.table, at)
	if err != nil {
		return err
	}
	others, err := s.localRows(b, st.table, at)
	if err != nil {
		return err
	}
	for key, history := range st.keys {
		got, there := rows[key]
		if other, also := others[key]; got != other || there != also {
			return fmt.Errorf("key %d is %v (%v) on %s, and %v (%v) on %s", key, got, there, a, other, also, b)
		}
		n := reached[key]
		if st.rival != nil {
			continue // its records are not ordered relative to ours
		}
		if !there && st.isTooOld(key) {
			continue
		}
		for ; n <= len(history); n++ {
			if want, exists := st.after(history[:n]); exists == there && (!exists || want == got) {
				break
			}
		}
		if n > len(history) {
			return fmt.Errorf("key %d is %v (%v) on %s, and was number %d of %v before", key, got, there, a, reached[key], history)
		}
		reached[key] = n
	}
	return nil
}

// checkOnce checks for dead rows in tables whose keys never repeat. A record applied twice leaves
// one, although the table reads the same. Everything must be flushed first.
func (s *simulation) checkOnce() {
	for _, table := range s.tables() {
		if slices.ContainsFunc(s.streams, func(st *stream) bool { return st.table == table && (st.repeat || st.write != "upsert") }) {
			continue
		}
		for _, id := range s.IDs() {
			for _, tablet := range s.tablets(id, table) {
				if r := s.Nodes[id].Replicas.Get(tablet); r != nil {
					s.compared["replicas without dead rows"]++
					if dead := r.Tablet.Status().Deleted; dead > 0 {
						s.T.Fatalf("%s: %d rows of tablet %d on %s were applied twice", table, dead, tablet, id)
					}
				}
			}
		}
	}
}
