package rebuild

import (
	"encoding/binary"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"nyala/connector/control"
	"nyala/ingest/decode"
	"nyala/store/batch"
	"nyala/store/schema"
)

// notation is how a producer writes the values of a field. %d stands for a digit from 1 to 9.
type notation struct{ json, avro, types string }

var notations = []notation{
	{`%d`, `"long"`, "int8 int64 decimal(9,2) float64 string json date timestamp"},
	{`"00%d"`, `"string"`, "int32 int64 string decimal(9,2) float32"},
	{`%d.0`, `"double"`, "int32 float32 float64 string decimal(9,2)"},
	{`0.%d`, `"double"`, "float32 float64 decimal(9,2) decimal(20,4) string json"},
	{`0.12345678%d`, `"double"`, "float32 float64 string"},
	{`179000000%d`, `"long"`, "int64 timestamp string decimal(20,4)"},
	{`179000000%d000000`, `{"type":"long","logicalType":"timestamp-micros"}`, "int64 timestamp string"},
	{`"2026-07-0%d 12:00:00"`, `"string"`, "string timestamp json"},
	{`"2026-07-0%dT00:00:00Z"`, `"string"`, "string timestamp date"},
	{`"2026-07-0%dT02:00:00+02:00"`, `"string"`, "string timestamp date"},
	{`"2026-07-0%d"`, `"string"`, "string timestamp date"},
	{`"abc%d"`, `"string"`, "string binary json"},
	{`"0000000%d-0000-4000-A000-00000000000A"`, `"string"`, "string uuid binary"},
}

var notInKey = strings.NewReplacer("float32", "", "float64", "", "json", "")

// layout is a definition of a table with the columns id, n, x and y. n is determined by id.
type layout struct {
	format, write, key, id, x, xMore string
	swapped                          bool
	settings                         []string
}

func (l layout) text(id, x notation) string {
	columns := []string{"{name: id, type: '" + l.id + "'}", "{name: n, type: int64}",
		"{name: x, type: '" + l.x + "'" + l.xMore + "}", "{name: y, type: string, nullable: true}"}
	if l.swapped {
		columns[2], columns[3] = columns[3], columns[2]
	}
	settings := append([]string{"format: " + l.format, "write: " + l.write}, l.settings...)
	if l.format == "avro" {
		settings = append(settings, `schema: '{"type":"record","name":"R","fields":[{"name":"id","type":`+id.avro+
			`},{"name":"n","type":"long"},{"name":"x","type":["null",`+x.avro+`]},{"name":"y","type":"string"}]}'`)
	}
	return fmt.Sprintf("tables: [{name: t, primary_key: [%s], columns: [%s]}]\nconnectors: [{name: c, topics: [t], table: t, %s}]",
		l.key, strings.Join(columns, ", "), strings.Join(settings, ", "))
}

func oneOf[T any](r *rand.Rand, all ...T) T { return all[r.IntN(len(all))] }

// drawChange returns a layout, and one with up to three changes.
func drawChange(r *rand.Rand, id, x notation) (before, after layout) {
	typeOf := func(n notation) string { return oneOf(r, strings.Fields(n.types)...) }
	more := func() string {
		return oneOf(r, ", nullable: true", ", nullable: true", ", nullable: true", "", ", nullable: true, default: 1")
	}
	setting := func() string {
		return oneOf(r, "time_zone: '+02:00'", "time_zone: '+02:00'", "time_zone: UTC", "timestamp_unit: s", "timestamp_unit: us",
			"nulls: default", "empty_as_null: true", "where: n != 3", "fields: {y: n}", "drop_fields: [y]", "on_unknown_field: evolve",
			"hash_columns: [x], hash_secret: 0123456789abcdef", "hash_columns: [id], hash_secret: 0123456789abcdef")
	}
	key := func() string { return oneOf(r, "id", "id", "n", "id, n", "n, id") }
	before = layout{format: oneOf(r, "json", "csv", "avro", "debezium-json"), write: oneOf(r, "changes", "changes", "upsert", "merge"),
		key: key(), id: typeOf(id), x: typeOf(x), xMore: more()}
	if before.format == "debezium-json" || before.format == "csv" && before.write == "merge" {
		before.write = "changes"
	}
	if r.IntN(2) == 0 {
		before.settings = []string{setting()}
	}
	after = before
	for range 1 + r.IntN(3) {
		retype := func() { after.x = typeOf(x) }
		oneOf(r, func() { after.id = typeOf(id) }, func() { after.id = typeOf(id) }, retype, retype, retype,
			func() { after.key = key() }, func() { after.xMore = more() }, func() { after.swapped = true },
			func() { after.settings = append(slices.Clip(after.settings), setting()) })()
	}
	return before, after
}

// drawRecord returns an update, which may lack x, or a tombstone with the layout's key.
func drawRecord(r *rand.Rand, l layout, id, x notation, deletes bool) decode.Record {
	entity := 1 + r.IntN(5)
	values := map[string]string{"id": fmt.Sprintf(id.json, entity), "n": fmt.Sprint(6 - entity), "y": fmt.Sprintf(`"%d"`, r.IntN(9))}
	if r.IntN(5) > 0 {
		values["x"] = fmt.Sprintf(x.json, 1+r.IntN(9))
	}
	var object, line []string
	add := func(names string) {
		for name := range strings.SplitSeq(names, ", ") {
			line = append(line, strings.Trim(values[name], `"`))
			if values[name] != "" {
				object = append(object, fmt.Sprintf("%q:%s", name, values[name]))
			}
		}
	}
	if deletes && l.write == "changes" && r.IntN(4) == 0 {
		add(l.key)
		if len(line) == 1 || l.format == "csv" {
			return decode.Record{Key: []byte(strings.Join(line, ","))}
		}
		return decode.Record{Key: []byte("{" + strings.Join(object, ",") + "}")}
	}
	add("id, n, x, y")
	value := []byte("{" + strings.Join(object, ",") + "}")
	switch l.format {
	case "csv":
		value = []byte(strings.Join(line, ","))
	case "debezium-json":
		value = fmt.Appendf(nil, `{"op":"u","before":null,"after":%s}`, value)
	case "avro":
		value = appendAvro(appendAvro(nil, id.avro, line[0]), `"long"`, line[1])
		if line[2] == "" {
			value = append(value, 0)
		} else {
			value = appendAvro(append(value, 2), x.avro, line[2])
		}
		value = appendAvro(value, `"string"`, line[3])
	}
	return decode.Record{Value: value}
}

func appendAvro(dst []byte, kind, text string) []byte {
	switch kind {
	case `"string"`:
		return append(binary.AppendVarint(dst, int64(len(text))), text...)
	case `"double"`:
		v, _ := strconv.ParseFloat(text, 64)
		return binary.LittleEndian.AppendUint64(dst, math.Float64bits(v))
	}
	v, _ := strconv.ParseInt(text, 10, 64)
	return binary.AppendVarint(dst, v)
}

// model is a table's rows by key.
type model map[string][]schema.Value

func (m model) apply(s *schema.Schema, b *batch.Batch, row int, op batch.Op) {
	key, values := keyText(s, b, row), make([]schema.Value, len(b.Columns))
	for i := range b.Columns {
		switch c := &b.Columns[i]; {
		case !c.IsKept(row):
			values[i] = c.Value(row)
		case m[key] != nil:
			values[i] = m[key][i]
		case s.Columns[i].Default != nil:
			values[i] = *s.Columns[i].Default
		default:
			values[i] = schema.Null
		}
		values[i].Bytes = slices.Clone(values[i].Bytes)
	}
	m[key] = values
	if op == batch.Delete {
		delete(m, key)
	}
}

// ingest decodes records into the model, and returns them without the dead letters.
func (m model) ingest(t *testing.T, settings string, s *schema.Schema, records []decode.Record) (good []decode.Record) {
	o, _ := control.ParseSettings(settings)
	o.Schema = s
	trial, err := try(t.Context(), o, nil, records)
	if err != nil {
		return nil // the settings do not fit the table
	}
	for row, op := range trial.Ops {
		m.apply(s, &trial.Rows, row, op)
		good = append(good, records[trial.Records[row]])
	}
	if trial.Refused == nil {
		return records // with those that a filter skipped
	}
	return good
}

// copied returns the model after a rebuild, or nil if that stops.
func (m model) copied(p *Plan) model {
	rows, out := batch.NewBuilder(p.Table.Schema.Columns, 8), model{}
	for _, values := range m {
		for i, v := range values {
			rows.Columns[i].AppendValue(v)
		}
	}
	c, old := newConverter(p.Table.Schema, p.Command), rows.View()
	for row := range old.Rows {
		c.rows.Reset()
		if c.append(&old, row) != nil {
			return nil
		}
		out.apply(p.Command.Spec.Schema, new(c.rows.View()), 0, batch.Upsert)
	}
	if len(out) < len(m) {
		return nil
	}
	return out
}

func (m model) text(s *schema.Schema) (out []byte) {
	for _, key := range slices.Sorted(maps.Keys(m)) {
		for i, v := range m[key] {
			out = append(schema.AppendText(out, s.Columns[i].Type, v), '|')
		}
		out = append(out, '\n')
	}
	return out
}

// TestCopyEqualsIngestion ingests, rebuilds and ingests more, and compares that with ingesting all
// under the new definition. In half of the seeds Kafka has no record for the plan, whose proofs must
// then hold by themselves.
func TestCopyEqualsIngestion(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	counts := map[string]int{}
	for seed := range uint64(900) {
		r := rand.New(rand.NewPCG(seed, 44))
		id, x := oneOf(r, notations...), oneOf(r, notations...)
		id.types = notInKey.Replace(id.types)
		before, after := drawChange(r, id, x)
		var records, sample []decode.Record
		for range 16 {
			// A longer key makes dead letters of tombstones, which the old table has applied.
			records = append(records, drawRecord(r, before, id, x, len(records) >= 10 || len(after.key) <= len(before.key)))
		}
		early, late := records[:10], records[10:]
		if seed%2 == 0 {
			sample = early
		}
		p, err := planOf(before.text(id, x), after.text(id, x), sample)
		old, want := model{}, model{}
		if err != nil {
			counts["invalid"]++
			continue
		}
		early = old.ingest(t, p.Before["c"], p.Table.Schema, early)
		if len(old) == 0 {
			counts["empty"]++
			continue
		}
		notes, no := p.Check(t.Context())
		if no != nil || strings.Contains(fmt.Sprint(notes), "no value to compare") && sample == nil {
			counts["rejected or assumed"]++
			continue
		}
		got, settings, s := old.copied(p), p.Command.Settings["c"], p.Command.Spec.Schema
		if got == nil {
			counts["stopped"]++
			continue
		}
		got.ingest(t, settings, s, late)
		want.ingest(t, settings, s, slices.Concat(early, late))
		if string(got.text(s)) != string(want.text(s)) {
			t.Errorf("seed %d: from\n%s\nto\n%s\ngot\n%swant\n%s", seed, before.text(id, x), after.text(id, x), got.text(s), want.text(s))
		}
		if before.id != after.id || before.x != after.x {
			counts[before.format]++
		}
		if before.key != after.key {
			counts["key"]++
		}
	}
	t.Log(counts)
	for _, kind := range []string{"json", "csv", "avro", "debezium-json", "key", "rejected or assumed"} {
		if counts[kind] < 10 {
			t.Errorf("%s: got %d changes, want at least 10", kind, counts[kind])
		}
	}
}
