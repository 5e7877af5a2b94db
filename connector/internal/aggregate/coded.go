package aggregate

// Groups by the dictionary ids of a file, and looks each text up once.

import (
	"slices"

	"nyala/store/batch"
	"nyala/store/schema"
)

// Coded returns the inputs that Groups also accepts as batch.Coded: the texts that are only keys, or
// are only counted.
func (p *Plan) Coded() (ids []schema.ColumnID) {
	for i, c := range p.Inputs {
		needsValues := func(a aggregatePlan) bool { return !a.counts && slices.Contains(a.inputs, i) }
		isText := c.Type.Layout() == schema.Bytes && c.Type.Kind != schema.JSON
		if p.each == nil && isText && !slices.ContainsFunc(p.aggregates, needsValues) {
			ids = append(ids, c.ID)
		}
	}
	return ids
}

// translation maps the ids of a stream's current dictionary to those of a key. A text gets its id only
// with its first row, because the rows of others may all be deleted or filtered out.
type translation struct {
	of   *batch.Column
	next []int32 // the key's id plus one; 0 until it is looked up
}

// countByCodes adds a batch to a count of rows by one text, and reports whether it is one. It counts each
// dictionary id first, so that only the distinct ones need a group.
func (g *Groups) countByCodes(b *batch.Batch, translations []translation) bool {
	countsRows := func(a aggregatePlan) bool { return a.counts && len(a.inputs) == 0 }
	if len(g.keys) != 1 || len(g.plan.aggregates) != 1 || !countsRows(g.plan.aggregates[0]) {
		return false
	}
	c := &b.Columns[g.plan.keys[0].input]
	if c.Coded == nil || c.Nulls > 0 || c.Coded.Dictionary.Rows > b.Rows {
		return false
	}
	counts := resized(&g.counts, c.Coded.Dictionary.Rows)
	countEach(counts, c.Coded.IDs)
	distinct := batch.Coded{Dictionary: c.Coded.Dictionary, IDs: g.groups[:0]}
	for code, n := range counts {
		if n > 0 {
			distinct.IDs = append(distinct.IDs, int32(code))
		}
	}
	g.groups = distinct.IDs
	g.keys[0].identifyCoded(&batch.Column{Coded: &distinct}, &translations[0], resized(&g.ids[0], len(distinct.IDs)))
	for i, group := range g.assign(len(distinct.IDs)) {
		g.accumulators[0].(*counter).counts[group] += int64(counts[distinct.IDs[i]])
	}
	return true
}

// fewValues is the number of values up to which countEach has several counters for each.
const fewValues = 256

// countEach sets counts[v] to the number of values that equal v.
func countEach(counts, values []int32) {
	clear(counts)

	// An increment waits for the previous one of its counter, which among few values is often recent.
	if len(counts) <= fewValues && len(values) >= 4*fewValues {
		var lanes [4][fewValues]int32
		for ; len(values) >= 4; values = values[4:] {
			lanes[0][uint8(values[0])]++
			lanes[1][uint8(values[1])]++
			lanes[2][uint8(values[2])]++
			lanes[3][uint8(values[3])]++
		}
		for v := range counts {
			counts[v] = lanes[0][v] + lanes[1][v] + lanes[2][v] + lanes[3][v]
		}
	}

	for _, v := range values {
		counts[v]++
	}
}

// identifyCoded is identify for a column that has Coded.
func (k *key) identifyCoded(c *batch.Column, t *translation, ids []int32) {
	if t.of != c.Coded.Dictionary {
		t.of = c.Coded.Dictionary
		clear(resized(&t.next, t.of.Rows))
	}
	codes, next := c.Coded.IDs, t.next
	if c.Nulls == 0 && translate(codes, next, ids) {
		return
	}
	for i, code := range codes {
		if c.IsNull(i) {
			ids[i] = k.nullID()
			continue
		}
		if next[code] == 0 {
			next[code] = k.textID(t.of.Bytes(int(code))) + 1
		}
		ids[i] = next[code] - 1
	}
}

// translate writes the id of each code, and reports whether all of them have one.
func translate(codes, next, ids []int32) bool {
	ids = ids[:len(codes)]
	for i, code := range codes {
		id := next[code] - 1
		if id < 0 {
			return false
		}
		ids[i] = id
	}
	return true
}
