package otlp

// Invalid parts of a record. With rescue, they do not cost the other rows of their batch.
//
// They are written so that no column takes them, and package decode rescues and counts them as usual.

import (
	"bytes"
	"fmt"
	"strconv"
	"unicode/utf8"

	"nyala/ingest/decode"
	"nyala/internal/rule"
)

// invalidField is the field of the row that stands for an unreadable element.
const invalidField = "invalid_element"

// tolerance is what a walk accepts.
type tolerance struct {
	text     bool // that is not UTF-8
	elements bool // that cannot be read
}

func toleranceOf(o *decode.Options) tolerance {
	readsNothing := o.RescueTree().All == nil && rule.Applies(rule.OTLPListsInvalidText, o.Rules) // as when inference lists the fields
	// No condition can test an unreadable element, and no field can be removed from it.
	transforms := o.Probe || o.Tested != nil || len(o.HiddenFields()) > 0
	return tolerance{text: o.Lossless() || readsNothing, elements: o.Lossless() && !transforms}
}

// text writes a string. Other bytes become an object with their readable and their exact form.
func (w *walk) text(f *field, text []byte) {
	switch {
	case utf8.Valid(text):
		w.row = decode.AppendQuoted(w.row, text)
	case !w.accepts.text:
		w.fail(decode.BadUTF8, "other bytes in "+f.name)
	case f.form == attributes: // a key must be text, so it has escapes such as \xe9
		quoted := strconv.AppendQuote(nil, string(text))
		w.row = decode.AppendQuoted(w.row, quoted[1:len(quoted)-1])
	default:
		w.row = decode.AppendQuoted(append(w.row, `{"text":`...), bytes.ToValidUTF8(text, []byte("\ufffd")))
		w.row = append(decode.AppendBase64(append(w.row, `,"base64":`...), text), '}')
	}
}

// skipsError reports whether the error in a field's message concerns only that element. It then
// clears the error.
func (w *walk) skipsError(f *field) bool {
	isElement := f.form == rows && (!f.message.encloses || f.message.name == "Metric")
	if w.err == nil || w.err.Reason == decode.TooLarge || !w.accepts.elements || !isElement {
		return false
	}
	w.err = nil
	return true
}

// element is level for an element of a list. One that cannot be read becomes a row with the enclosing
// fields and invalidField.
func (w *walk) element(f *field, data []byte) {
	w.level(f.message, data)
	cause, row := w.err, len(w.row)
	if !w.skipsError(f) {
		return
	}
	w.key(invalidField)
	if end, fault := decode.SkipValue(data, 0, 2); w.isJSON && fault == "" && end == len(data) {
		w.row = fmt.Appendf(w.row, `{"%s":%s},`, f.message.name, data)
	} else {
		w.row = fmt.Appendf(w.row, `{"%s":%s,"error":%q},`, f.message.name, decode.AppendBase64(nil, data), cause.Got)
	}
	w.addRow()
	w.row = w.row[:row]
}

// withValidStrings returns JSON with the same structure at the same positions, whose strings have
// neither invalid UTF-8 nor surrogates.
func withValidStrings(json []byte) []byte {
	json = bytes.Clone(json)
	for i, c := range json {
		if c >= utf8.RuneSelf {
			json[i] = '?'
		} else if c|0x20 == 'd' && bytes.HasSuffix(json[:i], []byte(`\u`)) {
			json[i] = '0'
		}
	}
	return json
}
