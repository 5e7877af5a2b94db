package debezium

// Events in Avro.

import (
	"errors"
	"fmt"
	"slices"

	"nyala/ingest/decode"
	"nyala/ingest/decode/avro"
	"nyala/store/batch"
)

// Avro decodes the format debezium-avro. Like JSON, it makes two passes over a record.
type Avro struct {
	*decode.Row
	plain  *avro.Decoder // owns the Row, and reads all values
	events events
	plans  *decode.Plans[*avroPlan]
	keys   *decode.Plans[*avro.Type]

	// These describe the current record. Value resets them.
	plan   *avroPlan
	at     int // where its first field starts
	parts  [parts]avroValue
	listed []decode.Field
}

// avroValue is where a value starts, after any union index. t is nil if the value is absent.
type avroValue struct {
	t  *avro.Type
	at int
}

// avroPlan is a compiled value schema.
type avroPlan struct {
	shape
	root, record     *avro.Type // record is root, or its branch
	parts            []part     // by field of record
	upsert, deletion avroSide
	fields           []decode.Field
	names            []string // of fields
}

// avroSide describes how to read an upsert or a delete.
type avroSide struct {
	part     part       // the part of an envelope that has the row
	t        *avro.Type // the row's type; nil: the schema has none
	row      *avro.Plan
	envelope *avro.Plan // nil: no column is read from it
}

// NewAvro creates a decoder, or returns what is wrong with the options.
func NewAvro(o decode.Options) (*Avro, error) {
	plain, err := avro.New(forEvents(o))
	if err != nil {
		return nil, err
	}
	d := &Avro{Row: plain.AsRow(), plain: plain}
	d.events = newEvents(d.Row, d)
	plain.Withheld = d.events.withhold
	plain.Ignored = isAdded
	d.Event.Skips = d.events.skips
	if d.plans, err = decode.NewPlans(d.Row, decode.OfValue, decode.Avro, d.compile); err != nil {
		return nil, err
	}
	if d.keys, err = decode.NewPlans(d.Row, decode.OfKey, decode.Avro, avro.Parse); err != nil {
		return nil, err
	}
	return d, nil
}

// branchOf returns t if it is of that kind, or the first such branch of a union, or nil.
func branchOf(t *avro.Type, kind avro.Kind) *avro.Type {
	for _, t := range append([]*avro.Type{t}, t.Branches...) {
		if t.Kind == kind {
			return t
		}
	}
	return nil
}

func (d *Avro) compile(s *decode.WriterSchema) (*avroPlan, error) {
	root, err := avro.Parse(s)
	if err != nil {
		return nil, err
	}
	plan := &avroPlan{root: root, record: branchOf(root, avro.Record)}
	plan.ofCloudEvent = d.Options.CloudEvents
	if plan.record == nil {
		plan.record = branchOf(root, avro.String) // from the outbox router
	}
	if plan.record == nil {
		return nil, errors.New("it is not a record, but every Debezium event is")
	}

	// The fields show whether this is an envelope. If not, the record itself is the row, for
	// upserts and for deletes.
	var records [parts]*avro.Type
	for _, field := range plan.record.Fields {
		part := partsByName[field.Name]
		plan.parts = append(plan.parts, part)
		records[part] = branchOf(field.Type, avro.Record)
		plan.add(part, records[part] != nil)
	}
	if !plan.isEnvelope() {
		records[before], records[after] = plan.record, plan.record
	}

	plan.upsert, plan.deletion = d.bind(plan, after, records[after]), d.bind(plan, before, records[before])
	if plan.upsert.t != nil {
		plan.fields = withoutAdded(plan.upsert.t.Columns())
	}
	for _, field := range plan.fields {
		plan.names = append(plan.names, field.Name)
	}
	return plan, nil
}

// bind creates the plans for a row of type t, which an envelope has in before or after.
func (d *Avro) bind(p *avroPlan, in part, t *avro.Type) avroSide {
	side := avroSide{part: in, t: t}
	if t == nil {
		t = &avro.Type{Kind: avro.Record} // the envelope may still have columns
	}
	inRow, inEnvelope := map[int][]string{}, map[int][]string{}
	for column := range d.Options.Schema.Columns {
		if in == before && !slices.Contains(d.events.ofDeletion, column) {
			continue
		}
		path, outer := paths(&d.Options, column)
		inRow[column] = path
		if outer != nil && !slices.ContainsFunc(t.Fields, func(f avro.Field) bool { return f.Name == path[0] }) {
			inEnvelope[column] = outer
		}
	}
	strict := (in == after || d.events.history) && d.Options.RefuseUnknownFields
	side.row = d.plain.BindPaths(t, strict, func(column int) []string { return inRow[column] })
	if len(inEnvelope) > 0 && p.isEnvelope() {
		side.envelope = d.plain.BindPaths(p.record, false, func(column int) []string { return inEnvelope[column] })
	}
	return side
}

// Value implements decode.Format.
func (d *Avro) Value(value []byte) (batch.Op, decode.Reason) {
	d.listed = nil
	if reason := d.outline(value); reason != "" {
		return 0, reason
	}
	switch {
	case d.plan.isNotice():
		return 0, d.events.notice(value)
	case d.plan.isEnvelope():
		return d.events.change(value, d.events.envelopeOp(d.word(value, operation)))
	case d.plan.has[attributeOperation]:
		return 0, d.events.unopenedEvent("an event in JSON: set the converter's serializer.type=json, and cloudevents: true")
	}
	return d.events.change(value, d.events.flatOp(d.word(value, flatDeleted), d.word(value, flatOperation)))
}

// Key implements decode.Format.
func (d *Avro) Key(key []byte) decode.Reason {
	d.listed = nil
	return d.events.tombstone(key)
}

// Describe implements decode.Format.
func (d *Avro) Describe(data []byte, at int) string { return d.plain.Describe(data, at) }

// Fields implements decode.FieldLister.
func (d *Avro) Fields() []decode.Field { return d.listed }

// outline validates an entire value, and finds its plan and its parts.
func (d *Avro) outline(value []byte) decode.Reason {
	plan, frame, reason := d.plans.For(value)
	if reason == decode.BadSyntax && byteAt(value, 0) == '{' {
		d.Fault.Want = "Avro: this looks like JSON, which format: debezium-json reads"
	}
	if reason != "" {
		return reason
	}

	t, at, reason := d.plain.Branch(plan.root, value, frame.At)
	if reason != "" {
		return reason
	}
	if t != plan.record {
		return d.Stop(decode.BadType, -1, at, "an Avro record")
	}

	// Avro has no offsets, so a part can only be found by skipping all before it. Which part is the
	// row depends on op, which may come last.
	d.plan = plan
	d.at = at
	d.parts = [parts]avroValue{}
	for i := range t.Fields {
		part := &d.parts[plan.parts[i]]
		if part.t, part.at, reason = d.plain.Branch(t.Fields[i].Type, value, at); reason != "" {
			return reason
		}
		if at, reason = d.plain.Skip(part.t, value, part.at); reason != "" {
			return reason
		}
	}

	// Bytes that are left over are often the only sign of a wrong schema.
	if t.Kind == avro.String {
		_, at = avro.ReadBytes(value, at)
	}
	if at != len(value) {
		return d.Stop(decode.BadSyntax, -1, max(at, 0), "nothing after the last field: was the record written with this schema?")
	}
	return ""
}

var wordTrue = []byte("true")

// word returns the text of a part that is a string or true, and otherwise nil.
func (d *Avro) word(value []byte, p part) (text []byte) {
	switch v := d.parts[p]; {
	case v.t == nil:
	case v.t.Kind == avro.String:
		text, _ = avro.ReadBytes(value, v.at)
	case v.t.Kind == avro.Boolean && value[v.at] == 1:
		text = wordTrue
	}
	return text
}

func (d *Avro) side(deletion bool) *avroSide {
	if deletion {
		return &d.plan.deletion
	}
	return &d.plan.upsert
}

// rowAt finds the row of a side.
func (d *Avro) rowAt(side *avroSide) (row avroValue, found bool) {
	row = (avroValue{t: d.plan.record, at: d.at})
	if d.plan.isEnvelope() {
		row = d.parts[side.part]
	}
	return row, row.t != nil && row.t == side.t
}

func (d *Avro) readRow(value []byte, deletion bool) (found bool, reason decode.Reason) {
	side := d.side(deletion)
	row, found := d.rowAt(side)
	if !found {
		return false, ""
	}
	_, reason = d.plain.Read(side.row, value, row.at)
	if deletion && !d.events.history {
		return true, reason
	}
	d.listed = d.plan.fields
	if reason == "" && d.Rescuing() {
		reason = d.plain.RescueRow(side.row, value, row.at)
	}
	return true, reason
}

func (d *Avro) rowText(value []byte, deletion bool) (text []byte) {
	if row, _ := d.rowAt(d.side(deletion)); row.t != nil && row.t.Kind == avro.String {
		text, _ = avro.ReadBytes(value, row.at)
	}
	return text
}

func (d *Avro) list(fields []decode.Field) { d.listed = fields }

func (d *Avro) readEnvelope(value []byte, deletion bool) (reason decode.Reason) {
	if p := d.side(deletion).envelope; p != nil {
		_, reason = d.plain.Read(p, value, d.at)
	}
	return reason
}

func (d *Avro) readKey(key []byte) decode.Reason { return d.plain.Key(key) }

func (d *Avro) currentShape() *shape { return &d.plan.shape }

func (d *Avro) eachOfBefore(value []byte, visit visitor) decode.Reason {
	if row, found := d.rowAt(&d.plan.deletion); found {
		return d.plain.EachField(row.t, value, row.at, visit)
	}
	return ""
}

func (d *Avro) eachOfKey(key []byte, visit visitor) decode.Reason {
	if !d.keys.Framed(key) {
		eachOfTextKey(key, visit)
		return ""
	}
	t, frame, reason := d.keys.For(key)
	if reason != "" {
		return reason
	}
	t, at, reason := d.plain.Branch(t, key, frame.At)
	if reason != "" || d.plain.EachField(t, key, at, visit) != "" {
		d.Fault.Got = fmt.Sprintf("the record's key of %d bytes", len(key))
		return decode.BadKey
	}
	return ""
}
