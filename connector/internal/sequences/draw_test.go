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

func drawSequence(t *rapid.T, counts, failsOver, shaped, cools bool) *sequence {
	s := &sequence{model: &model{definition: drawDefinition(t), keys: map[int]*entry{}}, newest: 10, offered: map[int][]leaves{}}
	if shaped {
		s.shape = drawShape(t)
	}
	if counts {
		s.drawCounters(t)
	}
	if failsOver {
		s.site = "home"
	}
	if cools {
		s.drawCold(t)
	}
	if s.on["start_from"] {
		s.step("start after a record", (*cluster).start, catalog.JobGaps)
	} else {
		s.step("start", (*cluster).start)
	}
	s.sendRecords(t)
	actions := map[string]func(*rapid.T){
		"records": s.sendRecords, "more records": s.sendRecords, "a second connector": s.sendSecond, "a put": s.put, "a load": s.load,
		"a new column": s.addColumn, "a change": s.change, "a drop": s.dropColumn, "a purge": s.purge, "a rebuild": s.rebuild,
		"replay": s.replay, "restore": s.backUpOrRestore, "storage": s.exerciseStorage, "upkeep": s.runRareJob,
	}
	if counts {
		maps.Copy(actions, map[string]func(*rapid.T){
			"a counter": s.increment, "an increment": s.increment, "a conditional write": s.putIf,
			"other rule": s.changeRule, "verify": s.verify,
		})
	}
	if failsOver {
		maps.Copy(actions, map[string]func(*rapid.T){"a move to a mirror": s.moveToMirror, "a truncated log": s.truncateLog})
	}
	if s.on["cold"] {
		s.withOffloads(actions)
	}
	t.Repeat(actions)
	s.erasePerson(t)
	return s
}

func (s *sequence) step(text string, run func(*cluster), jobs ...catalog.JobKind) {
	s.steps = append(s.steps, step{text, jobs, run, s.model.clone(), maps.Clone(s.offered)})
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
	w := write{op, s.drawKey(t), s.newest + pick(t, "version", 1, 2, 0, -1, -5), leaves{}}
	s.newest, s.offered[w.id] = max(s.newest, w.version), append(s.offered[w.id], w.fields)
	return w
}

func (s *sequence) drawRecord(t *rapid.T) write {
	op, f := s.write, s.format
	if op == "changes" {
		op = pick(t, "op", f.changes...)
	}
	if s.versions && (op == "truncate" || op == "delete" && f.tombstones) { // they have no version: see fence
		op = "upsert"
	}
	w := s.drawWrite(t, op)
	if s.on["where"] && chance(t, 6, "filtered") {
		w.id = filteredKey
	}
	switch {
	case op == "delete", op == "truncate":
	case f.byCell:
		path := pick(t, "cell", f.fields...)
		w.fields[path] = pick(t, path, s.fittingValues(path)...)
	default:
		s.drawFields(t, w.fields)
	}
	return w
}

func (s *sequence) drawFields(t *rapid.T, fields leaves) {
	all := [][]string{{"customer"}, {"n"}, {"consent"}, {"at"}, {"geo.country", "geo.city"}, {"contact.phone", "contact.fax"}}
	if s.unknown == "evolve" {
		all[len(all)-1] = []string{"contact.phone"}
	}
	all = slices.DeleteFunc(all, func(paths []string) bool { return !s.format.carries(top(paths[0])) })
	if s.on["hash_columns"] {
		all = append(all, []string{"email"})
	}
	if s.on["drop_fields"] {
		all = append(all, []string{"card"})
	}
	for _, paths := range all {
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
	values, misfits := s.fittingValues(path), !s.on["on_bad_record"]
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
		if s.on["rescue"] && !s.format.typed && (misfits || !s.counts) { // a column with a rule rescues nothing
			values = append(values, padded)
		}
	case "at":
		values = append(values, map[bool]int{true: 946684800, false: 946684800_000}[s.on["seconds"]])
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
	if s.on["hash_columns"] && op != "delete" && chance(t, 2, "sets email") {
		w.fields["email"] = pick(t, "email", fitting["email"]...)
	}
	for _, c := range s.declared() {
		switch {
		case op == "delete", !chance(t, 2, "sets "+c.name):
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
	if !s.on["second connector"] {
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
	row := s.objectOf(write{w.op, w.id, w.version, named})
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
	loaded := slices.ContainsFunc(s.steps, func(o step) bool { return strings.HasSuffix(o.text, fmt.Sprint(strings.Fields(body))) })
	if chance(t, 5, "interrupted") || loaded && s.sums() { // a sum rejects a file that it has counted
		s.step(fmt.Sprint("repeat an interrupted ", op, " ", strings.Fields(body)), func(c *cluster) { c.writeTwice(op, body) },
			catalog.JobWrite)
	} else {
		s.step(fmt.Sprint("load ", op, " ", strings.Fields(body)), func(c *cluster) { c.load(op, body) })
	}
}
