package sequences_test

// The model of what a user means, while the definition has mistakes that an operator repairs.
//
// The user means that each key has the values of its last record or put. The producer counts seconds. A
// record is missing only while its number does not fit the column, and times are wrong only until the unit
// is corrected. No repair may change anything else, provided that the operator does what Nyala prints.

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"pgregory.net/rapid"
)

// widths are the types of the column n, in the order in which it is widened, and largest has their limits.
var (
	widths  = []string{"int8", "int16", "int32", "int64"}
	largest = []int{1<<7 - 1, 1<<15 - 1, 1<<31 - 1, 1<<63 - 1}
)

// meantWrite is a record or a put. Its number is unique.
type meantWrite struct {
	id, second, n int
	direct        bool
}

// repairStep is an action, with the rows that must follow it.
type repairStep struct {
	action string
	writes []meantWrite // to send; for a repair, the puts to repeat if Nyala says so
	rows   []string
}

// repairs is a sequence of steps, and the model after them.
type repairs struct {
	timeInKey, startsWrong bool
	nodes                  int
	steps                  []repairStep

	writes    []meantWrite
	width     int // position in widths
	wrongUnit bool
}

func (s *repairs) String() string {
	text := fmt.Sprintf("time in the key: %t, wrong unit: %t, %d nodes\n", s.timeInKey, s.startsWrong, s.nodes)
	for i, step := range s.steps {
		text += fmt.Sprintf("%d. %+v\n", i+1, step)
	}
	return text
}

func drawRepairs(t *rapid.T) *repairs {
	s := &repairs{timeInKey: chance(t, 2, "time in the key"), startsWrong: !chance(t, 4, "right unit"), nodes: pick(t, "nodes", 1, 1, 1, 3)}
	s.wrongUnit = s.startsWrong
	for range pick(t, "steps", 10, 6, 16) {
		step := repairStep{action: pick(t, "action", s.actions()...)}
		switch step.action {
		case "send":
			for range pick(t, "records", 3, 1, 5) {
				step.writes = append(step.writes, s.drawWrite(t, false))
			}
		case "put":
			step.writes = append(step.writes, s.drawWrite(t, true))
		case "widen and replay":
			s.width++
		case "correct the unit and seek", "correct the unit after a seek", "correct the unit and rename":
			s.wrongUnit = false
		}
		if step.writes == nil {
			step.writes = slices.DeleteFunc(s.newest(), func(w meantWrite) bool { return !w.direct })
		}
		step.rows = s.rows()
		s.steps = append(s.steps, step)
	}
	return s
}

func (s *repairs) actions() []string {
	list := []string{"send"}
	if len(s.writes) == 0 {
		return list
	}
	list = append(list, "send", "rename and continue", "rename", "flush", "crash")
	if slices.ContainsFunc(s.writes, func(w meantWrite) bool { return w.n > largest[s.width] }) {
		list = append(list, "widen and replay", "widen and replay")
	}
	if s.wrongUnit {
		return append(list, "correct the unit and seek", "correct the unit after a seek", "correct the unit and rename")
	}
	return append(list, "put")
}

func (s *repairs) drawWrite(t *rapid.T, direct bool) meantWrite {
	w := meantWrite{id: pick(t, "id", 1, 2, 3), second: pick(t, "second", 946_000_000, 946_001_000), n: len(s.writes), direct: direct}
	if !direct && s.width < len(widths)-1 && chance(t, 3, "too large") {
		w.n += largest[s.width] + 1
	}
	s.writes = append(s.writes, w)
	return w
}

// newest returns the last write of each key that fits the table.
func (s *repairs) newest() (list []meantWrite) {
	byKey := map[string]meantWrite{}
	for _, w := range s.writes {
		key := fmt.Sprint(w.id)
		if s.timeInKey {
			key = fmt.Sprint(w.id, " ", w.second)
		}
		if w.n <= largest[s.width] {
			byKey[key] = w
		}
	}
	for _, key := range slices.Sorted(maps.Keys(byKey)) {
		list = append(list, byKey[key])
	}
	return list
}

// rows returns each row's id, time and number.
func (s *repairs) rows() (rows []string) {
	for _, w := range s.newest() {
		at := time.Unix(int64(w.second), 0)
		if s.wrongUnit {
			at = time.UnixMilli(int64(w.second))
		}
		rows = append(rows, fmt.Sprint(w.id, "|", at.UTC().Format(time.RFC3339Nano), "|", w.n))
	}
	return rows
}
