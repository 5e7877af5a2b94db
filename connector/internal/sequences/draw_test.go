package sequences_test

// Drawing a sequence, and its records and direct writes.

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"pgregory.net/rapid"

	"nyala/connector/catalog"
)

// step is one thing that a user does, and the state that it must leave.
type step struct {
	text  string
	jobs  []catalog.JobKind
	run   func(*cluster)
	after *model

	offered map[int][]leaves // as in sequence, up to this step
}

// sequence is a list of steps. Its methods draw one, and apply it to the model.
type sequence struct {
	*model
	shape
	steps []step

	newest  int              // the highest version so far
	offered map[int][]leaves // the values of each key's writes, whatever became of them
	created bool             // create_tables has had its topic

	backup           *model
	records, seconds []write // of the two connectors, since the backup
}

// scope lists what a sequence draws besides the basic steps. A part that is off draws nothing, so that
// the fixed seeds keep their sequences when a part is added.
type scope struct {
	counters  bool // merge rules and conditional writes
	failovers bool // moves to a mirror, and truncated logs
	shapes    bool // row sizes and key skew
	cold      bool // cold ranges
	busy      bool // direct writes during rebuilds
}

// drawSequence draws a table and its steps. The order of all draws decides what a fixed seed covers.
func drawSequence(t *rapid.T, with scope) *sequence {
	s := &sequence{model: &model{definition: drawDefinition(t), keys: map[int]*entry{}}, newest: 10, offered: map[int][]leaves{}}
	if with.shapes {
		s.shape = drawShape(t)
	}
	if with.counters {
		s.drawCounters(t)
	}
	if with.failovers {
		s.site = "home"
	}
	if with.cold {
		s.drawCold(t)
	}

	// Records come first, so that the other steps have rows to work on.
	if s.on[optStartFrom] {
		s.step("start after a record", (*cluster).start, catalog.JobGaps)
	} else {
		s.step("start", (*cluster).start)
	}
	s.sendRecords(t)

	t.Repeat(s.actions(with))
	s.erasePerson(t)
	return s
}

// actions returns the methods that draw a step, by name. One with two names is drawn more often.
func (s *sequence) actions(with scope) map[string]func(*rapid.T) {
	actions := map[string]func(*rapid.T){
		"records": s.sendRecords, "more records": s.sendRecords, "a second connector": s.sendSecond, "a put": s.put, "a load": s.load,
		"a new column": s.addColumn, "a change": s.change, "a drop": s.dropColumn, "a purge": s.purge, "a rebuild": s.rebuild,
		"replay": s.replay, "restore": s.backUpOrRestore, "storage": s.exerciseStorage, "upkeep": s.runRareJob,
	}
	if with.counters {
		maps.Copy(actions, map[string]func(*rapid.T){
			"a counter": s.increment, "an increment": s.increment, "a conditional write": s.putIf,
			"other rule": s.changeRule, "verify": s.verify,
		})
	}
	if with.busy {
		actions["a busy rebuild"] = s.rebuildWhileWriting
	}
	if with.failovers {
		maps.Copy(actions, map[string]func(*rapid.T){"a move to a mirror": s.moveToMirror, "a truncated log": s.truncateLog})
	}
	if s.on[optCold] { // last, because it wraps all the others
		s.withOffloads(actions)
	}
	return actions
}

// step adds a step that the model already reflects.
func (s *sequence) step(text string, run func(*cluster), jobs ...catalog.JobKind) {
	s.steps = append(s.steps, step{text: text, jobs: jobs, run: run, after: s.model.clone(), offered: maps.Clone(s.offered)})
}

func (s *sequence) String() string {
	text := fmt.Sprintf("%d nodes\n%s", s.nodes, s.steps[0].after.text())
	for i, step := range s.steps {
		text += fmt.Sprintf("%d. %s\n", i, s.abridge(step.text))
	}
	return text
}

const (
	notANumber = "many"
	padded     = "007" // it does not convert back
	localTime  = "2000-01-01 12:00:00"
)

// fitting has values that each column takes. Real ids and numbers often contain one another.
var fitting = map[string][]any{
	"customer": {"customer-1", "customer-12", "customer-123"}, "n": {7, 77}, "consent": {true, false},
	"contact.phone": {"555-0100", "555-01001"}, "contact.fax": {"555-0100"}, "at": {lastMonth},
	"geo.country": {"Dominica", "Dominican Republic"}, "geo.city": {"Oslo", ""},
	"email": {"ann@example.com", "zoe@example.com"}, "card": {"4111"},
}

// drawWrite draws a key and a version, which is often not the newest.
func (s *sequence) drawWrite(t *rapid.T, op string) write {
	w := write{op: op, id: s.drawKey(t), fields: leaves{}}
	w.version = s.newest + pick(t, "version", 1, 2, 0, -1, -5)

	s.newest = max(s.newest, w.version)
	s.offered[w.id] = append(s.offered[w.id], w.fields) // the caller fills the map
	return w
}

func (s *sequence) drawRecord(t *rapid.T) write {
	op := s.write
	if op == "changes" {
		op = pick(t, "op", s.format.changes...)
	}
	lacksVersion := op == "truncate" || (op == "delete" && s.format.tombstones)
	if s.versions && lacksVersion { // see fence
		op = "upsert"
	}

	w := s.drawWrite(t, op)
	if s.on[optWhere] && chance(t, 6, "filtered") {
		w.id = filteredKey
	}
	if op == "delete" || op == "truncate" {
		return w
	}

	if s.format.byCell {
		path := pick(t, "cell", s.format.fields...)
		w.fields[path] = pick(t, path, s.fittingValues(path)...)
	} else {
		s.drawFields(t, w.fields)
	}
	return w
}

// drawFields fills the fields of a record. Those of one object are all present, or all absent.
func (s *sequence) drawFields(t *rapid.T, fields leaves) {
	groups := [][]string{{"customer"}, {"n"}, {"consent"}, {"at"}, {"geo.country", "geo.city"}, {"contact.phone", "contact.fax"}}
	if s.unknown == "evolve" {
		groups[len(groups)-1] = []string{"contact.phone"}
	}
	groups = slices.DeleteFunc(groups, func(paths []string) bool { return !s.format.carries(top(paths[0])) })
	if s.on[optHashColumns] {
		groups = append(groups, []string{"email"})
	}
	if s.on[optDropFields] {
		groups = append(groups, []string{"card"})
	}

	for _, paths := range groups {
		if pick(t, "has "+paths[0], false, true, true, true) {
			for _, path := range paths {
				fields[path] = pick(t, path, s.valuesOf(path)...)
			}
		} else if s.format.dense {
			fields[top(paths[0])] = nil
		}
	}
}

// valuesOf lists what a record may have in a field.
func (s *sequence) valuesOf(path string) []any {
	values := s.fittingValues(path)
	misfits := !s.on[optFailOnBadRecord] // with that setting, a value that does not fit would stop the connector
	switch path {
	case "geo.country", "contact.fax": // the model does not tell an object of nulls from null
		return values
	case "n":
		if s.sums() {
			values = append(values, nearLimit, nearLimit)
		}
		if misfits {
			values = append(values, 1<<40)
		}
		if misfits && !s.format.typed {
			values = append(values, 0.5, notANumber)
		}
		if s.on[optRescue] && !s.format.typed && (misfits || !s.counts) { // a column with a rule rescues nothing
			values = append(values, padded)
		}
	case "at":
		const year2000 = 946684800 // in seconds
		if s.on[optSeconds] {
			values = append(values, year2000)
		} else {
			values = append(values, year2000*1000)
		}
		if misfits {
			values = append(values, localTime)
		}
	}
	return append(values, nil)
}

// drawRecords draws some records, and applies them to the model.
func (s *sequence) drawRecords(t *rapid.T) (records []write) {
	for range pick(t, "records", 1, 8, 4, 12) {
		records = append(records, s.drawRecord(t))
		s.consume(records[len(records)-1])
	}
	return records
}

func (s *sequence) sendRecords(t *rapid.T) {
	records := s.drawRecords(t)
	s.records = append(s.records, records...)
	s.step(fmt.Sprint("records ", records), func(c *cluster) {
		c.produce("app", records...)
		c.drain("app")
	})
}

// drawRow draws a write whose values fit the declared columns.
func (s *sequence) drawRow(t *rapid.T, op string) write {
	w := s.drawWrite(t, op)
	if op == "delete" {
		return w
	}

	if s.on[optHashColumns] && chance(t, 2, "sets email") {
		w.fields["email"] = pick(t, "email", fitting["email"]...)
	}
	for _, c := range s.declared() {
		switch {
		case !chance(t, 2, "sets "+c.name):
			continue
		case c.fallback == nil && chance(t, 2, "null"):
			w.fields[c.path] = nil
		case c.kind == "struct":
			for _, name := range c.fields {
				w.fields[c.path+"."+name] = pick(t, name, s.fittingValues(c.path+"."+name)...)
			}
		default:
			w.fields[c.path] = pick(t, c.name, s.fittingValues(c.path)...)
		}
	}
	return w
}

// sendSecond merges a record through a connector that reads other fields, and rescues nothing.
func (s *sequence) sendSecond(t *rapid.T) {
	if !s.on[optSecondConnector] {
		t.Skip("the table has one connector")
	}
	w := s.drawRow(t, "merge")
	s.consumeSecond(w)
	s.seconds = append(s.seconds, w)
	record := s.objectOf(write{id: w.id, version: w.version})
	record["other"] = w.fields.nested()
	s.drawCellVersions(t, record)
	s.step("a record of the second connector: "+jsonOf(record), func(c *cluster) {
		c.send("second", nil, []byte(jsonOf(record)))
		c.drain("second")
	})
}

func (m *model) consumeSecond(w write) {
	w.fields = maps.Clone(w.fields)
	maps.DeleteFunc(w.fields, func(path string, _ any) bool { return path != "email" && m.columnOf(path) == nil })
	m.apply(w)
}

// drawCellVersions may give a row the cell versions of some other row or time, as a get or an export does.
func (s *sequence) drawCellVersions(t *rapid.T, row object) {
	if s.cells && chance(t, 3, "with cell versions") {
		cell := pick(t, "cell", "d:customer", "d:n", "d:*", "*")
		row["cells"] = object{pick(t, "part", "cells", "deleted"): object{cell: s.newest + pick(t, "version", -3, 3)}}
	}
}

// drawBody draws the rows of a direct write, and applies them to the model.
func (s *sequence) drawBody(t *rapid.T, op string) (body string) {
	for range pick(t, "rows", 1, 3) {
		w := s.drawRow(t, op)
		if s.overflows(w) { // increment draws those
			delete(w.fields, "n")
		}
		s.apply(w)
		body += s.drawLine(t, w)
	}
	return body
}

// drawLine returns a row as a direct write has it.
func (s *sequence) drawLine(t *rapid.T, w write) string {
	named := leaves{}
	for path, v := range w.fields {
		named[s.nameOf(path)] = v
	}
	row := s.objectOf(write{op: w.op, id: w.id, version: w.version, fields: named})
	s.drawCellVersions(t, row)
	return jsonOf(row) + "\n"
}

func drawOp(t *rapid.T) string { return pick(t, "op", "update", "merge", "upsert", "insert", "delete") }

func (s *sequence) put(t *rapid.T) {
	op := drawOp(t)
	body := s.drawBody(t, op)
	s.step(fmt.Sprint("put ", op, " ", strings.Fields(body)), func(c *cluster) { c.put(op, body) })
}

func (s *sequence) load(t *rapid.T) {
	op := drawOp(t)
	body := s.drawBody(t, op)
	rows := fmt.Sprint(strings.Fields(body))

	// A sum rejects a file that it has counted, so the same rows cannot be loaded again.
	isRepeated := slices.ContainsFunc(s.steps, func(earlier step) bool { return strings.HasSuffix(earlier.text, rows) })
	if chance(t, 5, "interrupted") || (isRepeated && s.sums()) {
		s.step("repeat an interrupted "+op+" "+rows, func(c *cluster) { c.writeTwice(op, body) }, catalog.JobWrite)
	} else {
		s.step("load "+op+" "+rows, func(c *cluster) { c.load(op, body) })
	}
}
