// Package cloudevents unwraps records that are CloudEvents, so that any format can read their data.
//
// An event in binary mode has its attributes in headers such as ce_id, and its data as the value.
// An event in structured mode is a JSON object with both. This package converts structured mode to
// binary mode, so columns read attributes like any header, and a topic may mix both modes.
package cloudevents

import (
	"bytes"
	"encoding/base64"
	"fmt"
	"strings"

	"nyala/ingest/decode"
	"nyala/internal/recordformat"
)

// Opener unwraps events. It is not safe for concurrent use.
type Opener struct {
	json     bool            // the data are read as JSON
	binary   bool            // the data are read by a binary format
	debezium bool            // the format reads the attributes with DebeziumPrefix
	wanted   map[string]int  // index in headers, by attribute name
	headers  []decode.Header // the current event's attributes that columns read
	record   decode.Record   // the current event in binary mode
	scratch  []byte          // its unescaped strings
}

const contentType = "content-type"

// DebeziumPrefix starts the names of the attributes that hold the envelope of a change event.
const DebeziumPrefix = "iodebezium"

// scratchMax bounds the memory that an opener keeps between records.
const scratchMax = 64 << 10

// New creates an Opener for a format's options.
func New(o *decode.Options) *Opener {
	format := recordformat.Of(o.Format)
	p := &Opener{
		json:     format.Encoding == recordformat.JSON,
		binary:   format.NeedsSchema(),
		wanted:   map[string]int{},
		debezium: format.Debezium,
	}
	for _, source := range o.Add {
		name, ok := strings.CutPrefix(source, "headers.ce_")
		if source == "headers."+contentType {
			name, ok = "datacontenttype", true
		}
		if _, twice := p.wanted[name]; ok && !twice {
			p.wanted[name] = len(p.headers)
			p.headers = append(p.headers, decode.Header{Key: strings.TrimPrefix(source, "headers.")})
		}
	}
	return p
}

// Open returns the event in binary mode, valid until Release. The error is a *decode.BadRecord. A
// record without a value is returned unchanged, unless it is an event and deletes is false.
func (p *Opener) Open(r *decode.Record, deletes bool) (*decode.Record, error) {
	kind := r.Header(contentType)
	binary := r.Header("ce_specversion") != nil && !begins(kind, "application/cloudevents")
	switch {
	case binary && len(r.Value) > 0, r.Value == nil && (deletes || !binary):
		return r, nil
	case begins(kind, "application/cloudevents-batch"):
		return nil, reject(decode.Envelope, 0, "a batch of CloudEvents", "one event per record")
	case begins(kind, "application/cloudevents+") && !begins(kind, "application/cloudevents+json"):
		return nil, reject(decode.Envelope, 0, "a structured CloudEvent that is not JSON", "application/cloudevents+json, or binary mode")
	}
	headers := append(p.record.Headers[:0], r.Headers...)
	p.record = *r
	p.scratch = p.scratch[:0]
	p.record.Value, p.record.Headers = noData[:0], headers
	if p.json {
		p.record.Value = noData
	}
	if binary {
		return &p.record, nil
	}
	if err := p.read(r.Value); err != nil {
		return nil, err
	}
	p.record.Headers = append(p.record.Headers, p.headers...) // the last header with a name wins
	return &p.record, nil
}

// noData is the value of an event without data: it has no fields, and is not a tombstone.
var noData = []byte("{}")

// Release drops the current event, which would otherwise pin its entire fetch.
func (p *Opener) Release() {
	clear(p.record.Headers)
	p.record = decode.Record{Headers: p.record.Headers[:0]}
	for i := range p.headers {
		p.headers[i].Value = nil
	}
	if cap(p.scratch) > scratchMax {
		p.scratch = nil
	}
}

// read reads an event in structured mode.
func (p *Opener) read(s []byte) error {
	const want = "a CloudEvent: the header ce_specversion, or a JSON object with specversion"

	// The entire value is validated first, so that the loop below can trust its syntax.
	at := decode.Space(s, len(s)-len(bytes.TrimPrefix(s, []byte("\xef\xbb\xbf"))))
	end, reason := decode.SkipValue(s, at, 0)
	if reason == "" && (s[at] != '{' || decode.Space(s, end) != len(s)) {
		reason = decode.BadSyntax
	}
	if reason != "" {
		return reject(reason, at, fmt.Sprintf("a value of %d bytes that is not a valid JSON object", len(s)), want)
	}

	// Attributes become headers, so that later steps see the event as if it were in binary mode.
	hasSpecVersion := false
	for member := decode.MembersOf(s[at:end]); member.Next(); {
		if member.Value[0] == 'n' {
			continue
		}
		name := p.text(member.Name)
		if i, ok := p.wanted[string(name)]; ok {
			p.headers[i].Value = p.text(member.Value)
		} else if p.debezium && bytes.HasPrefix(name, []byte(DebeziumPrefix)) {
			p.record.Headers = append(p.record.Headers, decode.Header{Key: "ce_" + string(name), Value: p.text(member.Value)})
		}
		hasSpecVersion = hasSpecVersion || string(name) == "specversion"
		if err := p.data(name, member.Value); err != nil {
			return err
		}
	}
	if !hasSpecVersion {
		return reject(decode.Envelope, at, "an object without specversion", want)
	}
	return nil
}

// data sets the record's value from a member, if that holds the event's data.
func (p *Opener) data(name, value []byte) error {
	switch {
	case string(name) == "data_base64", string(name) == "data" && p.binary:
		text := p.text(value)
		from := len(p.scratch)
		grown, err := base64.RawStdEncoding.AppendDecode(p.scratch, bytes.TrimRight(text, "="))
		if err != nil || value[0] != '"' {
			return reject(decode.BadSyntax, 0, fmt.Sprintf("%s of %d bytes", name, len(value)), "text in base64")
		}
		p.scratch = grown
		if len(grown) > from {
			p.record.Value = grown[from:]
		}
	case string(name) == "data" && p.json:
		p.record.Value = value
	case string(name) == "data":
		p.record.Value = p.text(value)
	}
	return nil
}

// text returns the content of a valid JSON string, or any other value as written.
func (p *Opener) text(value []byte) []byte {
	if value[0] != '"' {
		return value
	}
	value = value[1 : len(value)-1]
	if bytes.IndexByte(value, '\\') < 0 {
		return value
	}
	from := len(p.scratch)
	p.scratch, _ = decode.AppendUnescaped(p.scratch, value) // SkipValue has validated it
	return p.scratch[from:]
}

func begins(text []byte, prefix string) bool {
	return len(text) >= len(prefix) && bytes.EqualFold(text[:len(prefix)], []byte(prefix))
}

func reject(reason decode.Reason, at int, got, want string) error {
	return &decode.BadRecord{Reason: reason, At: at, Got: got, Want: want}
}
