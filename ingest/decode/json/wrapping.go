package json

// Wrappers and envelopes around a record's JSON, and values that are not JSON.

import (
	"bytes"

	"nyala/ingest/decode"
	"nyala/store/batch"
)

// byteOrderMark is prepended to text by some editors and by .NET.
const byteOrderMark = "\xef\xbb\xbf"

// headerBytes is the length of the header that schema registry serializers write: a zero and the
// schema's id.
const headerBytes = 5

// afterHeader returns the position after a schema registry header, or 0 if there is none. It
// requires a brace there, because a binary number may look like other JSON.
func afterHeader(s []byte) int {
	if len(s) > headerBytes && s[0] == 0 && s[headerBytes] == '{' {
		return headerBytes
	}
	return 0
}

// unwrap decodes a value that does not start with a brace: one after a header or a byte-order mark,
// or JSON encoded in a JSON string. It removes each wrapper only once, so that the cost stays
// linear.
func (d *Decoder) unwrap(s []byte) (batch.Op, decode.Reason) {
	i := afterHeader(s)
	if decode.HasGlueHeader(s) {
		i = decode.GlueBytes
	}
	if bytes.HasPrefix(s[i:], []byte(byteOrderMark)) {
		i += len(byteOrderMark)
	}
	i = decode.Space(s, i)
	if i < len(s) && s[i] == '"' {
		if text, next, fault := decode.StringAt(s, i, new([]byte)); fault == "" && onlyEnd(s[next:]) {
			if j := decode.Space(text, 0); j < len(text) && text[j] == '{' {
				op, reason := d.document(text, j)
				return op, d.faultInString(text, i, reason)
			}
		}
	}
	if i < len(s) && s[i] == '{' {
		return d.document(s, i)
	}
	return 0, d.Stop(decode.BadSyntax, -1, i, "a JSON object")
}

// faultInString translates an error in text, the content of the string at i, to an error in the
// record.
func (d *Decoder) faultInString(text []byte, i int, reason decode.Reason) decode.Reason {
	if reason == "" {
		return ""
	}
	if d.Fault.Got == "" {
		d.Fault.Got = decode.DescribeJSON(text, d.Fault.At)
	}
	d.Fault.Got += " in the JSON of a string"
	d.Fault.At = i
	return reason
}

// onlyEnd reports whether s may follow a value: it has only whitespace and the zero bytes that
// terminate C strings.
func onlyEnd(s []byte) bool {
	return len(bytes.Trim(s, " \t\r\n\x00")) == 0
}

// objectInString decodes the value at i where a path needs an object: an object encoded in a
// string, or an empty array, which is how PHP writes an empty object. next is 0 for anything else.
func (d *Decoder) objectInString(s []byte, i int, f *field, depth int) (next int, reason decode.Reason) {
	if i < len(s) && s[i] == '[' {
		i = decode.Space(s, i+1)
		if i < len(s) && s[i] == ']' {
			return i + 1, ""
		}
		return 0, ""
	}
	if i >= len(s) || s[i] != '"' {
		return 0, ""
	}
	text, next, fault := decode.StringAt(s, i, new([]byte)) // not d.scratch: strings within text are decoded into that
	j := decode.Space(text, 0)
	if fault != "" || j >= len(text) || text[j] != '{' || depth >= decode.DepthMax {
		return 0, ""
	}
	end, reason := d.object(text, j, f.child, depth+1)
	if reason == "" && decode.Space(text, end) != len(text) {
		reason = d.Stop(decode.BadSyntax, firstColumn(f), end, "nothing after the object")
	}
	return next, d.faultInString(text, i, reason)
}

// otherFormat describes a value that is not JSON at all, and the remedy. got is empty if the format
// is not recognized.
func otherFormat(s []byte) (got, want string) {
	switch {
	case bytes.HasPrefix(s, []byte("\xff\xfe")), bytes.HasPrefix(s, []byte("\xfe\xff")), everyOtherZero(s):
		return "text in UTF-16", "JSON in UTF-8"
	case bytes.HasPrefix(s, []byte("\x1f\x8b")):
		return "data compressed by gzip", "plain JSON: use the producer's compression.type instead"
	case bytes.HasPrefix(s, []byte("\x28\xb5\x2f\xfd")):
		return "data compressed by zstd", "plain JSON: use the producer's compression.type instead"
	case len(s) > headerBytes && s[0] == 0 && afterHeader(s) == 0:
		return "a schema registry's header with no JSON after it, as in Avro or Protobuf",
			"JSON: set the connector's format to avro or protobuf"
	}
	return "", ""
}

// everyOtherZero reports whether s starts with two ASCII characters in UTF-16.
func everyOtherZero(s []byte) bool {
	if len(s) < 4 {
		return false
	}
	if s[0] == 0 {
		return s[1] != 0 && s[2] == 0 && s[3] != 0
	}
	return s[1] == 0 && s[2] != 0 && s[3] == 0
}

// envelope describes the object at i if it is an envelope, which would otherwise become a row of
// nulls. An object that has a field of tree is not an envelope.
func envelope(s []byte, i int, tree *fieldTree, o *decode.Options) (got, want string) {
	var schema, payload, before, after, op bool
	for name := range decode.FieldsOf(s, i) {
		if _, ok := tree.index[string(name)]; ok {
			return "", ""
		}
		switch string(name) {
		case "schema":
			schema = true
		case "payload":
			payload = true
		case "before":
			before = true
		case "after":
			after = true
		case "op":
			op = true
		}
	}

	switch {
	case schema && payload:
		return "an envelope of schema and payload, as Kafka Connect writes it",
			"the payload alone: set format: debezium-json for Debezium's records, or value.converter.schemas.enable to false, or name " +
				"paths such as payload.id in the connector's fields"
	case before && after && op:
		return "an envelope of before, after and op, as Debezium writes it",
			"the row alone: set format: debezium-json, or name paths such as after.id in the connector's fields"
	case o.Envelope == nil:
		if like := decode.EnvelopeLike(s, i); like != "" {
			return "a change event of " + like, "the row alone: set the connector's envelope: " + like
		}
	}
	return "", ""
}
