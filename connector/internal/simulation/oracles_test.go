package simulation

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"nyala/connector/catalog"
	"nyala/connector/read"
	"nyala/connector/read/query"
	"nyala/ingest"
	"nyala/offsets"
	"nyala/store/batch"
)

// row is what a table has for a key.
type row struct {
	place
	hash uint64
}

var rowColumns = []string{"id", "text", "kafka_partition", "kafka_offset"}

// readRows reads a stream's rows by key.
func readRows(in query.Stream) (map[int64]row, error) {
	rows := map[int64]row{}
	err := read.Each(in, func(b *batch.Batch) error {
		for i := range b.Rows {
			id := b.Columns[0].Int(i)
			r := row{place{int32(b.Columns[2].Int(i)), b.Columns[3].Int(i)}, hashOf(b.Columns[1].Bytes(i))}
			if old, twice := rows[id]; twice {
				return &wrongRows{fmt.Sprintf("key %d is there twice: from %v and from %v", id, old.place, r.place)}
			}
			rows[id] = r
		}
		return nil
	})
	return rows, err
}

// wrongRows is a violation that waiting cannot fix.
type wrongRows struct{ text string }

func (e *wrongRows) Error() string { return e.text }

// lostRange is a row of nyala.gaps.
type lostRange struct {
	partition   int32
	first, next int64
}

// expectation says which records of a stream must have had their effect on its table.
type expectation struct {
	floor func(partition int32) int64 // all records below were applied; after it, a prefix may have been
	begun map[int32]int64             // records below were never meant for the table; 0 if absent
	gaps  []lostRange
}

func (s *stream) owns(key int64) bool { return key&^(1<<32-1) == s.space }

// checkTable checks a table's rows against all its streams.
func (s *simulation) checkTable(table string, rows map[int64]row, of func(*stream) expectation) error {
	s.followFloors()
	owned := 0
	for _, st := range s.streams {
		if st.table != table {
			continue
		}
		for id := range rows {
			if st.owns(id) && !st.releases {
				owned++
			}
		}
		check := st.check
		if st.rival != nil {
			check = st.checkRival
		}
		if err := check(rows, of(st)); err != nil {
			return err
		}
	}
	s.compared["rows"] += len(rows)
	if owned != len(rows) {
		return &wrongRows{fmt.Sprintf("%s: %d rows have keys that were never produced", table, len(rows)-owned)}
	}
	return nil
}

// check checks a table's rows against one of its streams.
func (s *stream) check(rows map[int64]row, want expectation) error {
	for id := range rows {
		if _, ok := s.keys[id]; !ok && s.owns(id) && !s.isOdd(id) {
			return &wrongRows{fmt.Sprintf("%s: key %d was never produced", s.name, id)}
		}
	}
	for id, history := range s.keys {
		history = slices.DeleteFunc(slices.Clone(history), func(r record) bool { return r.offset < want.begun[r.partition] })
		got, there := rows[id]
		ok := false
		applied := 0 // this many of the key's records must have been applied
		for applied < len(history) && history[applied].offset < want.floor(history[applied].partition) {
			applied++
		}
		for n := applied; n <= len(history) && !ok; n++ {
			should, exists := s.after(history[:n])
			ok = exists == there && (!exists || should == got)
		}
		ok = ok || !there && s.isTooOld(id)
		if !ok && s.skip && !there && slices.ContainsFunc(want.gaps, func(g lostRange) bool { return g.covers(history[0].place) }) {
			ok = true
		}
		if !ok && !there {
			return fmt.Errorf("%s: key %d is missing: %v, below the checkpoint: %d", s.name, id, history, applied)
		}
		if !ok {
			return &wrongRows{fmt.Sprintf("%s: key %d is %v, want one of %v from number %d on", s.name, id, got, history, applied)}
		}
	}
	return nil
}

// checkRival checks a table's rows against a stream whose keys another stream deletes. A row must
// come from one of the key's inserts, and a required key that was never deleted must exist.
func (s *stream) checkRival(rows map[int64]row, want expectation) error {
	if s.releases {
		return nil
	}
	for id, got := range rows {
		if s.isOdd(id) {
			continue
		}
		if !slices.ContainsFunc(s.keys[id], func(r record) bool { return got == row{r.place, r.hash} }) {
			return &wrongRows{fmt.Sprintf("%s: key %d is %v, which is none of %v", s.name, id, got, s.keys[id])}
		}
	}
	for id, history := range s.keys {
		first := history[0]
		if _, there := rows[id]; !there && len(s.rival.keys[id]) == 0 && first.offset < want.floor(first.partition) {
			return fmt.Errorf("%s: key %d is missing: %v", s.name, id, history)
		}
	}
	return nil
}

func (g lostRange) covers(p place) bool {
	return g.partition == p.partition && g.first <= p.offset && p.offset < g.next
}

// after returns a key's row after some of its records.
func (s *stream) after(history []record) (r row, exists bool) {
	if len(history) == 0 {
		return row{}, false
	}
	last := history[len(history)-1]
	if s.write == "insert" {
		last = history[0]
	}
	return row{last.place, last.hash}, !last.deletes
}

// everything is the floor of a completely ingested stream.
func everything(int32) int64 { return 1 << 62 }

// source is a partition of a stream, as checkpoints name it.
func (s *simulation) source(st *stream, partition int32) offsets.Source {
	return offsets.Source{Connector: st.connector, Topic: s.Broker.TopicInfo(st.name).TopicID, Partition: partition}
}

// begun returns a stream's start offset by partition: 0, or the offset that two racing owners
// agreed on. It is unknown if no running node knows it.
func (s *simulation) begun(st *stream) (begun map[int32]int64, known bool) {
	begun, known = map[int32]int64{}, true
	for p := range st.partitions {
		if !st.latest {
			continue
		}
		found := false
		for _, n := range s.Nodes {
			first, ok := n.Catalog.Begun(s.source(st, p))
			if ok && found && first != begun[p] {
				s.T.Fatalf("%s/%d began at %d and at %d", st.name, p, begun[p], first)
			}
			if ok {
				begun[p], found = first, true
			}
		}
		known = known && found
	}
	return begun, known
}

// snapshot is the result of a read, which must be repeatable.
type snapshot struct {
	table string
	at    int64
	rows  map[int64]row
	from  string
}

// readLimit bounds a read during faults, in the bubble's time. There may be no quorum, and a seed
// should not be spent waiting for one.
const readLimit = time.Second

// takeSnapshot reads a table during faults, if it can, and checks it against the earlier
// checkpoints.
func (s *simulation) takeSnapshot() {
	table := s.streams[s.Rand.IntN(len(s.streams))].table
	id := s.anyNode()
	if s.Nodes[id] == nil {
		return
	}
	floors := maps.Clone(s.marks)
	stream, at, err := s.ReadAt(id, table, 0, rowColumns, readLimit)
	if err != nil {
		return // there may be no quorum
	}
	defer stream.Close()
	rows, err := readRows(stream)
	var wrong *wrongRows
	if err != nil && !errors.As(err, &wrong) {
		return // the read was interrupted
	}
	if err == nil {
		err = s.checkSnapshot(table, rows, floors)
	}
	if err != nil {
		s.T.Fatalf("read of %s at %s, at %d: %v", table, id, at, err)
	}
	s.compared["reads during faults"]++
	s.snapshots = append(s.snapshots, snapshot{table, at, rows, id})
}

// checkSnapshot checks rows that were read during faults against the earlier checkpoints. Those say
// nothing about records that were lost or superseded before they were read.
func (s *simulation) checkSnapshot(table string, rows map[int64]row, floors map[offsets.Source]int64) error {
	for _, st := range s.streams {
		if _, known := s.begun(st); !known && st.table == table {
			return nil
		}
	}
	return s.checkTable(table, rows, func(st *stream) expectation {
		begun, _ := s.begun(st)
		return expectation{begun: begun, floor: func(p int32) int64 {
			if st.skip || st.compacted {
				return 0
			}
			return floors[s.source(st, p)]
		}}
	})
}

// repeatSnapshots repeats all snapshot reads, each on some node's replicas or through that node.
func (s *simulation) repeatSnapshots() {
	for _, old := range s.snapshots {
		id := s.anyNode()
		rows, err := s.readAgain(id, old)
		if err != nil && s.tooOld(old.table, old.at, err) {
			continue
		}
		if err != nil {
			s.T.Fatalf("snapshot of %s at %d on %s: %v", old.table, old.at, id, err)
		}
		if err := s.checkColumns(id, old.table, old.at, 20*time.Second); err != nil {
			s.T.Fatalf("snapshot of %s at %d on %s: %v", old.table, old.at, id, err)
		}
		if err := s.checkParts(id, old.table, old.at); err != nil && !s.tooOld(old.table, old.at, err) {
			s.T.Fatalf("snapshot of %s at %d on %s: %v", old.table, old.at, id, err)
		}
		if maps.Equal(rows, old.rows) {
			s.compared["repeated reads"]++
			err := cmp.Or(s.checkAggregates(id, old, 20*time.Second), s.CheckKeyedReads(id, old.table, old.at))
			if err == nil {
				s.compared["aggregates, gets and pages"]++
			} else if !s.tooOld(old.table, old.at, err) && !strings.Contains(err.Error(), "finishing a purge") {
				s.T.Fatalf("snapshot of %s at %d on %s: %v", old.table, old.at, id, err)
			}
			continue
		}
		for key := range rows {
			if was, there := old.rows[key]; !there || was != rows[key] {
				s.T.Fatalf("snapshot of %s at %d: key %d is %v on %s, was %v (%v) on %s",
					old.table, old.at, key, rows[key], id, was, there, old.from)
			}
		}
		s.T.Fatalf("snapshot of %s at %d: %d rows on %s, were %d on %s", old.table, old.at, len(rows), id, len(old.rows), old.from)
	}
}

func (s *simulation) readAgain(id string, old snapshot) (map[int64]row, error) {
	if s.Rand.IntN(2) == 0 {
		return s.localRows(id, old.table, old.at)
	}
	stream, _, err := s.ReadAt(id, old.table, old.at, rowColumns, 20*time.Second)
	if err != nil {
		return nil, err
	}
	defer stream.Close()
	return readRows(stream)
}

// checkMarks reads the checkpoints through the system group's log, if it can, and checks that they
// never decrease.
func (s *simulation) checkMarks() {
	for _, id := range s.IDs() {
		n := s.Nodes[id]
		if n == nil || n.System.Member() == nil {
			continue
		}
		list := catalog.CreateCheckpoints{Checkpoints: n.Catalog.Checkpoints()}
		list.Checkpoints = slices.DeleteFunc(list.Checkpoints, func(c catalog.Checkpoint) bool {
			return c.Source.Connector == seekTable || slices.Contains(clickTables, c.Source.Connector) // seeks move them
		})
		if len(list.Checkpoints) == 0 {
			continue
		}
		ctx, cancel := context.WithTimeout(context.Background(), readLimit)
		named := slices.Clone(list.Checkpoints)
		for i, c := range named {
			if k, ok := n.Catalog.Snapshot().Connector(c.Source.Connector); ok && k.Name == ordersTable && s.orders.layout > 0 {
				named[i].Source = catalog.WithLife(c.Source, k.Life) // a rebuild starts a new incarnation
			}
		}
		r, err := n.System.Propose(ctx, catalog.CreateCheckpoints{Checkpoints: named})
		cancel()
		if err != nil {
			continue
		}
		for i, c := range list.Checkpoints {
			if old := s.marks[c.Source]; r.Values[i] < old {
				s.T.Fatalf("checkpoint of %s went back from %d to %d", c.Source, old, r.Values[i])
			}
			s.compared["checkpoints"]++
			s.marks[c.Source] = r.Values[i]
		}
		return
	}
}

// endLimit is how much of the bubble's time may pass between the last fault and the end of
// ingestion.
const endLimit = 4 * time.Minute

// awaitTruth waits until every table matches what was produced, and every checkpoint is at the end
// of its partition.
func (s *simulation) awaitTruth() {
	s.T.Helper()
	s.readEnds()
	s.freeGroups()
	deadline := time.Now().Add(endLimit)
	s.await(deadline, func() error { return s.compareAll("n1") })
	for _, id := range s.IDs()[1:] { // their catalogs may still be catching up
		s.await(deadline, func() error { return s.compareTables(id) })
	}
}

// await retries until there is no error. Wrong rows fail immediately.
func (s *simulation) await(deadline time.Time, try func() error) {
	s.T.Helper()
	for {
		err := try()
		if err == nil {
			return
		}
		if wrong, ok := err.(*wrongRows); ok {
			s.T.Fatal(wrong)
		}
		if time.Now().After(deadline) {
			running := slices.Sorted(maps.Keys(s.Nodes)) // a recovery is awaited while nodes are lost
			st := s.Nodes[running[0]].Cluster.Status(context.Background())
			s.T.Fatalf("%v; status %v %+v", err, st.Reasons, st.Connectors)
		}
		time.Sleep(500 * time.Millisecond)
	}
}

func (s *simulation) compareAll(id string) error {
	if err := s.compareCheckpoints(id); err != nil {
		return err
	}
	return s.compareTables(id)
}

func (s *simulation) compareTables(id string) error {
	gaps, err := s.readGaps(id)
	if err != nil {
		return err
	}
	all := map[string]map[int64]row{}
	for _, table := range s.tables() {
		stream, _, err := s.ReadAt(id, table, 0, rowColumns, 20*time.Second)
		if err != nil {
			return err
		}
		rows, err := readRows(stream)
		all[table] = rows
		stream.Close()
		if err == nil {
			err = s.checkTable(table, rows, s.final(gaps))
		}
		if err == nil && !s.isRestored() {
			err = s.checkColumns(id, table, 0, 20*time.Second)
		}
		if err == nil {
			err = s.checkParts(id, table, 0)
		}
		if err != nil {
			return err
		}
	}
	return s.compareLetters(id, gaps, all)
}

func (s *simulation) tables() []string {
	var tables []string
	for _, st := range s.streams {
		if !slices.Contains(tables, st.table) {
			tables = append(tables, st.table)
		}
	}
	return tables
}

// final returns the expectation for a stream that has been read completely.
func (s *simulation) final(gaps map[flow][]lostRange) func(*stream) expectation {
	return func(st *stream) expectation {
		begun, _ := s.begun(st)
		return expectation{floor: everything, begun: begun, gaps: gaps[st.flow()]}
	}
}

// flow names a stream: a topic may have two connectors, and a connector two topics.
type flow struct{ connector, topic string }

func (s *stream) flow() flow { return flow{s.connector, s.name} }

// compareLetters checks that nyala.dead_letters has exactly the bad records and the odd records
// without a row, each once.
func (s *simulation) compareLetters(id string, gaps map[flow][]lostRange, rows map[string]map[int64]row) error {
	stream, _, err := s.ReadAt(id, "nyala.dead_letters", 0, letterNames, 20*time.Second)
	if err != nil {
		return err
	}
	defer stream.Close()
	seen := map[letter]bool{}
	err = read.Each(stream, func(b *batch.Batch) error {
		for i := range b.Rows {
			l := letterAt(b, i)
			if seen[l] {
				return &wrongRows{fmt.Sprintf("dead letter %v is there twice", l)}
			}
			seen[l] = true
		}
		return nil
	})
	if err != nil {
		return err
	}
	s.compared["dead letters"] += len(seen)
	claims, err := s.readClaims(id)
	if err != nil {
		return err
	}
	for l := range claims {
		if !seen[l] {
			return fmt.Errorf("dead letter %v is claimed, but does not exist", l)
		}
	}
	for _, st := range s.streams {
		begun, _ := s.begun(st)
		for at := range st.letters {
			l := letter{st.flow(), at}
			lost := slices.ContainsFunc(gaps[st.flow()], func(g lostRange) bool { return g.covers(at) })
			if !seen[l] && !lost && at.offset >= begun[at.partition] {
				return fmt.Errorf("dead letter %v is missing", l)
			}
			if _, claimed := claims[l]; claimed {
				return &wrongRows{fmt.Sprintf("dead letter %v is claimed, but cannot be a row", l)}
			}
			delete(seen, l)
		}
		odd := map[place]bool{}
		for at := range st.odd {
			l := letter{st.flow(), at}
			odd[at] = seen[l]
			delete(seen, l)
		}
		if err := s.compareOdd(id, st, rows[st.table], odd, claims, gaps[st.flow()]); err != nil {
			return err
		}
	}
	maps.DeleteFunc(seen, func(l letter, _ bool) bool { return l.connector == seekTable })    // checkCut compares those
	maps.DeleteFunc(seen, func(l letter, _ bool) bool { return l.connector == batchesTable }) // and checkBatches these
	maps.DeleteFunc(seen, func(l letter, _ bool) bool { return l.connector == peopleTable })  // some are purged
	maps.DeleteFunc(seen, func(l letter, _ bool) bool { return l.connector == countersTable || s.isBadSession(l) })
	for l := range seen {
		return &wrongRows{fmt.Sprintf("dead letter %v belongs to a good record", l)}
	}
	return nil
}

// readGaps lists each stream's lost ranges, and checks that each was really deleted from the log. A
// gap that start_from left must end where its source began.
func (s *simulation) readGaps(id string) (map[flow][]lostRange, error) {
	columns := []string{"connector", "topic", "partition", "first", "next", "reason"}
	stream, _, err := s.ReadAt(id, "nyala.gaps", 0, columns, 20*time.Second)
	if err != nil {
		return nil, err
	}
	defer stream.Close()
	gaps, starts := map[flow][]lostRange{}, map[flow][]lostRange{}
	err = read.Each(stream, func(b *batch.Batch) error {
		for i := range b.Rows {
			of := flow{string(b.Columns[0].Bytes(i)), string(b.Columns[1].Bytes(i))}
			into := gaps
			if string(b.Columns[5].Bytes(i)) == ingest.GapStartFrom {
				into = starts
			}
			into[of] = append(into[of], lostRange{int32(b.Columns[2].Int(i)), b.Columns[3].Int(i), b.Columns[4].Int(i)})
		}
		return nil
	})
	for _, st := range s.streams {
		if err == nil {
			err = s.checkStartGaps(st, starts[st.flow()])
		}
		for _, g := range gaps[st.flow()] {
			if g.next > st.deleted[g.partition] || g.first >= g.next {
				return nil, &wrongRows{fmt.Sprintf("%s: gap %+v, but the log of the partition begins at %d",
					st.name, g, st.deleted[g.partition])}
			}
		}
	}
	return gaps, err
}

// checkStartGaps expects one gap below each start.
func (s *simulation) checkStartGaps(st *stream, gaps []lostRange) error {
	begun, known := s.begun(st)
	for _, g := range gaps {
		if known && (g.first != 0 || g.next != begun[g.partition]) {
			return &wrongRows{fmt.Sprintf("%s: gap %+v, but the partition began at %d", st.name, g, begun[g.partition])}
		}
		delete(begun, g.partition)
	}
	for p, first := range begun {
		if first > 0 {
			return fmt.Errorf("%s: partition %d began at %d without a gap", st.name, p, first)
		}
	}
	return nil
}

func (s *simulation) compareCheckpoints(id string) error {
	found := map[offsets.Source]int64{}
	for _, c := range s.Nodes[id].Catalog.Checkpoints() {
		found[c.Source] = c.Next
	}
	for _, st := range s.streams {
		for p, end := range st.ends {
			if got := found[s.source(st, p)]; got != end {
				return fmt.Errorf("%s by %s: checkpoint of partition %d is %d, want %d", st.name, st.connector, p, got, end)
			}
		}
	}
	return nil
}
