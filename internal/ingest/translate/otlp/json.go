package otlp

// Rewriting OTLP/JSON in the wire format. Unlike Protobuf's standard JSON, it has ids in hexadecimal.

import (
	"cmp"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"math"
	"strconv"
	"strings"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"

	"nyala/ingest/decode"
)

// memberNumber is the field that has the text of an unknown member.
const memberNumber = protowire.MaxValidNumber

// rewriter reads JSON that decode.SkipValue has validated, in one pass.
type rewriter struct {
	*walk
	json          []byte // only its structure counts; see withValidStrings
	original      []byte
	at            int
	wire, scratch []byte
}

// wireOf returns a value in the wire format. That starts with a newline, which { follows by chance.
func (w *walk) wireOf(value []byte) []byte {
	at := decode.Space(value, 0)
	if at == len(value) || value[at] != '{' {
		return value
	}
	json := value
	if w.accepts.text {
		json = withValidStrings(value)
	}
	switch end, fault := decode.SkipValue(json, at, 0); {
	case fault == "" && decode.Space(value, end) == len(value):
		r := rewriter{walk: w, json: json, original: value, at: at, wire: make([]byte, 0, len(value)/2)}
		w.isJSON = true
		r.message(w.root)
		return r.wire
	case value[0] != '\n':
		w.fail(cmp.Or(fault, decode.BadSyntax), fmt.Sprintf("JSON that is not one valid object after %d bytes", end))
	}
	return value
}

// more advances to the next member or element, or past the end of their object or array.
func (r *rewriter) more() bool {
	if !r.ok() {
		return false
	}
	r.at = decode.Space(r.json, r.at)
	if r.json[r.at] != '}' && r.json[r.at] != ']' {
		r.at = decode.Space(r.json, r.at+1)
		if r.json[r.at] != '}' && r.json[r.at] != ']' {
			return true
		}
	}
	r.at++
	return false
}

// token consumes a value. It returns the content of a string.
func (r *rewriter) token() (text []byte) {
	from := r.at
	r.at, _ = decode.SkipValue(r.json, from, 0)
	text = r.original[from:r.at]
	if text[0] != '"' {
		return text
	}
	var ok bool
	if r.scratch, ok = decode.AppendUnescaped(r.scratch[:0], text[1:len(text)-1]); !ok {
		r.fail(decode.BadUTF8, "an invalid string")
	}
	return r.scratch
}

func (r *rewriter) message(m *message) {
	for r.more() {
		from := r.at
		f := m.byName[string(r.token())]
		if !r.ok() {
			return
		}
		r.at = decode.Space(r.json, decode.Space(r.json, r.at)+1)
		switch {
		case r.json[r.at] == 'n':
			r.token()
		case f == nil:
			r.token()
			r.wire = protowire.AppendBytes(protowire.AppendTag(r.wire, memberNumber, protowire.BytesType), r.original[from:r.at])
			if _, fault := decode.SkipValue(fmt.Appendf(nil, "{%s}", r.original[from:r.at]), 0, 0); fault != "" {
				r.fail(fault, "an invalid string")
			}
		case f.list != (r.json[r.at] == '['):
			r.fail(decode.BadSyntax, "the wrong type for "+f.name)
		case f.list:
			for r.more() {
				r.value(f)
			}
		default:
			r.value(f)
		}
	}
}

func (r *rewriter) value(f *field) {
	first, valid := r.json[r.at], false
	r.wire = protowire.AppendTag(r.wire, f.number, f.wire)
	switch {
	case f.message != nil && first == '{':
		at, from := len(r.wire), r.at
		r.wire = append(r.wire, 0, 0, 0, 0, 0) // a varint may have more bytes than it needs
		r.message(f.message)
		if r.skipsError(f) { // { is not a valid tag, so the walk finds this element unreadable too
			r.at, _ = decode.SkipValue(r.json, from, 0)
			r.wire = append(r.wire[:at+5], r.original[from:r.at]...)
		}
		n := len(r.wire) - at - 5
		copy(r.wire[at:], []byte{byte(n) | 0x80, byte(n>>7) | 0x80, byte(n>>14) | 0x80, byte(n>>21) | 0x80, byte(n >> 28)})
		return
	case f.wire != protowire.BytesType:
		r.wire, valid = f.appendParsed(r.wire, string(r.token()))
	case f.message == nil && first == '"':
		text, err := f.bytesOf(r.token())
		r.wire, valid = protowire.AppendBytes(r.wire, text), err == nil
	}
	if !valid && f.form == id {
		r.fail(decode.BadSyntax, f.name+" that is not hexadecimal")
	} else if !valid {
		r.fail(decode.BadSyntax, "an invalid value for "+f.name)
	}
}

var standardBase64 = strings.NewReplacer("-", "+", "_", "/", "=", "")

func (f *field) bytesOf(text []byte) ([]byte, error) {
	if f.form == id {
		return hex.AppendDecode(nil, text)
	} else if f.kind == protoreflect.BytesKind {
		return base64.RawStdEncoding.DecodeString(standardBase64.Replace(string(text)))
	}
	return text, nil
}

// appendParsed appends a number, a boolean or an enum in the wire format.
func (f *field) appendParsed(to []byte, text string) (_ []byte, valid bool) {
	var n uint64
	var err error
	switch f.kind {
	case protoreflect.BoolKind:
		return protowire.AppendVarint(to, protowire.EncodeBool(text == "true")), text == "true" || text == "false"
	case protoreflect.DoubleKind:
		var v float64
		v, err = strconv.ParseFloat(text, 64)
		n = math.Float64bits(v)
	case protoreflect.Uint32Kind, protoreflect.Fixed32Kind:
		n, err = strconv.ParseUint(text, 10, 32)
	case protoreflect.Uint64Kind, protoreflect.Fixed64Kind:
		n, err = strconv.ParseUint(text, 10, 64)
	default:
		var v int64
		if v, err = strconv.ParseInt(text, 10, 64); err != nil && f.enum != nil && f.enum.ByName(protoreflect.Name(text)) != nil {
			v, err = int64(f.enum.ByName(protoreflect.Name(text)).Number()), nil
		}
		n = uint64(v)
		if f.kind == protoreflect.Sint32Kind {
			n = protowire.EncodeZigZag(v)
		}
	}
	switch f.wire {
	case protowire.Fixed64Type:
		return protowire.AppendFixed64(to, n), err == nil
	case protowire.Fixed32Type:
		return protowire.AppendFixed32(to, uint32(n)), err == nil
	}
	return protowire.AppendVarint(to, n), err == nil
}
