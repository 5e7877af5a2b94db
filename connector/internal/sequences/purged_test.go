package sequences_test

// Searching the nodes' files for what a purge has erased.

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"pgregory.net/rapid"

	"nyala/connector/catalog"
	"nyala/connector/export"
	"nyala/connector/export/place"
	"nyala/connector/read"
	"nyala/store/batch"
	"nyala/store/schema"
	"nyala/store/vfs"
	"nyala/tools/exported"
)

// searchFiles adds the step that follows each purge. The keys share their few values, so it decodes rows
// instead of searching for text.
func (s *sequence) searchFiles(where condition) {
	var erased []int
	for _, id := range slices.Sorted(maps.Keys(s.keys)) {
		if !s.keys[id].exists && s.lastVersionMatched(id, where) {
			erased = append(erased, id)
		}
	}
	s.step(fmt.Sprint("search the files for matches, and for the keys ", erased), func(c *cluster) { c.searchFiles(where, erased) })
}

// lastVersionMatched reports whether the last version of a deleted row is known to have matched. All its
// versions must then be gone, however long ago it was deleted.
func (s *sequence) lastVersionMatched(id int, where condition) bool {
	for _, step := range slices.Backward(s.steps[s.restoredIn:]) {
		for path := range where {
			if path != "id" && step.after.columnOf(path) == nil {
				return false
			}
		}
		if e := step.after.keys[id]; e != nil && e.exists {
			later := s.offered[id][len(step.offered[id]):]
			return where.holds(id, e.values) && !slices.ContainsFunc(later, func(l leaves) bool { return len(l) > 0 })
		}
		if slices.Contains(step.jobs, catalog.JobReplay) { // it may have written and deleted another version
			return false
		}
	}
	return false
}

// searchFiles fails if a Parquet file has a row that matches, or the text of an erased key. Such a key
// may still have a marker, which has no values.
func (c *cluster) searchFiles(where condition, erased []int) {
	c.eachStoredRow(func(file string, row leaves) {
		matches := true
		for path, v := range where {
			matches = matches && row[c.want.nameOf(path)] == fmt.Sprint(v)
		}
		isErased := slices.ContainsFunc(erased, func(id int) bool { return row["id"] == fmt.Sprint(id) })
		if matches || isErased && c.hasText(row) {
			check(fmt.Errorf("%s still has the row %s", file, rowText(row)))
		}
	})
}

// hasText reports whether a stored row has a text that a write has set.
func (c *cluster) hasText(row leaves) bool {
	for _, path := range []string{"customer", "contact.phone", "geo.country"} {
		v, has := row[c.want.nameOf(path)]
		if column := c.want.columnOf(path); has && column != nil && v != "" && v != column.fallback {
			return true
		}
	}
	return false
}

// eachStoredRow visits the live and dead rows in the table's Parquet files on all nodes, and in cold storage.
func (c *cluster) eachStoredRow(visit func(file string, row leaves)) {
	table, _ := c.view().Table(c.want.table)
	for _, node := range slices.Sorted(maps.Keys(c.Nodes)) {
		for _, id := range read.AllTablets(table) {
			dir := fmt.Sprint("data/", node, "/tablets/", id, "/")
			names, _ := c.Disks[node].Mem.List(dir) // the node may have no replica
			for _, name := range names {
				content, _ := vfs.ReadFile(c.Disks[node].Mem, dir+name) // a compaction may be writing or deleting it
				if len(content) > len(parquetMagic) && bytes.HasSuffix(content, parquetMagic) {
					c.readRows(content, table.Schema.Columns, func(row leaves) { visit(dir+name, row) })
				}
			}
		}
	}
	for _, name := range c.coldObjects() {
		content, _ := vfs.ReadFile(c.Shared, name) // a sweep may be deleting it
		if strings.Contains(name, fmt.Sprint(c.view().Cluster.ID, "/", table.ID, "-")) && bytes.HasSuffix(content, parquetMagic) {
			c.readRows(content, table.Schema.Columns, func(row leaves) { visit(name, row) })
		}
	}
}

var parquetMagic = []byte("PAR1")

func (c *cluster) readRows(parquet []byte, columns []schema.Column, visit func(leaves)) {
	files, err := place.Open("/copy", place.Options{FS: vfs.NewMem()})
	check(err)
	check(files.Put(c.T.Context(), "file", parquet))
	in := export.ReadFiles(c.T.Context(), files, []string{"file"}, columns)
	defer in.Close()
	check(read.Each(in, func(b *batch.Batch) error {
		for row := range b.Rows {
			values := object{}
			for i, column := range columns {
				var v any
				check(json.Unmarshal(column.AppendJSON(nil, b.Columns[i].Value(row)), &v))
				values[column.Name] = v
			}
			visit(flatten(leaves{}, "", values))
		}
		return nil
	}))
}

// The values of the person that erasePerson draws. No other row has them.
const street, address = "12 Erased Road", "ann@erased.io"

// erasePerson may end a sequence with a row whose earlier version outlives the one that a purge can
// match. The first version is one of many in its file, and the second is alone, so it is dropped sooner.
func (s *sequence) erasePerson(t *rapid.T) {
	customer := s.at("customer")
	if !chance(t, 2, "erases a person") || customer == nil || customer.evolves || customer.merge != "" {
		return
	}
	const person, neighbours = 10, 16
	s.putCustomers(t, "upsert", person, person+neighbours, street)
	s.putCustomers(t, "upsert", person, person, address)
	s.putCustomers(t, pick(t, "then", "delete", "upsert"), person, person, "someone else")
	if !chance(t, 4, "within the history") {
		s.history = "1m"
		s.step("let the history pass", (*cluster).passHistory)
	}
	if s.movesRanges() {
		s.step("offload", (*cluster).offload, catalog.JobOffload)
	}
	where := condition{"customer": address}
	s.step("purge the person", func(c *cluster) {
		c.delete(customer.name+" = '"+address+"'", true)
		for _, node := range slices.Sorted(maps.Keys(c.Nodes)) {
			searchPerson(c.Disks[node].Mem, "data")
		}
		// A full copy keeps the person's earlier versions, and the purge reports that.
		if _, err := c.Shared.List(c.want.foldersTo()); err == nil && c.want.ranges == "day" {
			searchPerson(c.Shared, c.want.foldersTo())
		}
		for _, to := range coldDestinations {
			if c.ColdObjects(to) != nil {
				searchPerson(c.Shared, to)
			}
		}
	}, catalog.JobPurge, catalog.JobCleanup)
	s.searchFiles(where)
}

func searchPerson(disk vfs.FS, dir string) {
	found, err := exported.Holding(disk, dir, street, address)
	check(err)
	if found != nil {
		check(fmt.Errorf("the person is still in %q", found))
	}
}

// putCustomers writes a file with the keys from first to last. Only the first gets the text.
func (s *sequence) putCustomers(t *rapid.T, op string, first, last int, text string) {
	s.newest++
	body := ""
	for id := first; id <= last; id++ {
		w := write{op, id, s.newest, leaves{}}
		if op != "delete" {
			w.fields["customer"], text = cmp.Or(text, "a neighbour"), ""
		}
		s.apply(w)
		s.offered[id] = append(s.offered[id], w.fields)
		body += s.drawLine(t, w)
	}
	s.step(fmt.Sprint("put and flush ", op, " ", strings.Fields(body)), func(c *cluster) {
		c.put(op, body)
		c.flush()
	})
}

// passHistory also leaves time for the compactions that follow a flush.
func (c *cluster) passHistory() {
	c.apply()
	time.Sleep(90 * time.Second)
	c.flush()
	time.Sleep(10 * time.Second)
}
