package models

import (
	"math/bits"
	"slices"
	"testing"
)

// compactState models a tablet whose files are compacted. It has one key and two replicas. An
// entry's index is also its timestamp and the name of its row. Replica 0 executes flushes and
// compactions as soon as they are in the log. Replica 1 copies files, and lags. Either may lead,
// compact all its rowsets, and propose that much later, or twice. Either may crash at any time and
// replay its log.
//
// A compaction has two outputs if it keeps several rows, so the key's versions span them. A
// deletion is recent, and only in memory, until a Commit stores it in a deletion file. Each replica
// writes these files itself, and names them after the index of the Commit or Compact.
//
// Initially, rowset 1 has row 1, which was deleted at time 2, and rowset 2 has row 2.
type compactState struct {
	log      [compactEnd]compactEntry // above the durable indexes
	last     int8
	truth    compactRows // as if there were no files
	replicas [2]compactReplica
	made     compaction // a finished compaction that a leader may propose
}

const (
	compactEnd = 9  // no entry has this index
	inMemory   = 15 // the rowset number that stands for the MemRowSet
	second     = 16 // added to the index of a Compact, it names the second output
)

// numbers is a set of indexes. 0 and inMemory are never in it.
type numbers uint32

func (s numbers) has(i int8) bool { return s>>i&1 == 1 }
func (s numbers) least() int8     { return int8(bits.TrailingZeros32(uint32(s))) }

// jobs returns how many flushes and compactions have written these rowsets.
func (s numbers) jobs() int { return bits.OnesCount16(uint16(s)) }

// compactRows holds each row's location and delete time. The zero value is a row that does not
// exist.
type compactRows [compactEnd]compactRow

type compactRow struct {
	rowset, died int8
	stored       int8 // the deletion file that has died; 0 if the row is live or its deletion is recent
}

func (row compactRow) recent() bool { return row.died != 0 && row.stored == 0 }

// compaction is the command Compact.
type compaction struct {
	removed numbers // rowsets
	rows    numbers // rows in the outputs
	horizon int8    // it omits the rows deleted by this time
}

type compactKind int8

const (
	noEntry compactKind = iota
	upsert
	remove
	insert // unless the key is there
	freeze
	commit // of a flush
	compact
)

type compactEntry struct {
	kind       compactKind
	freeze     int8 // for a commit: the index of its Freeze
	compaction compaction
}

type compactReplica struct {
	rows    compactRows
	files   numbers // rowsets that are on disk
	synced  numbers // deletion files that survive a crash
	logged  numbers // rowsets that will exist once all waiting entries are executed
	pending numbers // Freezes without a Commit
	waiting numbers // Commits and Compacts that are not executed yet
	horizon int8    // no read may look below it
	saved   compactManifest
	misfits bool // a compacted file has different rows than the files that it replaced
	dangled bool // at some moment, the durable manifest named a deletion file that a crash would lose
}

type compactManifest struct {
	rows                        compactRows
	files                       numbers
	durable, committed, horizon int8
}

// compactRules has a switch to break each rule of the protocol.
type compactRules struct {
	leaveOutDead   bool // a compaction leaves out all dead rows
	leaveOutFrozen bool // it omits rows deleted before the last Freeze, although that flush is not committed
	forgetLate     bool // rows deleted since the Compact are resurrected
	removeGone     bool // a Compact takes effect although its rowsets were replaced
	removeHere     bool // a Compact takes effect if its rowsets are among the replica's files
	ownHorizon     bool // a replica determines by itself which rows were omitted
	moveDurable    bool // a compaction moves the durable index
	saveLate       bool // a Commit also stores the deletions after its Freeze
	anyOrder       bool // a flush does not wait for a compaction before it
	idleEarly      bool // an idle replica writes its manifest though a compaction waits
	readBelow      bool // reads below the horizon are answered

	dropLate    bool // a Commit clears all recent deletions, including those that it did not store
	storeRecent bool // a Compact also stores the recent deletions
	dropRecent  bool // a Compact does not carry over the recent deletions from before it
	keepRuns    bool // a Compact leaves the stored deletions under the inputs' row numbers
	firstOutput bool // a concurrent deletion is looked up only in the first output that has its key
	oneByOne    bool // each output is installed by a manifest record of its own
	idleRecent  bool // an idle replica writes its manifest though it has recent deletions
	dropTimes   bool // a Commit reduces the delete times up to its horizon to one bit
	syncLate    bool // a deletion file is synced after the manifest
	sweepEarly  bool // a deletion file is deleted once memory does not name it
}

func (r compactRules) start() compactState {
	s := compactState{last: 2}
	s.truth[1].rowset, s.truth[1].died, s.truth[2].rowset = 1, 2, 2
	m := compactManifest{rows: s.truth, files: 1<<1 | 1<<2, durable: 2, committed: 2}
	m.rows[1].stored = 2
	s.replicas = [2]compactReplica{m.open(), m.open()}
	return s
}

// open returns a replica that has read its manifest, but not its log.
func (m compactManifest) open() compactReplica {
	return compactReplica{rows: m.rows, files: m.files, synced: m.rows.deletionFiles(), logged: m.files, horizon: m.horizon, saved: m}
}

// write applies the entry at index i.
func (rows *compactRows) write(i int8, kind compactKind) {
	alive := int8(0)
	for b, row := range rows {
		if row.rowset != 0 && row.died == 0 {
			alive = int8(b)
		}
	}
	if alive != 0 && kind != insert {
		rows[alive].died = i
	}
	if kind == upsert || kind == insert && alive == 0 {
		rows[i].rowset = inMemory
	}
}

// apply does what each replica does with an entry, including during a replay.
func (r compactRules) apply(x *compactReplica, i int8, e compactEntry) {
	switch e.kind {
	case upsert, remove, insert:
		x.rows.write(i, e.kind)
	case freeze:
		for b := range x.rows {
			if x.rows[b].rowset == inMemory {
				x.rows[b].rowset = i
			}
		}
		x.pending |= 1 << i
		x.horizon = i
	case commit:
		if i > x.saved.committed && x.pending != 0 && x.pending.least() == e.freeze {
			x.pending &^= 1 << e.freeze
			x.logged |= 1 << e.freeze
			x.waiting |= 1 << i
		}
	case compact:
		there := x.logged
		if r.removeHere {
			there = x.files
		}
		if i > x.saved.committed && (e.compaction.removed&^there == 0 || r.removeGone) {
			x.logged = x.logged&^e.compaction.removed | e.compaction.outputs(i)
			x.waiting |= 1 << i
		}
	}
}

// execute activates the files of the Commit or Compact at index i.
func (r compactRules) execute(x *compactReplica, i int8, e compactEntry) {
	x.waiting &^= 1 << i
	x.saved.committed = i
	if e.kind == commit {
		r.flush(x, i, e.freeze)
	} else {
		r.replace(x, i, e.compaction)
	}
	if !r.syncLate {
		x.synced |= 1 << i
	}
	if r.sweepEarly {
		x.synced &= x.rows.deletionFiles()
	}
	x.mayCrash()
	if r.oneByOne {
		x.save(x.files &^ (1 << (i + second)))
	} else {
		x.save(x.files)
	}
	x.mayCrash()
	x.synced = (x.synced | 1<<i) & x.saved.rows.deletionFiles()
}

// mayCrash checks what a crash between two steps of execute would leave.
func (x *compactReplica) mayCrash() {
	x.dangled = x.dangled || x.saved.rows.deletionFiles()&^x.synced != 0
}

// flush adds the rowset of a Freeze, and stores the recent deletions up to it in deletion file i.
func (r compactRules) flush(x *compactReplica, i, frozen int8) {
	x.files |= 1 << frozen
	x.saved.durable, x.saved.horizon = frozen, frozen
	for b := range x.rows {
		switch row := &x.rows[b]; {
		case !x.files.has(row.rowset) || row.died == 0:
		case row.rowset == frozen && row.died <= frozen:
			*row = compactRow{}
		case !row.recent():
			if r.dropTimes {
				row.died = -1 // before every horizon
			}
		case row.died <= frozen || r.saveLate:
			row.stored = i
		case r.dropLate:
			row.died = 0
		}
	}
}

// save writes a manifest that names some rowsets and their deletion files.
func (x *compactReplica) save(rowsets numbers) {
	x.saved.files, x.saved.rows = rowsets, compactRows{}
	for b, row := range x.rows {
		if !rowsets.has(row.rowset) {
			continue
		}
		if row.recent() {
			row.died = 0
		}
		x.saved.rows[b] = row
	}
}

// replace swaps the outputs of a compaction in for its inputs. The first output has the oldest row,
// and the second has the others. Deletions after the Compact count as concurrent with its
// execution, so only their key is known.
func (r compactRules) replace(x *compactReplica, i int8, m compaction) {
	horizon := m.horizon
	if r.ownHorizon {
		horizon = x.horizon
	}
	kept := x.rows.of(m.removed, horizon)
	x.misfits = x.misfits || kept != m.rows
	var outputs numbers
	var concurrent []int8
	for b := range x.rows {
		switch row := &x.rows[b]; {
		case !m.removed.has(row.rowset):
		case !kept.has(int8(b)):
			*row = compactRow{}
		default:
			row.rowset = i
			if outputs != 0 {
				row.rowset += second
			}
			outputs |= 1 << row.rowset
			if row.recent() && row.died > i {
				concurrent, row.died = append(concurrent, row.died), 0
			}
			r.carry(row, i)
		}
	}
	x.files = x.files&^m.removed | outputs
	if r.firstOutput {
		outputs = 1 << i
	}
	for _, died := range concurrent {
		if live := x.rows.of(outputs, compactEnd); live != 0 && !r.forgetLate {
			x.rows[live.least()].died = died
		}
	}
	if r.moveDurable {
		x.saved.durable = i
	}
}

// carry moves a stored deletion to deletion file i. A recent one stays in memory.
func (r compactRules) carry(row *compactRow, i int8) {
	switch {
	case row.stored != 0 && r.keepRuns, row.recent() && r.dropRecent:
		row.died, row.stored = 0, 0
	case row.stored != 0, row.recent() && r.storeRecent:
		row.stored = i
	}
}

// outputs returns the rowsets that the Compact at index i adds.
func (m compaction) outputs(i int8) numbers {
	return [...]numbers{0, 1, 1 | 1<<second}[min(2, bits.OnesCount32(uint32(m.rows)))] << i
}

// deletionFiles returns the files that have the stored deletions.
func (rows *compactRows) deletionFiles() (files numbers) {
	for _, row := range rows {
		files |= 1 << row.stored
	}
	return files &^ 1
}

// of returns the rows of some rowsets that were not dead at the horizon.
func (rows *compactRows) of(rowsets numbers, horizon int8) (kept numbers) {
	for b, row := range rows {
		if rowsets.has(row.rowset) && (row.died == 0 || row.died > horizon) {
			kept |= 1 << b
		}
	}
	return kept
}

// unfrozen reports whether a row or a deletion is newer than the last Freeze.
func (x *compactReplica) unfrozen() bool {
	return slices.ContainsFunc(x.rows[:], func(row compactRow) bool {
		return row.rowset == inMemory || row.recent() && row.died > x.horizon
	})
}

// compact compacts all of the replica's rowsets.
func (r compactRules) compact(x *compactReplica, last int8) compaction {
	m := compaction{removed: x.files, horizon: x.saved.horizon}
	if r.leaveOutFrozen {
		m.horizon = x.horizon
	}
	if r.leaveOutDead {
		m.horizon = last
	}
	m.rows = x.rows.of(m.removed, m.horizon)
	return m
}

// idle writes the manifest as of the last entry, if nothing is in memory.
func (r compactRules) idle(x *compactReplica, last int8) bool {
	for _, row := range x.rows {
		if row.rowset != 0 && !x.files.has(row.rowset) || row.recent() && !r.idleRecent {
			return false
		}
	}
	if x.pending != 0 || x.waiting != 0 && !r.idleEarly || x.saved.durable == last {
		return false
	}
	x.saved.durable, x.saved.horizon = last, x.horizon
	x.save(x.files)
	return true
}

// restart opens a manifest, and replays the log above it.
func (r compactRules) restart(s *compactState, m compactManifest) compactReplica {
	x := m.open()
	for i := m.durable + 1; i <= s.last; i++ {
		r.apply(&x, i, s.log[i])
	}
	return x
}

func (r compactRules) next(s compactState, visit func(compactState, step)) {
	if s.last+1 < compactEnd {
		r.entries(s, visit)
	}
	for i := range s.replicas {
		x, who := &s.replicas[i], int8(i)
		if m := r.compact(x, s.last); x.files.jobs() > 1 && m != s.made {
			c := s
			c.made = m
			visit(c, step{"replica %d compacts its files, after entry %d", who, s.last})
		}
		if c := s; r.idle(&c.replicas[i], s.last) {
			visit(r.truncate(c), step{"replica %d has nothing in memory, and writes its manifest", who, 0})
		}
	}
	for w := s.replicas[1].waiting; w != 0; w &= w - 1 {
		c := s
		r.execute(&c.replicas[1], w.least(), s.log[w.least()])
		visit(r.truncate(c), step{"replica 1 executes entry %d", w.least(), 0})
		if !r.anyOrder {
			break
		}
	}
	c := s
	c.replicas[1] = r.restart(&s, s.replicas[1].saved)
	visit(c, step{format: "replica 1 restarts"})
	c.replicas[1] = r.restart(&s, s.replicas[0].saved)
	visit(c, step{format: "replica 1 lost its disk, and begins with the files of replica 0"})
}

// entries visits each possible next log entry.
func (r compactRules) entries(s compactState, visit func(compactState, step)) {
	log := func(name string, e compactEntry) {
		c := s
		c.last++
		c.log[c.last] = e
		if e.kind <= insert {
			c.truth.write(c.last, e.kind)
		}
		for i := range c.replicas {
			r.apply(&c.replicas[i], c.last, e)
		}
		if x := &c.replicas[0]; x.waiting != 0 {
			r.execute(x, x.waiting.least(), c.log[x.waiting.least()])
		}
		visit(r.truncate(c), step{name, c.last, e.freeze})
	}
	log("%d: upsert", compactEntry{kind: upsert})
	log("%d: delete", compactEntry{kind: remove})
	log("%d: insert", compactEntry{kind: insert})
	if s.replicas[0].unfrozen() {
		log("%d: freeze", compactEntry{kind: freeze})
	}
	if p := s.replicas[0].pending; p != 0 {
		log("%d: commit the flush of %d", compactEntry{kind: commit, freeze: p.least()})
	}
	if s.made.removed != 0 {
		log("%d: compact", compactEntry{kind: compact, compaction: s.made})
	}
}

// truncate forgets the log that no replica needs.
func (r compactRules) truncate(s compactState) compactState {
	below := min(s.replicas[0].saved.durable, s.replicas[1].saved.durable)
	if w := s.replicas[1].waiting; w != 0 {
		below = min(below, w.least()-1)
	}
	clear(s.log[:below+1])
	return s
}

func (r compactRules) fault(s compactState) string {
	for i := range s.replicas {
		for _, x := range []compactReplica{s.replicas[i], r.restart(&s, s.replicas[i].saved)} {
			if x.misfits {
				return "a compacted file does not have the rows of those that it replaced"
			}
			if x.dangled {
				return "a manifest names a deletion file that is missing"
			}
			if r.readBelow {
				x.horizon = 0
			}
			if !x.shows(&s.truth) {
				return "a replica shows a row that is not there, or lacks one"
			}
		}
	}
	a, b := &s.replicas[0], &s.replicas[1]
	if a.waiting|b.waiting == 0 && (a.files != b.files || a.rows != b.rows) {
		return "replicas have different files forever"
	}
	return ""
}

// shows reports whether reads at every time from the horizon on return the correct rows.
func (x *compactReplica) shows(truth *compactRows) bool {
	for b, row := range x.rows {
		want := truth[b]
		mayLack := want.rowset == 0 || want.died != 0 && want.died <= x.horizon
		if row.rowset == 0 && !mayLack || row.rowset != 0 && (want.rowset == 0 || row.died != want.died) {
			return false
		}
	}
	return true
}

func TestCompact(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	mustHold(t, compactRules{})
}

func TestCompactNeedsEveryRule(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	for _, c := range []struct {
		rule, fault string
		without     compactRules
	}{
		{"rows stay that a reader may see", "shows", compactRules{leaveOutDead: true}},
		{"rows stay that an entry may find when it is applied again", "shows", compactRules{leaveOutFrozen: true}},
		{"rows that die meanwhile are dead in the new file", "shows", compactRules{forgetLate: true}},
		{"rowsets are replaced once", "does not have the rows", compactRules{removeGone: true}},
		{"the log says which rowsets are there, and not the disk", "different files", compactRules{removeHere: true}},
		{"the command says which rows were left out", "does not have the rows", compactRules{ownHorizon: true}},
		{"the durable index stays", "shows", compactRules{moveDurable: true}},
		{"the manifest ends at its durable index", "shows", compactRules{saveLate: true}},
		{"files change in the order of the log", "different files", compactRules{anyOrder: true}},
		{"a tablet is not idle while a compaction waits", "different files", compactRules{idleEarly: true}},
		{"reads below the horizon are rejected", "shows", compactRules{readBelow: true}},
		{"deletions after a Freeze stay in memory", "shows", compactRules{dropLate: true}},
		{"a compaction stores no recent deletion", "shows", compactRules{storeRecent: true}},
		{"a compaction carries recent deletions over", "shows", compactRules{dropRecent: true}},
		{"stored deletions are rewritten for the outputs", "shows", compactRules{keepRuns: true}},
		{"a concurrent deletion finds the output with the live row", "shows", compactRules{firstOutput: true}},
		{"one manifest record installs all outputs", "shows", compactRules{oneByOne: true}},
		{"a tablet is not idle while it has recent deletions", "shows", compactRules{idleRecent: true}},
		{"delete times stay below the horizon", "does not have the rows", compactRules{dropTimes: true}},
		{"a deletion file is synced before the manifest", "missing", compactRules{syncLate: true}},
		{"a file stays while the durable manifest names it", "missing", compactRules{sweepEarly: true}},
	} {
		t.Run(c.rule, func(t *testing.T) { mustBreak(t, c.without, c.fault) })
	}
}
