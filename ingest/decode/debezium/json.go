package debezium

// Events in JSON, with or without schemas: locating the parts of a record.

import (
	"bytes"
	"fmt"

	"nyala/ingest/decode"
	"nyala/ingest/decode/json"
	"nyala/store/batch"
)

// JSON decodes the format debezium-json.
//
// It makes two passes over a record. The first validates the syntax and locates the parts, because
// op comes after the row whose meaning it determines. The second reads the columns.
type JSON struct {
	*decode.Row
	plain   *json.Decoder // owns the Row; reads bare keys, and lists fields that have no schema
	events  events
	schemas connectSchemas
	all     trees // for an upsert
	keyOnly trees // for a delete

	registry    registered
	upper       map[string]string                 // see upperNames
	inText      map[*decode.PathTree]*json.InText // by field; filled on first use
	isEventTime []bool                            // by column: it takes one of envelopeTimes

	// These describe the current record. Value resets them.
	event   document
	inRow   []bool // by column: the row has its field, so the envelope's is ignored
	unknown bool   // the row has a field that maps to no column
	listed  []decode.Field

	text, binary, nested []byte // buffers for one value: unescaped, base64-decoded, and as JSON
}

// scratchMax bounds each buffer that a decoder keeps between records. Each partition has a decoder.
const scratchMax = 64 << 10

// span is a part of a record's value or key. The zero value means absent.
type span struct{ at, end int }

func (s span) of(text []byte) []byte { return text[s.at:s.end] }

// document is a value or key, without the schema and payload wrapper.
type document struct {
	span
	shape
	parts  [parts]span
	schema *connectType
}

// NewJSON creates a decoder. The error lists everything that is wrong with the options.
func NewJSON(o decode.Options) (*JSON, error) {
	plain, err := json.New(forEvents(o))
	if err != nil {
		return nil, err
	}
	d := &JSON{Row: plain.AsRow(), plain: plain, inRow: make([]bool, len(o.Schema.Columns))}
	d.events = newEvents(d.Row, d)
	d.Event.Skips = d.events.skips
	for column := range o.Schema.Columns {
		d.all.add(&d.Options, column)
		_, ok := eventTime(&d.Options, column)
		d.isEventTime = append(d.isEventTime, ok)
	}
	for _, column := range d.events.ofDeletion {
		d.keyOnly.add(&d.Options, column)
	}
	d.upper = upperNames(&d.Options, &d.all.row)
	d.inText = map[*decode.PathTree]*json.InText{}
	return d, d.registry.init(d.Row)
}

// Value implements decode.Format.
func (d *JSON) Value(value []byte) (batch.Op, decode.Reason) {
	defer d.dropLargeScratch()
	d.listed = nil
	d.unknown = false
	clear(d.inRow)
	e := &d.event
	if reason := d.open(value, decode.OfValue, e); reason != "" {
		return 0, reason
	}
	e.ofCloudEvent = d.Options.CloudEvents
	switch {
	case value[e.at] == 'n': // older converters wrap tombstones, too
		return batch.Delete, d.events.tombstone(d.Record.Key)
	case value[e.at] != '{' && d.events.document(value, false) == nil:
		return 0, d.Stop(decode.Envelope, -1, e.at, "an object as the payload")
	case e.isNotice():
		return 0, d.events.notice(value)
	case e.isEnvelope():
		return d.events.change(value, d.events.envelopeOp(word(e.parts[operation].of(value))))
	case e.has[attributeOperation]:
		return 0, d.events.unopenedEvent("its data: set cloudevents: true")
	}
	return d.events.change(value, d.events.flatOp(word(e.parts[flatDeleted].of(value)), word(e.parts[flatOperation].of(value))))
}

// Key implements decode.Format.
func (d *JSON) Key(key []byte) decode.Reason {
	defer d.dropLargeScratch()
	d.listed = nil
	return d.events.tombstone(key)
}

// Describe implements decode.Format.
func (d *JSON) Describe(text []byte, at int) string { return d.plain.Describe(text, at) }

// Fields implements decode.FieldLister. It needs Options.Evolve.
func (d *JSON) Fields() []decode.Field { return d.listed }

func (d *JSON) dropLargeScratch() {
	if max(cap(d.text), cap(d.binary), cap(d.nested)) > scratchMax {
		d.text = nil
		d.binary = nil
		d.nested = nil
	}
}

// beginning returns the position after any schema registry header, byte-order mark and whitespace.
func beginning(text []byte) int {
	const headerBytes, byteOrderMark = 5, "\xef\xbb\xbf"
	if byteAt(text, headerBytes) == '{' && text[0] == 0 {
		return headerBytes
	}
	return decode.Space(text, len(text)-len(bytes.TrimPrefix(text, []byte(byteOrderMark))))
}

// open validates an entire value or key, and finds its parts and its schema.
func (d *JSON) open(text []byte, of decode.Part, doc *document) decode.Reason {
	at := beginning(text)
	if len(text) > 0 && text[0] == 0 && at == 0 {
		d.Fault.Got = fmt.Sprintf("%d bytes that start with a zero, like Avro with a schema id", len(text))
		return d.Stop(decode.BadSyntax, -1, 0, "JSON, or the format debezium-avro")
	}
	if byteAt(text, at) == '"' { // from the outbox router
		if end, fault := decode.SkipValue(text, at, 0); fault == "" && decode.Space(text, end) == len(text) {
			*doc = document{span: span{at: at, end: end}}
			return ""
		}
	}
	if byteAt(text, at) != '{' {
		return d.Stop(decode.BadSyntax, -1, at, "a JSON object")
	}

	var payload document
	if reason := d.outline(text, at, doc, &payload); reason != "" {
		return reason
	}
	if end := decode.Space(text, doc.end); end < len(text) {
		return d.Stop(decode.BadSyntax, -1, end, "nothing after the object")
	}

	// Kafka Connect's wrapper has exactly a payload and a schema, which is an object or null.
	// Anything else is the document itself, even if it has a field with one of those names.
	schema := doc.parts[wrappedSchema]
	if doc.fields != 2 || !doc.has[wrappedPayload] || (!doc.nested[wrappedSchema] && string(schema.of(text)) != "null") {
		return d.registry.find(text, of, &doc.schema)
	}
	if doc.nested[wrappedSchema] {
		var err error
		if payload.schema, err = d.schemas.parse(schema.of(text)); err != nil {
			d.Fault.Got = err.Error()
			return d.Stop(decode.BadSchema, -1, schema.at, "a schema as Kafka Connect's JsonConverter writes it")
		}
	}
	payload.span = doc.parts[wrappedPayload]
	*doc = payload
	return ""
}

// outline locates the parts of the object at an offset, and those of its payload unless payload is
// nil.
func (d *JSON) outline(text []byte, at int, doc, payload *document) decode.Reason {
	*doc = document{}
	c := enter(text, at)
	for c.next() {
		p := partsByName[string(c.name)]
		nested := c.first() == '{'
		switch {
		case p == wrappedSchema:
			if known := d.schemas.find(text[c.at:]); known != nil {
				c.end = c.at + len(known.text)
			}
		case p == wrappedPayload && nested && payload != nil:
			if reason := d.outline(text, c.at, payload, nil); reason != "" {
				return reason
			}
			c.end = payload.end
		}
		doc.add(p, nested)
		doc.parts[p] = span{at: c.at, end: c.at + len(c.value())}
	}
	if c.fault != "" {
		return d.Stop(c.fault, -1, c.at, "")
	}
	doc.span = span{at: at, end: c.end}
	return ""
}

// rowAt finds the row that an upsert or a delete reads.
func (d *JSON) rowAt(deletion bool) (at int, t *connectType, found bool) {
	if !d.event.isEnvelope() {
		return d.event.at, d.event.schema, true
	}
	p, name := after, "after"
	if deletion {
		p, name = before, "before"
	}
	return d.event.parts[p].at, d.event.schema.member([]byte(name)), d.event.nested[p]
}

func (d *JSON) readRow(value []byte, deletion bool) (found bool, reason decode.Reason) {
	at, t, found := d.rowAt(deletion)
	if !found {
		return false, ""
	}
	if deletion && !d.events.history {
		return true, d.object(value, at, t, &d.keyOnly.row, someOfRow)
	}
	if reason = d.object(value, at, t, &d.all.row, allOfRow); reason == "" && d.Rescuing() {
		reason = d.rescue(value, at, t)
	}
	if d.Options.Evolve && t != nil {
		d.listed = t.rowFields()
	} else if d.Options.Evolve && (d.unknown || reason != "" || d.Rescuing()) {
		d.listed = withoutAdded(d.plain.FieldsAt(value, at))
		names := aliases{upper: d.upper, object: enter(value, at)}
		for i := range d.listed {
			if alias := names.of([]byte(d.listed[i].Name)); alias != "" {
				d.listed[i].Aliases = []string{alias}
			}
		}
	}
	return true, reason
}

func (d *JSON) rowText(value []byte, deletion bool) []byte {
	if at, _, _ := d.rowAt(deletion); value[at] == '"' {
		return word(value[at:])
	}
	return nil
}

func (d *JSON) list(fields []decode.Field) { d.listed = fields }

func (d *JSON) readEnvelope(value []byte, deletion bool) decode.Reason {
	wanted := &d.all.envelope
	if deletion {
		wanted = &d.keyOnly.envelope
	}
	if len(wanted.All) == 0 || !d.event.isEnvelope() {
		return ""
	}
	return d.object(value, d.event.at, d.event.schema, wanted, ofEnvelope)
}

func (d *JSON) readKey(key []byte) decode.Reason {
	if byteAt(key, beginning(key)) != '{' {
		return d.plain.Key(key)
	}
	var doc document
	reason := d.open(key, decode.OfKey, &doc)
	switch {
	case reason == decode.Wait || reason == decode.UnknownSchema:
		return reason
	case reason != "":
	case key[doc.at] == '{':
		reason = d.object(key, doc.at, doc.schema, &d.keyOnly.row, someOfRow)
	case len(d.events.key) == 1:
		reason = d.Took(d.events.key[0], doc.at, d.cell(d.events.key[0], doc.of(key), doc.schema))
	}
	if reason != "" {
		return decode.BadKey
	}
	return ""
}

func (d *JSON) currentShape() *shape { return &d.event.shape }

func (d *JSON) eachOfBefore(value []byte, visit visitor) decode.Reason {
	at, t, found := d.rowAt(true)
	for c := enter(value, at); found && c.next(); {
		f := t.member(c.name)
		visit(c.name, c.value(), f != nil && f.preset == string(c.value()))
	}
	return ""
}

func (d *JSON) eachOfKey(key []byte, visit visitor) decode.Reason {
	eachOfTextKey(key, visit)
	return ""
}

// eachOfTextKey visits the fields of a key that is a JSON object, with or without its schema.
func eachOfTextKey(key []byte, visit visitor) {
	at := beginning(key)
	if _, fault := decode.SkipValue(key, at, 0); byteAt(key, at) != '{' || fault != "" {
		return
	}
	var s shape
	payload := 0
	for c := enter(key, at); c.next(); {
		p := partsByName[string(c.name)]
		s.add(p, false)
		if p == wrappedPayload {
			payload = c.at
		}
	}
	if s.fields == 2 && s.has[wrappedSchema] && s.has[wrappedPayload] {
		at = payload
	}
	for c := enter(key, at); key[at] == '{' && c.next(); {
		visit(c.name, c.value(), false)
	}
}
