package simulation

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/internal/clustertest"
	"nyala/connector/internal/node"
	"nyala/connector/read"
	"nyala/offsets"
	"nyala/raftlog"
	"nyala/store"
)

func (s *simulation) isCalm(id string) bool {
	st := s.Nodes[id].Cluster.Status(context.Background())
	return clustertest.Calm(&st)
}

// awaitCalm waits until the cluster is calm and no connector lags.
func (s *simulation) awaitCalm(id string) api.Status {
	s.T.Helper()
	var st api.Status
	for end := time.Now().Add(endLimit); ; time.Sleep(500 * time.Millisecond) {
		st = s.Nodes[id].Cluster.Status(context.Background())
		lag := int64(0)
		for _, c := range st.Connectors {
			lag += c.LagRecords
		}
		if clustertest.Calm(&st) && lag == 0 {
			return st
		}
		if time.Now().After(end) {
			s.T.Fatalf("not calm: lag %d, reasons %v, connectors %+v", lag, st.Reasons, st.Connectors)
		}
	}
}

// compareReplicas checks each replica's rows against the model. It then flushes everything, and
// compares the replicas' files with each other.
func (s *simulation) compareReplicas() {
	s.T.Helper()
	gaps, err := s.readGaps("n1")
	if err != nil {
		s.T.Fatal(err)
	}
	for _, table := range s.tables() {
		settled, err := s.Nodes["n1"].Reader.Settle(context.Background(), table, 0, read.AllTablets)
		if err != nil {
			s.T.Fatal(err)
		}
		seen := map[catalog.TabletID]int64{}
		for _, id := range s.IDs() {
			rows, err := s.localRows(id, table, settled.Timestamp)
			if err == nil {
				err = s.checkTable(table, rows, s.final(gaps))
			}
			if err == nil {
				err = s.compareLedgers(id, settled, seen)
			}
			if err != nil {
				s.T.Fatalf("replicas of %s: %v", id, err)
			}
		}
	}
	if slices.ContainsFunc(s.streams, func(st *stream) bool { return st.short }) {
		time.Sleep(75 * time.Second) // the history of earlier reads expires, and files omit the rows deleted in it
	}
	s.flushAll()
	status := s.awaitCalm("n1")
	s.checkMembers()
	s.checkSums()
	for try := 0; ; try++ { // some may be in the middle of a compaction
		compared := s.compareFiles(status)
		s.compared["pairs of replicas"] += compared
		if compared >= len(status.Tablets) {
			return
		}
		if try == 20 {
			s.T.Fatalf("of %d tablets only %d pairs of replicas are durable to the same index", len(status.Tablets), compared)
		}
		time.Sleep(time.Second)
		status = s.awaitCalm("n1")
	}
}

// compareFiles compares the files of replicas that have applied the same flushes and compactions,
// and returns the number of pairs compared.
func (s *simulation) compareFiles(status api.Status) (compared int) {
	for _, tablet := range status.Tablets {
		slices.SortFunc(tablet.Replicas, func(a, b api.Replica) int { return int(a.DurableIndex) - int(b.DurableIndex) })
		for i := 1; i < len(tablet.Replicas); i++ {
			a, b := tablet.Replicas[i-1], tablet.Replicas[i]
			if a.DurableIndex != b.DurableIndex || a.CommittedIndex != b.CommittedIndex {
				continue
			}
			if a.State == api.ReplicaMissing || b.State == api.ReplicaMissing { // a healthy status allows that for a new tablet
				continue
			}
			compared++
			if a.Hash != b.Hash {
				s.T.Fatalf("tablet %s at durable index %d: %s has %s, %s has %s", tablet.ID, a.DurableIndex, a.Node, a.Hash, b.Node, b.Hash)
			}
		}
	}
	return compared
}

// flushAll flushes everything on every node. Waiting for that, up to minutes where flushes are
// rare, would cost a third of a seed.
func (s *simulation) flushAll() {
	s.T.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), endLimit)
	defer cancel()
	g, ctx := errgroup.WithContext(ctx)
	for _, id := range s.IDs() {
		g.Go(func() error { return s.Nodes[id].Checkpoint(ctx) })
	}
	if err := g.Wait(); err != nil {
		s.T.Fatal(err)
	}
}

// checkSums checks that no replica differed from its leader when files were installed.
func (s *simulation) checkSums() {
	s.T.Helper()
	for _, id := range s.IDs() {
		if s.Nodes[id] == nil {
			continue
		}
		for _, t := range s.Nodes[id].Tablets.Tablets() {
			if err := t.Status().Differs; err != nil {
				s.T.Fatalf("%s: %v", id, err)
			}
		}
	}
}

// checkMembers allows the nodes a moment to agree on membership. Even in a calm cluster, ranges are
// created and tablets go to sleep, and nodes learn of that at different times.
func (s *simulation) checkMembers() {
	s.T.Helper()
	for end := time.Now().Add(5 * time.Second); ; time.Sleep(300 * time.Millisecond) {
		err := s.compareMembers()
		if err == nil {
			return
		}
		if time.Now().After(end) {
			s.T.Fatal(err)
		}
	}
}

// compareMembers checks that every group has the right number of voters, all current incarnations,
// and no other members except the system group's followers. The catalog must agree.
func (s *simulation) compareMembers() error {
	view := s.Nodes["n1"].Catalog.Snapshot()
	for _, t := range view.Tablets {
		if view.IsDropped(t) {
			continue // its replicas stay as they are
		}
		var want []raftlog.Member
		for _, r := range t.Replicas {
			want = append(want, raftlog.Member{Node: r.Node, Incarnation: r.Incarnation, Voter: true})
			if !r.Voter || r.Leaving || r.Incarnation != s.Nodes[r.Node].Identity.Incarnation {
				return fmt.Errorf("tablet %d has the replica %+v, and the node is %s", t.ID, r, s.Nodes[r.Node].Identity.Incarnation)
			}
		}
		number := s.Config.Cluster.Replicas
		for _, m := range want {
			if t.Asleep != nil {
				continue
			}
			group := s.Nodes[m.Node].Replicas.Group(t.ID)
			if group == nil {
				return fmt.Errorf("tablet %d is awake and does not run on %s", t.ID, m.Node)
			}
			members := slices.DeleteFunc(group.Members(), func(m raftlog.Member) bool { return !m.Voter && t.ID == catalog.SystemTablet })
			slices.SortFunc(members, func(a, b raftlog.Member) int { return strings.Compare(a.Node, b.Node) })
			if !slices.Equal(members, want) || len(want) != number {
				return fmt.Errorf("tablet %d: members %v on %s, replicas in the catalog %v, want %d", t.ID, members, m.Node, want, number)
			}
		}
	}
	return nil
}

func (s *simulation) tablets(id, table string) []catalog.TabletID {
	t, ok := s.Nodes[id].Catalog.Snapshot().Table(table)
	if !ok {
		s.T.Fatalf("%s does not know the table %s", id, table)
	}
	var ids []catalog.TabletID
	for _, p := range t.Partitions {
		ids = append(ids, p.Tablets...)
	}
	return ids
}

// holder returns the node itself if it has a replica of the tablet, or else the first node that has
// one. A wiped node gets no new replica of a dropped range, and one that is behind stays so.
func (s *simulation) holder(id string, tablet catalog.TabletID) *node.Node {
	t, ok := s.Nodes[id].Catalog.Snapshot().Tablet(tablet)
	if !ok {
		return s.Nodes[id]
	}
	has := func(id string) bool {
		r, has := t.Replica(s.Nodes[id].Member())
		return has && !r.Leaving && !(t.IsBehind(r.Member) && s.Nodes[id].Catalog.Snapshot().IsDropped(t))
	}
	if !has(id) {
		if i := slices.IndexFunc(s.IDs(), has); i >= 0 {
			id = s.IDs()[i]
		}
	}
	return s.Nodes[id]
}

// localRows reads a node's own replicas at a settled timestamp, and another node's for the tablets
// that it lacks.
func (s *simulation) localRows(id, table string, at int64) (map[int64]row, error) {
	n := s.Nodes[id]
	t, ok := n.Catalog.Snapshot().Table(table)
	for end := time.Now().Add(time.Minute); !ok; t, ok = n.Catalog.Snapshot().Table(table) {
		if time.Now().After(end) {
			return nil, fmt.Errorf("%s does not know the table", id)
		}
		time.Sleep(100 * time.Millisecond)
	}
	if at <= int64(t.Forgotten) {
		return nil, store.ErrTooOld
	}
	scan := store.ScanOptions{At: at, Schema: t.Schema}
	for _, name := range rowColumns {
		scan.Columns = append(scan.Columns, t.Schema.Columns[t.Schema.Position(name)].ID)
	}
	rows := map[int64]row{}
	for _, tablet := range read.AllTablets(t.AsOf(at)) {
		n := s.holder(id, tablet)
		r, err := clustertest.UpToDate(n, tablet, at)
		if other := s.holder(id, tablet); err != nil && other != n { // the range was dropped before n caught up
			r, err = clustertest.UpToDate(other, tablet, at)
		}
		if err != nil {
			return nil, err
		}
		scan.At = min(at, r.LastTimestamp())
		in, err := r.Scan(scan)
		if err != nil {
			return nil, fmt.Errorf("tablet %d of %s: %w", tablet, id, err)
		}
		part, err := readRows(in)
		in.Close()
		if err != nil {
			return nil, err
		}
		for key, r := range part {
			if old, twice := rows[key]; twice {
				return nil, &wrongRows{fmt.Sprintf("key %d is there twice: from %v and from %v", key, old.place, r.place)}
			}
			rows[key] = r
		}
	}
	return rows, nil
}

// takeLedger reads a random tablet's ledger through its log, if it can, and checks that it never
// regresses.
func (s *simulation) takeLedger() {
	id, table := s.anyNode(), s.streams[s.Rand.IntN(len(s.streams))].table
	n := s.Nodes[id]
	if n == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), readLimit)
	defer cancel()
	settled, err := n.Reader.Settle(ctx, table, 0, func(t *catalog.Table) []catalog.TabletID {
		if len(t.Partitions) == 0 {
			return nil
		}
		return t.Partitions[0].Tablets[:1]
	})
	if err != nil || len(settled.Tablets) == 0 {
		return
	}
	tablet := settled.Tablets[0]
	ledger, err := n.Reader.Ledger(ctx, tablet, settled.Timestamp)
	if err != nil {
		return
	}
	now := map[offsets.Source]int64{}
	for _, l := range ledger {
		now[l.Source] = l.Next
	}
	if err := s.raiseLedger(tablet, now); err != nil {
		s.T.Fatalf("read at %s: %v", id, err)
	}
}

func (s *simulation) raiseLedger(tablet catalog.TabletID, now map[offsets.Source]int64) error {
	if s.ledgers[tablet] == nil {
		s.ledgers[tablet] = map[offsets.Source]int64{}
	}
	for source, was := range s.ledgers[tablet] {
		s.compared["ledger offsets"]++
		if now[source] < was {
			return fmt.Errorf("the ledger of tablet %d went back from %d to %d of %v", tablet, was, now[source], source)
		}
	}
	for source, next := range now {
		s.ledgers[tablet][source] = next
	}
	return nil
}

// compareLedgers checks the ledgers of a node's replicas against all earlier observations. A note
// may raise a ledger after the settled time, so seen holds the time of the last replica read, which
// the next one must reach first.
func (s *simulation) compareLedgers(id string, settled *read.Settled, seen map[catalog.TabletID]int64) error {
	for _, tablet := range settled.Tablets {
		r, err := clustertest.UpToDate(s.holder(id, tablet), tablet, max(settled.Timestamp, seen[tablet]))
		if err != nil {
			return err
		}
		now := map[offsets.Source]int64{}
		for source, next := range r.Ledger().All() {
			now[source] = next
		}
		seen[tablet] = r.LastTimestamp()
		if err := s.raiseLedger(tablet, now); err != nil {
			return err
		}
	}
	return nil
}
