package offsets

import (
	"math/bits"
	"testing"
)

// A model of a settings change that uses the real ledger. It has one source, two tablets of a
// table, and one dead letter tablet. Owners behave as in TestExactlyOnce: any number of them may
// have started at any past checkpoint, may send any segment at any time, and may or may not see an
// acknowledgement. Owners of version 1 always exist, because a node may lag. Owners of version 2
// exist only once it is active.
const (
	deadLetters    = 2 // the dead letter tablet
	changeTablets  = 3
	changeVersions = 2
)

type changeTablet struct {
	came [changeVersions]int8  // how far each version's entries got, and so what may have been acknowledged
	rows [changeVersions]uint8 // one bit for each record that an entry of the version added or found present
	held uint8                 // one bit for each record in the tablet
	old  bool                  // older versions are rejected
	read int8                  // the ledger position that was read, or none
}

type changeWorld struct {
	tablets    [changeTablets]changeTablet
	checkpoint int8
	starts     uint8 // one bit for each past value of the checkpoint
	step       int8  // 0: no change; 1: floors are raised and ledgers read; 2: the new version is active
	begin      int8  // first offset of the new version
	fault      string
}

// changeRules lets a test break individual steps of a settings change.
type changeRules struct {
	records   int8
	route     [changeVersions][]int
	noFloor   bool // tablets get no floor
	readFirst bool // a ledger may be read before it has the floor
	unnoted   bool // dead letters do not advance their tablet's ledger
	forgotten bool // the new version applies from the first offset
	copied    bool // a tablet may be copied without its floor
	checked   bool // the dead letter tablet discards rows below its ledger
}

func (t *changeTablet) ledger() *Ledger {
	l := &Ledger{}
	if at := max(t.came[0], t.came[1]); at > 0 {
		l.next = positions{worldSource: int64(at)}
	}
	if t.old {
		l.RaiseFloor(SettingsFloor{worldSource.Connector, changeVersions})
	}
	return l
}

// decides returns the tablet to which version v (counted from 0) routes a record.
func (r *changeRules) decides(w *changeWorld, v int, o int8) int {
	if v == 1 && o < w.begin && !r.forgotten {
		v = 0
	}
	return r.route[v][o]
}

func (r *changeRules) next(w changeWorld, visit func(changeWorld)) {
	for v := range changeVersions {
		if v == 1 && w.step < 2 {
			break
		}
		for start := range r.records + 1 {
			if w.starts>>start&1 == 1 {
				r.sends(w, v, start, visit)
				r.checkpoints(w, v, start, visit)
			}
		}
	}
	r.changes(w, visit)
}

// changes visits what the leader of the system group may do next.
func (r *changeRules) changes(w changeWorld, visit func(changeWorld)) {
	if w.step == 0 {
		w.step = 1
		visit(w)
		return
	}
	all, begin := true, w.checkpoint
	for i := range w.tablets {
		t := w.tablets[i]
		if r.copied && t.old {
			c := w
			c.tablets[i].old = false
			visit(c)
		}
		all, begin = all && t.read != none && (t.old || r.noFloor), max(begin, t.read)
		if w.step == 2 {
			continue
		}
		c := w
		if !t.old && !r.noFloor {
			c.tablets[i].old = true
			visit(c)
		}
		c = w
		if t.read == none && (t.old || r.noFloor || r.readFirst) {
			c.tablets[i].read = int8(t.ledger().Next(worldSource))
			visit(c)
		}
	}
	if w.step == 1 && all {
		w.step, w.begin = 2, begin
		for i := range w.tablets {
			w.tablets[i].read = none
		}
		visit(w)
	}
}

func (r *changeRules) sends(w changeWorld, v int, start int8, visit func(changeWorld)) {
	for i := range w.tablets {
		for first := start; first < r.records; first++ {
			for next := first + 1; next <= r.records; next++ {
				if c := w; r.apply(&c, i, v, start, first, next) {
					visit(c)
				}
			}
		}
	}
}

// apply applies an entry. A dead letter entry has one record, and a segment that only advances the
// ledger.
func (r *changeRules) apply(w *changeWorld, i, v int, start, first, next int8) bool {
	t := &w.tablets[i]
	g := Segment{Source: worldSource, Start: int64(start), Settings: uint32(v) + 1, Range: Range{int64(first), int64(next)}}
	if i == deadLetters {
		if next > first+1 || r.decides(w, v, first) != deadLetters {
			return false
		}
		g.Start, g.First = 0, 0
	}
	l := t.ledger()
	if l.Check(g) != nil {
		return false
	}
	for o := first; o < next; o++ {
		if r.decides(w, v, o) != i {
			continue
		}
		t.rows[v] |= 1 << o
		switch {
		case i == deadLetters && (t.held>>o&1 == 1 || r.checked && int64(o) < l.Next(worldSource)):
			continue
		case i != deadLetters && int64(o) < l.Next(worldSource):
			continue
		case t.held>>o&1 == 1:
			w.fault = "a row was applied twice"
		case i != deadLetters && t.held>>o != 0:
			w.fault = "an older row was applied after a newer one"
		}
		t.held |= 1 << o
	}
	l.Advance(g)
	if i != deadLetters || !r.unnoted {
		t.came[v] = max(t.came[v], next)
	}
	return true
}

func (r *changeRules) checkpoints(w changeWorld, v int, start int8, visit func(changeWorld)) {
	for next := start; next < r.records; {
		t := &w.tablets[r.decides(&w, v, next)]
		if t != &w.tablets[deadLetters] && next >= t.came[v] || t == &w.tablets[deadLetters] && t.rows[v]>>next&1 == 0 {
			return
		}
		next++
		if next > w.checkpoint {
			c := w
			c.checkpoint = next
			c.starts |= 1 << next
			visit(c)
		}
	}
}

// wrong describes the invariant that w violates, if any.
func (r *changeRules) wrong(w changeWorld) string {
	if w.fault != "" {
		return w.fault
	}
	if w.step != 1 { // an undisturbed new owner must deliver every record
		v := int(w.step / 2)
		for i := range w.tablets {
			for o := w.checkpoint; o < r.records; o++ {
				first := w.checkpoint
				if i == deadLetters {
					first = o
				}
				if i == deadLetters && r.decides(&w, v, o) != deadLetters {
					continue
				}
				if !r.apply(&w, i, v, w.checkpoint, first, o+1) {
					return "a new owner is rejected"
				}
			}
		}
	}
	for o := range r.records {
		var in uint8
		for i := range w.tablets {
			in |= w.tablets[i].held >> o & 1 << i
		}
		switch {
		case bits.OnesCount8(in) > 1:
			return "a record is in two tablets"
		case in == 0 && (o < w.checkpoint || w.step != 1):
			return "a record is nowhere"
		case w.step == 2 && in != 1<<r.decides(&w, 1, o):
			return "a record is not where the decision on it wants it"
		}
	}
	return w.fault
}

func (r *changeRules) explore() (states int, fault string) {
	begin := changeWorld{starts: 1}
	for i := range begin.tablets {
		begin.tablets[i].read = none
	}
	queue, known := []changeWorld{begin}, map[changeWorld]bool{begin: true}
	for i := 0; i < len(queue); i++ {
		if fault = r.wrong(queue[i]); fault != "" {
			return len(queue), fault
		}
		r.next(queue[i], func(c changeWorld) {
			if !known[c] {
				known[c] = true
				queue = append(queue, c)
			}
		})
	}
	return len(queue), ""
}

// TestSettingsChange visits every state for all routings of two records before and after the
// change, and for some routings of three.
func TestSettingsChange(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	var worlds [][changeVersions][]int
	for n := range 81 {
		worlds = append(worlds, [changeVersions][]int{{n % 3, n / 3 % 3}, {n / 9 % 3, n / 27}})
	}
	worlds = append(worlds,
		[changeVersions][]int{{0, deadLetters, 0}, {0, 0, 0}}, [changeVersions][]int{{0, 0, 0}, {0, deadLetters, 0}},
		[changeVersions][]int{{0, 0, deadLetters}, {deadLetters, deadLetters, 0}})
	total := 0
	for _, route := range worlds {
		r := &changeRules{records: int8(len(route[0])), route: route}
		states, fault := r.explore()
		if fault != "" {
			t.Fatalf("routes %v: %s", route, fault)
		}
		total += states
	}
	t.Logf("holds in all %d states of %d worlds", total, len(worlds))
}

// Every rule is necessary: removing it causes a violation in some state.
func TestSettingsChangeNeedsEveryRule(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	for name, change := range map[string]func(*changeRules){
		"tablets get no floor":                        func(r *changeRules) { r.noFloor = true },
		"ledgers are read before they have the floor": func(r *changeRules) { r.readFirst = true },
		"dead letters are not noted":                  func(r *changeRules) { r.unnoted = true },
		"the new settings decide from the beginning":  func(r *changeRules) { r.forgotten = true },
		"a tablet is copied without its floor":        func(r *changeRules) { r.copied = true },
		"dead letters are dropped by what is noted":   func(r *changeRules) { r.checked = true },
	} {
		t.Run(name, func(t *testing.T) {
			for n := range 81 {
				r := &changeRules{records: 2, route: [changeVersions][]int{{n % 3, n / 3 % 3}, {n / 9 % 3, n / 27}}}
				change(r)
				if _, fault := r.explore(); fault != "" {
					t.Logf("routes %v: %s", r.route, fault)
					return
				}
			}
			t.Error("holds without it")
		})
	}
}
