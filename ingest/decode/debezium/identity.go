package debezium

// What an event says of its source table, for decode.SourceCheck.

import (
	"bytes"
	"cmp"
	"slices"

	"nyala/ingest/decode"
	"nyala/ingest/decode/avro"
	"nyala/internal/mirror"
	"nyala/internal/recordformat"
)

// RowField returns the field of the source's rows that a column reads, or "".
func RowField(o *decode.Options, column int) string {
	inRow, inEnvelope := paths(o, column)
	if inRow == nil || inEnvelope != nil || isAdded(inRow[0]) {
		return ""
	}
	return inRow[0]
}

// tableName has the values of TableFields. The first is ignored, because it changes when Debezium's
// connector is recreated.
type tableName [6][]byte

// set stores a field of an event's source, and reports whether it is the name of the table itself.
func (n *tableName) set(field string, text []byte) bool {
	if i := slices.Index(TableFields, field); i > 0 {
		n[i] = text
	}
	return field == "table" || field == "collection"
}

func (n *tableName) database() string { return string(n[1]) }

// appendTo appends nothing unless the table itself is named.
func (n *tableName) appendTo(dst []byte) []byte {
	if len(n[4])+len(n[5]) == 0 {
		return dst
	}
	for _, part := range n {
		if len(part) > 0 {
			dst = append(append(dst, part...), '.')
		}
	}
	return dst[:len(dst)-1]
}

// admit returns "" if the current record is to be decoded. value is nil for a tombstone.
func (e *events) admit(value, op []byte) decode.Reason {
	o := &e.row.Options
	about := &e.about
	r := e.row.Record
	if !o.ChecksSource() || o.OriginOnly || e.row.Event.Former {
		return ""
	}
	about.Reset()
	about.Rows = string(op) != "t" && string(op) != "m"
	about.Tombstone = value == nil
	if value != nil && e.encoding.currentShape().isEnvelope() {
		name := e.encoding.tableName(value)
		inHeaders := e.encoding.currentShape().isEventData()
		for i := 0; inHeaders && i < len(TableFields); i++ {
			name.set(TableFields[i], r.Header(attributePrefix+TableFields[i]))
		}
		about.Table = name.appendTo(about.Table)
		about.Keyless = about.Rows && r.Key == nil
		e.encoding.describeColumns(value, about)
	}

	// In JSON, key_format says only how add reads a key, which still names the source's columns.
	hasNames := !o.KeyFormat.Bare() || recordformat.Of(o.Format).InlineSchemas
	if about.Rows && r.Key != nil && hasNames && !e.history {
		if reason := e.encoding.describeKey(r.Key, about); reason != "" {
			return reason
		}
	}
	if !o.Check.Admits(about, r) {
		return decode.NoRow
	}
	return ""
}

// notice passes the statement of a schema change on to the check.
func (e *events) notice(value []byte) decode.Reason {
	if o := &e.row.Options; o.ChecksSource() && e.encoding.currentShape().has[statement] {
		name := e.encoding.tableName(value)
		e.about.Reset()
		e.about.Changes = mirror.ChangesOfDDL(string(e.encoding.word(value, statement)), name.database())
		o.Check.Admits(&e.about, e.row.Record)
	}
	return decode.NoRow
}

func (d *JSON) word(value []byte, p part) []byte { return word(d.event.parts[p].of(value)) }

func (d *JSON) tableName(value []byte) (name tableName) {
	for i := 1; d.event.nested[source] && i < len(TableFields); i++ {
		name[i] = textMember(d.event.parts[source].of(value), TableFields[i])
	}
	return name
}

// textMember returns a string of a valid, flat object, or nil. It searches for the name, because a
// second pass over all members would double the time for a short event.
func textMember(object []byte, name string) []byte {
	for end := 0; ; {
		i := bytes.Index(object[end:], []byte(name))
		if i < 0 {
			return nil
		}
		start := end + i
		end = start + len(name)
		colon := decode.Space(object, end+1)
		if object[start-1] == '"' && byteAt(object, end) == '"' && byteAt(object, colon) == ':' {
			var buf []byte
			text, _, _ := decode.StringAt(object, decode.Space(object, colon+1), &buf) // null has no text
			return text
		}
	}
}

func (d *JSON) describeColumns(value []byte, to *mirror.Event) {
	if d.event.nested[after] {
		to.Row = d.event.parts[after].of(value)
	}
}

func (d *JSON) describeKey(key []byte, to *mirror.Event) decode.Reason {
	d.events.describeTextKey(key, to)
	return ""
}

// describeTextKey is the fast form of eachOfTextKey for the names alone.
func (e *events) describeTextKey(key []byte, to *mirror.Event) {
	at := beginning(key)
	if len(e.keyWrapper) > 0 && bytes.HasPrefix(key, e.keyWrapper) {
		at = decode.Space(key, len(e.keyWrapper))
	} else if payload, last := payloadOf(key, at); payload > 0 {
		at = payload
		if last && at < scratchMax {
			e.keyWrapper = bytes.Clone(key[:at])
		}
	}
	if byteAt(key, at) != '{' {
		return
	}
	for c := enter(key, at); c.next(); {
		if string(c.name) != RoutedField {
			to.AddKey(c.name)
		}
	}
}

// payloadOf returns where the payload of a key with a schema starts, or 0. last means that it follows
// the schema.
func payloadOf(key []byte, at int) (payload int, last bool) {
	if byteAt(key, at) != '{' {
		return 0, false
	}
	hasSchema := false
	for c := enter(key, at); c.next(); {
		switch string(c.name) {
		case "schema":
			hasSchema = true
		case "payload":
			payload = c.at
			last = hasSchema
		default:
			return 0, false
		}
		if hasSchema && payload > 0 {
			return payload, last
		}
	}
	return 0, false
}

// tableName relies on outline, which has validated the value.
func (d *Avro) tableName(value []byte) (name tableName) {
	record := d.parts[source]
	for i, at := 0, record.at; record.t != nil && i < len(record.t.Fields); i++ {
		f := &record.t.Fields[i]
		t, from, _ := d.plain.Branch(f.Type, value, at)
		if t.Kind != avro.String {
			at, _ = d.plain.Skip(t, value, from)
			continue
		}
		var text []byte
		text, at = avro.ReadBytes(value, from)
		if name.set(f.Name, text) && name[1] != nil {
			break
		}
	}
	return name
}

func (d *Avro) describeColumns(_ []byte, to *mirror.Event) { to.Columns = d.plan.names }

func (d *Avro) describeKey(key []byte, to *mirror.Event) decode.Reason {
	if !d.keys.Framed(key) {
		d.events.describeTextKey(key, to)
		return ""
	}
	t, _, reason := d.keys.For(key)
	if reason == decode.Wait {
		return reason
	} else if reason != "" { // only a delete needs a readable key
		d.ClearFault()
		return ""
	}
	for _, f := range cmp.Or(branchOf(t, avro.Record), t).Fields {
		if f.Name != RoutedField {
			to.AddKey([]byte(f.Name))
		}
	}
	return ""
}
