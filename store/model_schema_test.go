package store

import (
	"fmt"
	"slices"

	"nyala/store/rowset"
	"nyala/store/schema"
)

func modelSchemas() []*schema.Schema {
	value := []schema.Column{{ID: 7, Name: "value", Type: schema.Type{Kind: schema.Int64}},
		{ID: 9, Name: "text", Type: schema.Type{Kind: schema.String}, Nullable: true}}
	return []*schema.Schema{
		{Version: 1, Columns: append([]schema.Column{{ID: 1, Name: "k", Type: schema.Type{Kind: schema.Int32}}}, value...), Key: []int{0},
			Buckets: 1},
		{Version: 1, Columns: append([]schema.Column{{ID: 1, Name: "k", Type: schema.Type{Kind: schema.String}}}, value...), Key: []int{0},
			Buckets: 1},
	}
}

// The model appends columns to its table between other operations. Writers of every schema version
// keep writing.

// extraMax is the maximum number of appended columns.
const extraMax = 4

var extraColumns = [3]schema.Column{
	{Type: schema.Type{Kind: schema.Int64}, Nullable: true},
	{Type: schema.Type{Kind: schema.Int64}, Default: &schema.Value{Int: 42}},
	{Type: schema.Type{Kind: schema.String}, Nullable: true, Default: &schema.Value{Bytes: []byte("d")}},
}

// appended returns s with the k-th extra column added.
func appended(s *schema.Schema, k int) *schema.Schema {
	c := extraColumns[k%3]
	out := *s
	out.Version++
	c.ID, c.Name, c.Since = extraID(k), fmt.Sprint("extra", k), out.Version
	out.Columns = append(slices.Clip(s.Columns), c)
	return &out
}

// extraID leaves gaps for the ids of fields.
func extraID(k int) schema.ColumnID { return schema.ColumnID(1000 * (1 + k)) }

func extraIDs(n int) (ids []schema.ColumnID) {
	for k := range n {
		ids = append(ids, extraID(k))
	}
	return ids
}

// extra returns the value that a writer puts in extra column k.
func extra(k int, value int64, gone bool) schema.Value {
	switch {
	case gone, k%3 != 1 && value%2 == 0:
		return schema.Null
	case k%3 == 1 && value%5 == 0:
		return *extraColumns[1].Default
	case k%3 == 2:
		return schema.Value{Bytes: fmt.Append(nil, "s", value%3)}
	}
	return schema.Value{Int: value}
}

// read returns the value of extra column k as a reader sees it.
func (v version) read(k int) schema.Value {
	v = v.writerOf(3 + k)
	if k < v.schema {
		return extra(k, v.value, false)
	}
	if d := extraColumns[k%3].Default; d != nil {
		return *d
	}
	return schema.Null
}

func extras(v version, n int) (text string) {
	for k := range n {
		text += "/" + string(schema.AppendText(nil, extraColumns[k%3].Type, v.read(k)))
	}
	return text
}

// modelWhere is a predicate on an appended column or on the key. A nil one matches all rows.
type modelWhere struct {
	key    func(string) bool
	column int
	null   bool
	value  schema.Value
}

func (w *modelWhere) holds(v version) bool {
	if w == nil {
		return true
	}
	if w.key != nil {
		return w.key(v.key)
	}
	got := v.read(w.column)
	if w.null || got.Null {
		return w.null && got.Null
	}
	return schema.Compare(extraColumns[w.column%3].Type, got, w.value) == 0
}

// whereKey selects keys by a list or by bounds, as options or as predicates.
func (m *model) whereKey() (*modelWhere, ScanOptions) {
	t := m.schema.Columns[m.schema.Key[0]].Type
	value := func(key string) schema.Value {
		if t.Kind != schema.String {
			return schema.Value{Int: int64([]rune(key)[0])}
		}
		return schema.Value{Bytes: []byte(key)}
	}
	encode := func(key string) []byte { return schema.AppendKeyValue(nil, t, value(key)) }
	pick := func() string { return m.versions[m.rng.IntN(len(m.versions))].key }
	on := func(op rowset.Op, keys ...string) rowset.Predicate {
		p := rowset.Predicate{Column: 1, Op: op}
		for _, key := range keys {
			p.Values = append(p.Values, value(key))
		}
		return p
	}
	var o ScanOptions
	a, b := pick(), pick()
	list := []string{a, b, pick(), "~"}
	holds := func(key string) bool { return slices.Contains(list, key) }
	switch kind := m.rng.IntN(7); kind {
	case 0:
		list, o.Where = list[:1], []rowset.Predicate{on(rowset.Equal, a)}
	case 1:
		o.Where = []rowset.Predicate{on(rowset.In, list...)}
	case 2, 3:
		for _, key := range slices.Compact(slices.Sorted(slices.Values(list))) {
			o.Keys = append(o.Keys, encode(key))
		}
		if kind == 3 {
			o.From, holds = encode(a), func(key string) bool { return key >= a && slices.Contains(list, key) }
		}
	case 4:
		o.Where = []rowset.Predicate{on(rowset.Greater, a), on(rowset.LessEqual, b)}
		holds = func(key string) bool { return key > a && key <= b }
	case 5:
		o.Where, o.To = []rowset.Predicate{on(rowset.GreaterEqual, a)}, encode(b)
		holds = func(key string) bool { return key >= a && key < b }
	default: // bounds that are shorter or longer than a key
		o.From, o.To = append(encode(a), 0)[:m.rng.IntN(len(encode(a))+2)], append(encode(b), 0)
		holds = func(key string) bool { return string(encode(key)) >= string(o.From) && key <= b }
	}
	return &modelWhere{key: holds}, o
}

// where picks a predicate on one of the n appended columns, a selection of keys, or neither.
func (m *model) where(n int) (*modelWhere, ScanOptions) {
	if len(m.versions) > 0 && m.rng.IntN(2) == 0 {
		return m.whereKey()
	}
	if n == 0 || m.rng.IntN(2) == 0 {
		return nil, ScanOptions{}
	}
	w := &modelWhere{column: m.rng.IntN(n), null: m.rng.IntN(3) == 0}
	p := rowset.Predicate{Column: extraID(w.column), Op: rowset.IsNull}
	if !w.null {
		w.value = schema.Value{Int: 42}
		if w.column%3 == 2 {
			w.value = schema.Value{Bytes: []byte([]string{"d", "s1"}[m.rng.IntN(2)])}
		}
		p.Op, p.Values = rowset.Equal, []schema.Value{w.value}
	}
	return w, ScanOptions{Where: []rowset.Predicate{p}}
}

// schemaChange appends a column. Sometimes the command is a duplicate or invalid.
func (m *model) schemaChange() {
	stamp, h := m.tick()
	next := appended(m.schemas[h.version], h.schema)
	if c := &next.Columns[len(next.Columns)-1]; c.Type.Kind == schema.Int64 {
		c.Type.Kind = schema.Int16 // for alter to widen
	}
	switch k := m.rng.IntN(8); {
	case h.schema == extraMax || k == 0:
		next = m.schemas[m.rng.IntN(h.version+1)] // an already applied schema, or the initial one
	case k == 1:
		next, h.outcome = appended(next, h.schema+1), Malformed // skip a version
	case k == 2:
		next.Columns = slices.Clone(next.Columns)
		c := &next.Columns[next.PositionOf(9)]
		c.Nullable, h.outcome = false, Malformed
	default:
		m.schemas = append(m.schemas, next)
		h.schema++
		h.version++
	}
	m.append(SchemaEntry(next), stamp, h)
}

// writer picks the schema of the next writer, and counts its appended columns.
func (m *model) writer(h *history) (s *schema.Schema, appended int) {
	s = m.schemas[h.version]
	if m.rng.IntN(3) == 0 {
		s = m.schemas[m.rng.IntN(h.version+1)]
	}
	return s, roleOf(s.Columns[len(s.Columns)-1].ID) - 2
}
