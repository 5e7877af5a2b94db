package store

import (
	"fmt"
	"slices"
	"strings"

	"nyala/store/batch"
	"nyala/store/schema"
	"nyala/test/nested"
)

// The model also alters and drops columns, which must change no row. Two spare columns come before
// the key, so that dropping one moves all others. They have the same values as the column value.

var spareIDs = []schema.ColumnID{3, 4}

func withSpares(s *schema.Schema) *schema.Schema {
	out := *s
	for _, id := range spareIDs {
		spare := schema.Column{ID: id, Name: fmt.Sprint("spare", id), Type: schema.Type{Kind: schema.Int64}}
		out.Columns = append([]schema.Column{spare}, out.Columns...)
	}
	out.Key = []int{len(spareIDs)}
	return &out
}

// roleOf numbers the columns independently of their positions: key, value, text, and appended ones.
func roleOf(id schema.ColumnID) int {
	if id >= extraID(0) {
		return 2 + int(id/extraID(0))
	}
	return map[schema.ColumnID]int{1: 0, 3: 1, 4: 1, 7: 1, 9: 2, nestedID: 2}[id]
}

// cell returns the value that r writes to a column.
func (r modelRow) cell(c schema.Column) schema.Value {
	switch role := roleOf(c.ID); {
	case role == 0:
		return schema.Value{Int: int64(r.key[0]), Bytes: []byte(r.key)}
	case role > 2:
		return extra(role-3, r.value, r.op == batch.Delete)
	case r.versioned && c.IsVersion:
	case r.op == batch.Delete, role == 2 && r.value%3 == 0:
		return schema.Null
	}
	return schema.Value{Int: r.value, Bytes: fmt.Append(nil, r.value)}
}

// alter changes or drops some columns.
func (m *model) alter() {
	next := m.schemas[m.history().version].Next()
	for i, c := range slices.Backward(next.Columns) {
		switch k := m.rng.IntN(7); {
		case c.ID == nestedID:
			nested.Alter(m.rng, next, &next.Columns[i])
			continue
		case k < 2 && slices.Contains(spareIDs, c.ID):
			next.Drop(i)
			continue
		case k == 0:
			c.Name += "x"
		case k > 3 || c.ID == 1:
			continue
		case k == 1:
			c.Nullable = true
		case k == 2:
			c.Default = &schema.Value{Int: -int64(next.Version), Bytes: []byte("later")}
		case c.Type.Kind < schema.Int64:
			c.Type.Kind++
		}
		c.Bloom = c.Type.Bloomable() && next.Version%3 > 0
		next.Alter(i, c)
	}
	if next.AlteredSince(next.Version - 1) {
		stamp, h := m.tick()
		m.schemas, h.version = append(m.schemas, next), h.version+1
		m.append(SchemaEntry(next), stamp, h)
	}
}

// checkOldReader reads a spare column with the first schema. The scan may fail once a row or file
// lacks the column, but must never return other values.
func (m *model) checkOldReader(r *modelReplica, h history) {
	id := spareIDs[r.applied%2]
	if m.schema.PositionOf(id) < 0 || h.last == 0 {
		return
	}
	got, err := m.scan(r.tablet, ScanOptions{Columns: []schema.ColumnID{9, 1, id}, Schema: m.schema}, false)
	if err != nil && strings.Contains(err.Error(), "dropped during the read") && r.newestSchema().DroppedIn(id) != 0 {
		return
	}
	if want := m.visible(h.last, 0, nil); err != nil || got != want {
		m.failf("replica at %d, reader of the first schema: got %s %v, want %s", r.applied, got, err, want)
	}
}

// newestSchema is ahead of the tablet's while a restarted replica replays its log.
func (r *modelReplica) newestSchema() *schema.Schema {
	var s Scanner
	defer s.Close()
	newest, _ := r.tablet.snapshot(&s, 0)
	return newest
}

// withoutDefaults returns a column as an engine knows it.
func withoutDefaults(c schema.Column) schema.Column {
	c.Default, c.Nullable = nil, true
	if c.Earlier != nil {
		c.Earlier = &schema.Former{Column: withoutDefaults(c.Earlier.Column)}
	}
	return c
}
