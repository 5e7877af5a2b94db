package exported

// Model, a table stored in a map.

import (
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"nyala/connector/export"
	"nyala/connector/read/query"
	"nyala/store/batch"
	"nyala/store/schema"
)

// TabletKeys is the width of a Model's ranges.
const TabletKeys = 1000

// Model is the table "events". It has no history, so it can be read only as of its last snapshot.
type Model struct {
	ID     string
	Schema *schema.Schema
	Now    int64           // in microseconds since 1970; each snapshot is an hour later
	Births map[int64]int64 // insert times by key; a row's values are derived from both
	added  []int64         // when each column was added
	unit   int64           // the value of the range column for the key 1
}

// NewModel creates an empty table. Its key is a number and a UUID.
func NewModel() *Model {
	m := &Model{ID: "c/1", Now: time.Date(2020, 1, 1, 0, 0, 0, 0, time.UTC).UnixMicro(), Births: map[int64]int64{}, added: make([]int64, 4),
		unit: 1}
	m.Schema = &schema.Schema{Version: 1, Buckets: 1, Key: []int{0, 2}, Range: &schema.Range{Every: TabletKeys}}
	for i, kind := range []schema.Kind{schema.Int64, schema.Int32, schema.UUID, schema.String} {
		m.Schema.Columns = append(m.Schema.Columns, schema.Column{ID: schema.ColumnID(i + 1), Name: fmt.Sprint("c", i),
			Type: schema.Type{Kind: kind}})
	}
	return m
}

// UseDays makes the range column a timestamp, and each range a day from 1970-01-01 on. Call it before the
// first snapshot.
func (m *Model) UseDays() {
	m.Schema.Columns[0].Type.Kind = schema.Timestamp
	m.Schema.Range.Every = (24 * time.Hour).Microseconds()
	m.unit = m.Schema.Range.Every / TabletKeys
}

// Write upserts the keys [from, to).
func (m *Model) Write(from, to int64) {
	for key := from; key < to; key++ {
		m.Births[key] = m.Now + 1
	}
}

// Delete deletes the keys [from, to).
func (m *Model) Delete(from, to int64) {
	maps.DeleteFunc(m.Births, func(key, _ int64) bool { return from <= key && key < to })
}

// Change writes and deletes some keys of three tablets.
func (m *Model) Change(rng *rand.Rand) {
	for i := range 7 {
		from := rng.Int64N(3*TabletKeys - 300)
		[]func(int64, int64){m.Write, m.Delete}[i%2](from, from+1+rng.Int64N(1+rng.Int64N(300)))
	}
}

// AddColumn adds a nullable int64. Its default may be nil.
func (m *Model) AddColumn(byDefault *schema.Value) {
	s, n := m.nextSchema(), len(m.added)
	s.Columns = append(s.Columns, schema.Column{ID: schema.ColumnID(n + 1), Name: fmt.Sprint("c", n), Type: schema.Type{Kind: schema.Int64},
		Nullable: true, Default: byDefault, Since: s.Version})
	m.added = append(m.added, m.Now)
}

// AddItems adds the column items, a list of structs with a UUID. Call it before the first snapshot.
func (m *Model) AddItems() {
	items := schema.ListOf(schema.StructOf(schema.Column{Name: "u", Type: schema.Type{Kind: schema.UUID}}))
	items.Name = "items"
	m.Schema.Columns, _ = schema.Numbered(append(m.Schema.Columns, items), 0)
}

// Widen widens the int32 column to int64.
func (m *Model) Widen() {
	s := m.nextSchema()
	s.Columns[1].Type.Kind, s.Columns[1].Widened = schema.Int64, s.Version
}

func (m *Model) nextSchema() *schema.Schema {
	m.Schema = new(*m.Schema)
	m.Schema.Version++
	m.Schema.Columns = slices.Clone(m.Schema.Columns)
	return m.Schema
}

// Snapshot implements lake.Source. A range without rows counts as dropped.
func (m *Model) Snapshot(context.Context, string, int64) (*export.Snapshot, error) {
	m.Now += time.Hour.Microseconds()
	s := &export.Snapshot{Cluster: "c", Table: "events", TableID: m.ID, Schema: m.Schema, Timestamp: m.Now}
	for _, key := range slices.Sorted(maps.Keys(m.Births)) {
		s.Tablets = append(s.Tablets, export.Tablet{ID: tabletOf(key), Low: m.Schema.Range.RangeOf(key * m.unit)})
	}
	s.Tablets = slices.Compact(s.Tablets)
	return s, nil
}

func tabletOf(key int64) uint64 {
	if key < 0 {
		return uint64((key+1)/TabletKeys - 1)
	}
	return uint64(key/TabletKeys + 1)
}

// Rows implements lake.Source.
func (m *Model) Rows(_ context.Context, table string, q query.Request) (query.Stream, error) {
	plan, err := query.Bind(table, m.Schema, q)
	if err != nil {
		return nil, err
	}
	if q.At != m.Now {
		return nil, fmt.Errorf("model: got a read as of %d, want %d", q.At, m.Now)
	}
	return m.read(plan.Columns, func(key, inserted int64) bool { return tabletOf(key) == q.Tablet && inserted > q.Since }), nil
}

// All returns all rows in the format of the function Rows.
func (m *Model) All() []string {
	rows, _ := Texts(m.read(m.Schema.Columns, func(_, _ int64) bool { return true }), m.Schema.Columns...) // it cannot fail
	slices.Sort(rows)
	return rows
}

func (m *Model) read(columns []schema.Column, wanted func(key, inserted int64) bool) query.Stream {
	keys := slices.DeleteFunc(slices.Collect(maps.Keys(m.Births)), func(key int64) bool { return !wanted(key, m.Births[key]) })
	slices.Sort(keys)
	var out batches
	for some := range slices.Chunk(keys, 50) {
		b := batch.NewBuilder(columns, len(some))
		for i, c := range columns {
			for _, key := range some {
				b.Columns[i].AppendValue(m.value(c, key))
			}
		}
		view := b.View()
		view.Rows = len(some) // a count has no columns
		out = append(out, &view)
	}
	return &out
}

func (m *Model) value(c schema.Column, key int64) schema.Value {
	switch inserted := m.Births[key]; {
	case c.ID == 1:
		return schema.Value{Int: key * m.unit}
	case c.Type.Nested(): // a list of one struct, which has only its first field
		f := c.Element().Fields[0]
		return schema.Value{Bytes: schema.AppendItem(nil, schema.AppendItem(schema.AppendFieldID(nil, f.ID), m.value(f, key).Bytes))}
	case c.Type.Kind == schema.UUID:
		return schema.Value{Bytes: binary.LittleEndian.AppendUint64(make([]byte, 8), uint64(key))}
	case c.Type.Kind == schema.String:
		return schema.Value{Bytes: fmt.Appendf(nil, "%x", schema.Mix(uint64(key), uint64(inserted)))}
	case inserted > m.added[c.ID-1]:
		return schema.Value{Int: inserted / time.Hour.Microseconds()}
	case c.Default != nil:
		return *c.Default
	}
	return schema.Null
}

type batches []*batch.Batch

func (b *batches) Close() error { return nil }

func (b *batches) Next() (next *batch.Batch, _ error) {
	if len(*b) == 0 {
		return nil, io.EOF
	}
	next, *b = (*b)[0], (*b)[1:]
	return next, nil
}
