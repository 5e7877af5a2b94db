// Package cloudevents opens records that are CloudEvents, so that any format can read their data.
//
// An event in binary mode has its attributes in headers such as ce_id, and its data as the value.
// One in structured mode is a JSON object with both. This package turns the second into the first.
// So columns take attributes as they take any header, and a topic may have both modes.
package cloudevents

import (
	"bytes"
	"encoding/base64"
	"fmt"
	"strings"

	"nyala/ingest/decode"
)

// Opener opens events. It belongs to one goroutine.
type Opener struct {
	json    bool            // the data are read as JSON
	binary  bool            // the data are read by a format that is no text
	wanted  map[string]int  // position in headers, by the name of an attribute
	headers []decode.Header // attributes that columns take, of the event at hand
	record  decode.Record   // the event at hand in binary mode
	scratch []byte          // its texts without their escapes
}

const contentType = "content-type"

// scratchMax bounds the memory that an opener keeps between records.
const scratchMax = 64 << 10

// New makes an opener for a format's options.
func New(o *decode.Options) *Opener {
	p := &Opener{
		json:   o.Format == "" || strings.Contains(o.Format, "json"),
		binary: o.Format == "protobuf" || strings.Contains(o.Format, "avro"),
		wanted: map[string]int{},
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

// Open returns an event in binary mode. It is valid until Release. The error is a *decode.BadRecord.
// A record without a value is returned as it is, unless it is an event and deletes nothing.
func (p *Opener) Open(r *decode.Record, deletes bool) (*decode.Record, error) {
	kind := r.Header(contentType)
	binary := r.Header("ce_specversion") != nil && !begins(kind, "application/cloudevents")
	switch {
	case binary && len(r.Value) > 0, r.Value == nil && (deletes || !binary):
		return r, nil
	case begins(kind, "application/cloudevents-batch"):
		return nil, refuse(decode.Envelope, 0, "a batch of CloudEvents", "one event in a record")
	case begins(kind, "application/cloudevents+") && !begins(kind, "application/cloudevents+json"):
		return nil, refuse(decode.Envelope, 0, "a structured CloudEvent that is not JSON", "application/cloudevents+json, or binary mode")
	}
	headers := append(p.record.Headers[:0], r.Headers...)
	p.record, p.scratch = *r, p.scratch[:0]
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
	p.record.Headers = append(headers, p.headers...) // of headers with one name the last counts
	return &p.record, nil
}

// noData is the value of an event without data: it has no field, and is no tombstone.
var noData = []byte("{}")

// Release lets go of the event at hand, which would else keep its whole fetch.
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
	at := decode.Space(s, len(s)-len(bytes.TrimPrefix(s, []byte("\xef\xbb\xbf"))))
	end, reason := decode.SkipValue(s, at, 0)
	if reason == "" && (s[at] != '{' || decode.Space(s, end) != len(s)) {
		reason = decode.BadSyntax
	}
	if reason != "" {
		return refuse(reason, at, fmt.Sprintf("a value of %d bytes that is no valid JSON object", len(s)), want)
	}
	event := false
	for m := decode.MembersOf(s[at:end]); m.Next(); {
		if m.Value[0] == 'n' {
			continue
		}
		name := p.text(m.Name)
		if i, ok := p.wanted[string(name)]; ok {
			p.headers[i].Value = p.text(m.Value)
		}
		event = event || string(name) == "specversion"
		if err := p.data(name, m.Value); err != nil {
			return err
		}
	}
	if !event {
		return refuse(decode.Envelope, at, "an object without specversion", want)
	}
	return nil
}

// data makes a member the record's value, if it has the event's data.
func (p *Opener) data(name, value []byte) error {
	switch {
	case string(name) == "data_base64", string(name) == "data" && p.binary:
		text := p.text(value)
		from := len(p.scratch)
		grown, err := base64.RawStdEncoding.AppendDecode(p.scratch, bytes.TrimRight(text, "="))
		if err != nil || value[0] != '"' {
			return refuse(decode.BadSyntax, 0, fmt.Sprintf("%s of %d bytes", name, len(value)), "text in base64")
		}
		if p.scratch = grown; len(grown) > from {
			p.record.Value = grown[from:]
		}
	case string(name) == "data" && p.json:
		p.record.Value = value
	case string(name) == "data":
		p.record.Value = p.text(value)
	}
	return nil
}

// text is the content of a valid string of JSON, and any other value as it is written.
func (p *Opener) text(value []byte) []byte {
	if value[0] != '"' {
		return value
	}
	if value = value[1 : len(value)-1]; bytes.IndexByte(value, '\\') < 0 {
		return value
	}
	from := len(p.scratch)
	p.scratch, _ = decode.AppendUnescaped(p.scratch, value) // SkipValue has checked it
	return p.scratch[from:]
}

func begins(text []byte, prefix string) bool {
	return len(text) >= len(prefix) && bytes.EqualFold(text[:len(prefix)], []byte(prefix))
}

func refuse(reason decode.Reason, at int, got, want string) error {
	return &decode.BadRecord{Reason: reason, At: at, Got: got, Want: want}
}
