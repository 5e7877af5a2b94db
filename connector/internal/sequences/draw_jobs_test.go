package sequences_test

// Drawing changes of the definition, and jobs.

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"pgregory.net/rapid"

	"nyala/connector/catalog"
)

// pickColumn draws one of the columns, or skips the step if there is none.
func pickColumn(t *rapid.T, from []column) column {
	if len(from) == 0 {
		t.Skip("there is no such column")
	}
	return from[rapid.IntRange(0, len(from)-1).Draw(t, "column")]
}

func (s *sequence) addColumn(t *rapid.T) {
	if s.unknown == "evolve" {
		t.Skip("records add the columns")
	}
	c := s.add(t, pickColumn(t, s.missing()))
	for _, e := range s.keys {
		s.fillDefaults(e)
	}
	s.step("add column "+jsonOf(s.columnSection(c)), (*cluster).apply)
	s.meetOlderRows(t)
}

// meetOlderRows draws a step that follows a change at once, before records replace the older rows.
func (s *sequence) meetOlderRows(t *rapid.T) {
	switch pick(t, "then", "nothing", "purge", "purge", "put", "rebuild", "replay") {
	case "nothing":
		s.expireRows()
	case "purge":
		s.purge(t)
	case "put":
		s.put(t)
	case "rebuild":
		s.rebuild(t)
	case "replay":
		if len(s.letters) > 0 {
			s.replay(t)
		}
	}
}

func (s *sequence) dropColumn(t *rapid.T) {
	if s.on[optQualifiers] {
		t.Skip("the table needs its only cell")
	}
	c := pickColumn(t, s.declared())
	if s.unknown == "evolve" && c.path != top(c.path) {
		t.Skip("the object around its field would become a column")
	}
	s.columns = slices.DeleteFunc(s.columns, func(o column) bool { return o.path == c.path })
	s.dropped = append(s.dropped, c)
	for _, e := range s.keys {
		e.forget(c.path)
	}
	s.step("drop column "+c.name, (*cluster).apply)
}

func (s *sequence) change(t *rapid.T) {
	c, text := s.at(pickColumn(t, s.declared()).path), ""
	switch {
	case c.kind == "int32":
		c.kind, text = "int64", "widen "+c.name
	case c.kind == "timestamp" && !s.zone:
		s.zone, text = true, "set the time zone"
	case len(c.fields) == 1:
		c.fields, text = []string{"country", "city"}, "add the field city"
	case c.kind == "struct" && !c.fieldRenamed:
		c.fieldRenamed, text = true, "rename the field country"
	case c.renamedFrom == "":
		c.name, c.renamedFrom, text = fmt.Sprint(c.name, len(s.steps)), c.name, "rename column "+c.name
	case s.renamedFrom == "":
		s.table, s.renamedFrom, text = "renamed", s.table, "rename the table"
	default:
		t.Skip("the column has had every change")
	}
	s.step(text, (*cluster).apply)
	s.meetOlderRows(t)
}

func (s *sequence) rebuild(t *rapid.T) {
	s.finishRemovedTopic()
	text, n := "", s.at("n")
	switch kind := pick(t, "rebuild", "buckets", "rescued values", "type"); {
	case kind == "rescued values" && s.on[optRescue]:
		text = "rebuild to move the rescued values"
		s.moveAllRescued()
	case kind == "type" && n != nil && n.kind != "float64" && !s.format.byCell:
		n.kind, text = "float64", "rebuild with a float"
		s.moveRescued(func(c *column) bool { return c == n })
	default:
		s.buckets, text = s.buckets%2+1, "rebuild with other buckets"
	}
	s.step(text, (*cluster).rebuild, catalog.JobRebuild)
	s.expireRows()
}

func (s *sequence) moveAllRescued() {
	s.moveRescued(anyColumn)
	for _, e := range s.keys {
		maps.DeleteFunc(e.rescued, func(path string, _ any) bool { return s.hides(path) })
	}
}

// condition selects the rows that have all of some values. It may have the key, as id.
type condition leaves

func (c condition) holds(id int, values leaves) bool {
	for path, v := range c {
		if path == "id" && v != id || path != "id" && v != values[path] {
			return false
		}
	}
	return true
}

func (s *sequence) drawCondition(t *rapid.T) (c condition, text string) {
	c = condition{}
	most := pick(t, "terms", 1, 1, 2)
	for _, column := range slices.Backward(s.declared()) { // the newest first
		path := strings.Replace(column.path, "geo", "geo.country", 1)
		if column.kind != "bool" && column.kind != "timestamp" && len(c) < most && !chance(t, 5, "ignores "+path) {
			c[path] = pick(t, path, fitting[path]...)
		}
	}
	if len(c) == 0 {
		c["id"] = rapid.IntRange(1, 5).Draw(t, "id")
	}
	var terms []string
	for _, path := range slices.Sorted(maps.Keys(c)) {
		terms = append(terms, s.nameOf(path)+" = "+strings.ReplaceAll(jsonOf(c[path]), `"`, "'"))
	}
	return c, strings.Join(terms, " and ")
}

func (s *sequence) purge(t *rapid.T) {
	where, text := s.drawCondition(t)
	purges := !chance(t, 4, "only deletes")
	for id, e := range s.keys {
		values, _ := s.withRescued(e, func(*column) bool { return purges })
		if e.exists && where.holds(id, values) {
			s.keys[id] = newEntry()
		}
	}
	run := func(c *cluster) { c.delete(text, purges) }
	if purges {
		s.letters = slices.DeleteFunc(s.letters, func(w write) bool { return where.holds(w.id, w.fields) })
		s.step("purge "+text, run, catalog.JobPurge, catalog.JobCleanup)
		s.searchFiles(where)
		s.purgeLettersByKey(where)
	} else {
		s.step("delete "+text, run, catalog.JobDelete)
	}
	if s.versions {
		s.fence(where)
	}
}

func (s *sequence) mayHaveMatched(id int, where condition) bool {
	matched := where["id"] == id
	for path, v := range where {
		matched = matched || slices.ContainsFunc(s.offered[id], func(l leaves) bool { return l[path] == v })
	}
	return matched
}

// purgeLettersByKey purges the absent keys that have dead letters, and may have matched. A purge by value
// erases those dead letters only if a matching version is still stored, which the model does not know.
func (s *sequence) purgeLettersByKey(where condition) {
	for _, id := range slices.Sorted(maps.Keys(s.keys)) {
		hasKey := func(w write) bool { return w.id == id }
		if !s.keys[id].exists && s.mayHaveMatched(id, where) && slices.ContainsFunc(s.letters, hasKey) {
			text := fmt.Sprint("id = ", id)
			s.letters = slices.DeleteFunc(s.letters, hasKey)
			s.step("purge "+text, func(c *cluster) { c.delete(text, true) })
		}
	}
}

// fence deletes, with a version, the absent keys that a condition may ever have matched. The manual
// leaves open whether their earlier deletes still count. Those of all other keys must.
func (s *sequence) fence(where condition) {
	body := ""
	for _, id := range slices.Sorted(maps.Keys(s.keys)) {
		if s.mayHaveMatched(id, where) && !s.keys[id].exists {
			w := write{op: "delete", id: id, version: s.newest}
			s.apply(w)
			body += jsonOf(s.objectOf(w)) + "\n"
		}
	}
	if body != "" {
		s.step(fmt.Sprint("put delete ", strings.Fields(body)), func(c *cluster) { c.put("delete", body) })
	}
}

func (s *sequence) replay(t *rapid.T) {
	letters := s.letters
	if len(letters) == 0 {
		t.Skip("there are no dead letters")
	}
	s.letters = nil
	for _, record := range letters {
		s.consume(s.withoutBackdating(record))
	}
	s.step("replay", (*cluster).replay, catalog.JobReplay)
}

// backUpOrRestore restores the last backup, after which the connectors read their later records again.
func (s *sequence) backUpOrRestore(t *rapid.T) {
	if !chance(t, 2, "restores") || s.backup == nil {
		s.backup, s.records, s.seconds = s.model.clone(), nil, nil
		s.step("back up", (*cluster).backUp, catalog.JobBackup)
		if !chance(t, 3, "restores at once") {
			return
		}
	}
	dropped := s.table
	s.model = s.backup.clone()
	s.restoredIn = len(s.steps)
	text, coldTo := "drop the table, and restore it", s.drawColdTo(t)
	if coldTo != "" {
		text += " with --cold-to " + coldTo
	}
	s.step(text, func(c *cluster) { c.restore(dropped, coldTo) }, catalog.JobClear, catalog.JobRestore)
	for _, record := range s.records {
		s.consume(record)
	}
	s.step("resume", func(c *cluster) { c.resume("app") })
	if s.on[optSecondConnector] {
		for _, w := range s.seconds {
			s.consumeSecond(w)
		}
		s.step("resume the second connector", func(c *cluster) { c.resume("second") })
	}
}

func (s *sequence) exerciseStorage(t *rapid.T) {
	kind := rapid.IntRange(0, 19).Draw(t, "kind")
	if kind%2 == 1 {
		node := fmt.Sprint("n", rapid.IntRange(1, s.nodes).Draw(t, "node"))
		s.step("cut the power of "+node, func(c *cluster) { c.crash(node) })
		return
	}
	if kind%4 == 2 && s.nodes == 3 {
		s.step("add or remove a node", (*cluster).swapNode)
	}
	if kind == 16 && s.nodes == 3 {
		s.step("fill and free the disk of n3", (*cluster).fillDisk)
	}
	s.step("flush", (*cluster).flush)
	s.expireRows()
}

func (s *sequence) runRareJob(t *rapid.T) {
	switch rare := chance(t, 3, "rare"); {
	case s.on[optCreateTables] && !s.created:
		s.created = true
		s.step("create a table for a new topic", (*cluster).createTable)
	case rare && len(s.letters) > 0:
		s.letters = nil
		s.step("let the dead letters expire", (*cluster).expireLetters, catalog.JobExpire)
	case rare && !s.lostTopic && !s.cells:
		last := write{op: strings.Replace(s.write, "changes", "upsert", 1), id: 6, version: s.newest}
		s.consume(last)
		s.lostTopic, s.backup = true, nil // a restore would read the two topics in any order
		s.step("crash, remove a topic, and pause", func(c *cluster) { c.pauseWithoutTopic(last) }, catalog.JobPause)
	case s.on[optExport]:
		s.step("export", (*cluster).export, catalog.JobExport)
	default:
		t.Skip("no such job has work")
	}
}
