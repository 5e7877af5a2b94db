package sequences_test

// Merge rules, overflows, conditional writes and returned rows: their model, draws and steps.

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"pgregory.net/rapid"

	"nyala/connector/catalog"
	"nyala/offsets"
)

// nearLimit leaves space in an int32 for only the smaller of the fitting numbers.
const nearLimit = math.MaxInt32 - 20

// drawRule draws a merge rule that the definition allows for a column, or none.
func (d *definition) drawRule(t *rapid.T, c *column) {
	switch {
	case !d.counts || d.versions || c.evolves || c.fallback != nil:
	case c.kind == "struct":
		c.merge = pick(t, "merge", "", "first")
	case c.path == "n" && (d.write != "merge" || !d.on[optFailOnBadRecord] && d.formatSettings["rows"] == nil) &&
		d.formatSettings["envelope"] == nil && !chance(t, 5, "no sum"):
		c.merge = "sum"
	default:
		c.merge = pick(t, "merge", "", "min", "max", "first")
	}
}

// drawCounters turns most definitions into ones whose connector merges, and gives the columns rules.
func (d *definition) drawCounters(t *rapid.T) {
	d.counts = true
	if slices.Contains(d.format.writes, "merge") && !(d.format.tombstones && d.write == "changes") && !chance(t, 5, "keeps write") {
		d.write, d.versions, d.cells = "merge", false, false
	}
	if d.at("n") == nil && !d.on[optQualifiers] && !chance(t, 4, "no n") {
		d.add(t, allColumns[1])
	}
	for i := range d.columns {
		d.drawRule(t, &d.columns[i])
	}
}

func (d *definition) sums() bool { return d.at("n") != nil && d.at("n").merge == "sum" }

func floatOf(v any) float64 {
	whole, _ := v.(int)
	fraction, _ := v.(float64)
	return float64(whole) + fraction
}

// order compares two values of a column. Times and booleans sort like their texts.
func order(a, b any) int {
	return cmp.Or(cmp.Compare(floatOf(a), floatOf(b)), cmp.Compare(fmt.Sprint(a), fmt.Sprint(b)))
}

// overflows reports whether a write would take the sum out of its type.
func (m *model) overflows(w write) bool {
	e := m.keys[w.id]
	return w.op == "merge" && e != nil && m.sums() && m.at("n").kind == "int32" &&
		floatOf(e.values["n"])+floatOf(w.fields["n"]) > math.MaxInt32
}

// combined returns the values that a write leaves in the column with a path.
func (m *model) combined(e *entry, w write, path string) leaves {
	c, stored, given := m.at(path), e.values.below(path), leaves{}
	given.replace(path, w.fields)
	switch {
	case w.op != "merge" || c == nil || c.merge == "" || len(stored) == 0:
		return given
	case len(given) == 0:
	case c.merge == "sum":
		sum := floatOf(stored[path]) + floatOf(given[path])
		if sum == math.Trunc(sum) {
			return leaves{path: int(sum)}
		}
		return leaves{path: sum}
	case c.merge == "min" && order(given[path], stored[path]) < 0, c.merge == "max" && order(given[path], stored[path]) > 0:
		return given
	}
	return stored
}

// rowOf returns the row with a key in the form of rowText, or "null".
func (m *model) rowOf(id int) string {
	for _, row := range m.rows() {
		if strings.HasPrefix(row, fmt.Sprint(id, ":")) {
			return row
		}
	}
	return "null"
}

// answer is what the response to a direct write says.
type answer struct {
	code     string
	rejected []int    // positions
	rows     []string // those returned, or the one that failed the condition
}

// increment draws a write that returns its rows, of which some may overflow.
func (s *sequence) increment(t *rapid.T) {
	if s.cells {
		t.Skip("cell versions cannot be returned")
	}
	op, body, want := pick(t, "op", "merge", "merge", "update"), "", answer{}
	for position := range pick(t, "rows", 6, 1, 3) {
		w := s.drawRow(t, op)
		if s.sums() && !chance(t, 5, "adds nothing") {
			w.fields["n"] = pick(t, "n", nearLimit, 77, -7)
		}
		if s.overflows(w) {
			want.code, want.rejected = "overflow", append(want.rejected, position+1)
		}
		s.apply(w)
		body, want.rows = body+s.drawLine(t, w), append(want.rows, s.rowOf(w.id))
	}
	if want.code != "" {
		want.rows = nil
	}
	s.post(t, url.Values{"op": {op}, "returning": {"true"}}, body, want)
}

// putIf draws a conditional write.
func (s *sequence) putIf(t *rapid.T) {
	w := s.drawRow(t, drawOp(t))
	e := cmp.Or(s.keys[w.id], newEntry())
	where, text := s.drawCondition(t)
	holds := e.exists && where.holds(w.id, e.values)
	switch pick(t, "condition", "values", "values", "absent", "version") {
	case "absent":
		text, holds = "id is null", !e.exists
	case "version":
		text, holds = fmt.Sprint("v = ", e.version), e.exists
	}
	var want answer
	switch {
	case !holds, s.ignoresAnyOf(e, w):
		want = answer{code: "condition_failed", rows: []string{s.rowOf(w.id)}}
	case s.overflows(w):
		want = answer{code: "overflow", rejected: []int{1}}
	default:
		s.apply(w)
	}
	s.post(t, url.Values{"op": {w.op}, "if": {text}}, s.drawLine(t, w), want)
}

// ignoresAnyOf reports whether a write, or one of its cells, would have no effect although it should.
func (m *model) ignoresAnyOf(e *entry, w write) bool {
	switch {
	case w.op == "insert" && e.exists, w.op == "update" && !e.exists:
		return true
	case w.op == "delete":
		return e.exists && (m.versions || m.cells) && w.version < e.version
	case m.cells:
		return len(m.written(w)) == 0 || slices.ContainsFunc(m.written(w), func(path string) bool {
			return w.version < e.cells[path] || w.version <= max(e.deleted, e.deletedCells[path])
		})
	}
	return m.versions && w.version < max(e.version, e.deleted)
}

// post adds the step of a direct write. One with a source is sent again, perhaps after a crash.
func (s *sequence) post(t *rapid.T, query url.Values, body string, want answer) {
	again := pick(t, "again", "never", "never", "at once", "after a crash", "after a flush and a crash")
	if again != "never" {
		maps.Copy(query, url.Values{"source": {"service"}, "sequence": {fmt.Sprint(len(s.steps))}})
	}
	s.step(fmt.Sprint("post ", query, " ", strings.Fields(body), ", and again: ", again), func(c *cluster) {
		c.post(query, body, want, false)
		if strings.Contains(again, "flush") {
			c.flush()
		}
		if strings.Contains(again, "crash") {
			c.crash("n1")
		}
		if again != "never" {
			c.post(query, body, want, true)
		}
	})
}

// post sends a direct write. The response to a repeated one may lack the rows.
func (c *cluster) post(query url.Values, body string, want answer, repeated bool) {
	res := c.Serve(c.T.Context(), "n1", http.MethodPost, "/api/v1/tables/"+c.want.table+"/rows?"+query.Encode(), body)
	var out struct {
		Returned []json.RawMessage
		Error    struct {
			Code string
			Row  json.RawMessage
			Rows []struct{ Position int }
		}
	}
	check(json.Unmarshal(res.Body.Bytes(), &out))
	got := answer{code: out.Error.Code}
	for _, row := range out.Error.Rows {
		got.rejected = append(got.rejected, row.Position)
	}
	for _, row := range append(out.Returned, out.Error.Row) {
		if string(row) == "null" {
			got.rows = append(got.rows, "null")
		} else if row != nil {
			got.rows = append(got.rows, modelRows([]string{string(row)})...)
		}
	}
	if repeated && got.rows == nil {
		want.rows = nil
	}
	if got.code != want.code || !slices.Equal(got.rejected, want.rejected) || !slices.Equal(got.rows, want.rows) {
		check(fmt.Errorf("got %+v, want %+v, repeated: %t; the response is %d %s", got, want, repeated, res.Code, res.Body))
	}
}

func (s *sequence) changeRule(t *rapid.T) {
	s.finishRemovedTopic()
	c := s.at(pickColumn(t, s.declared()).path)
	before := c.merge
	s.drawRule(t, c)
	if c.merge == before {
		t.Skip("the rule is the same")
	}
	if rule := c.merge; rule != "" && s.on[optRescue] { // a column cannot get a rule while it may have rescued values
		c.merge = ""
		if before != "" {
			s.step("rebuild without merge for "+c.name, (*cluster).rebuild, catalog.JobRebuild)
		}
		s.moveAllRescued()
		s.step("rebuild to move the rescued values", (*cluster).rebuild, catalog.JobRebuild)
		s.expireRows()
		c.merge = rule
	}
	s.step(fmt.Sprintf("rebuild with merge %q for %s", c.merge, c.name), (*cluster).rebuild, catalog.JobRebuild)
}

func (s *sequence) verify(*rapid.T) { s.step("verify", (*cluster).verify) }

func (c *cluster) verify() {
	for _, since := range []string{"", "1h", "3s"} { // a window compares the changes of the totals
		v, err := c.VerifySince(c.T.Context(), "n1", c.want.table, since)
		check(err)
		if changes := v.Result.TotalChanges; !v.Result.Exact || changes != nil && changes.Error != "" {
			check(fmt.Errorf("verify since %q finds %s in %s", since, jsonOf(v.Differences), jsonOf(v.Result)))
		}
	}
}

// finishRemovedTopic applies the remedy for a removed topic in a table with a sum.
func (s *sequence) finishRemovedTopic() {
	if s.lostTopic && s.sums() { // a rebuild or a seek would stop, because the topic has a record above its checkpoint
		s.lostTopic = false
		s.step("add the removed topic again", (*cluster).finishOldTopic)
		s.lostTopic = true
		s.step("remove it", (*cluster).apply)
	}
}

// finishOldTopic lets the connector read the record of pauseWithoutTopic again.
func (c *cluster) finishOldTopic() {
	c.apply()
	c.await("the checkpoint has passed the record", func() bool {
		next, _ := c.Nodes["n1"].Catalog.Checkpoint(offsets.Source{Connector: "app", Topic: c.topicID("old")})
		return next > 0
	})
}
