package nyala

// Encodes values that are JSON already: those of MarshalJSON, and a writer's after a schema change.

import (
	"bytes"
	"cmp"
	"encoding/json"
	"reflect"
	"strconv"
	"unicode/utf8"
)

// transcoder copies JSON while it checks it against a column.
type transcoder struct {
	encoder
	// The JSON is from a method, which has probably called encoding/json. That escapes U+FFFD only in
	// place of invalid UTF-8.
	marshaled bool
}

func (e *encoder) marshalJSON(m json.Marshaler, c *column) error {
	var compact bytes.Buffer
	text, err := m.MarshalJSON()
	if err == nil {
		err = json.Compact(&compact, text)
	}
	if err != nil {
		return &valueError{cause: &json.MarshalerError{Type: reflect.TypeOf(m), Err: err}}
	}
	t := transcoder{encoder: *e, marshaled: true}
	switch m.(type) {
	case json.RawMessage, *json.RawMessage:
		t.marshaled = false
	}
	err = t.raw(compact.Bytes(), anyJSON, c)
	e.out = t.out
	return err
}

// raw appends valid JSON that was encoded for the column from.
func (t *transcoder) raw(value []byte, from, c *column) error {
	switch first := value[0]; {
	case first == 'n':
		return t.null()
	case from.kind == binaryKind:
		b, _ := strictBase64.AppendDecode(nil, unquote(value)) // it was checked for from
		return t.bytes(b, c)
	case from != anyJSON && from.kind != c.kind && (c.kind == binaryKind || isNumber(value) && from.isTime()):
		return mismatch("a value of type "+from.Type, c.want()) // it would change its meaning
	case c.kind == jsonKind:
	case first == '{' && c.takesObject():
		return t.object(value, from, c)
	case first == '[' && c.takesArray():
		return t.array(value, from, c)
	case first == '{', first == '[':
		return mismatch(value, c.want())
	}
	start := len(t.out)
	if err := t.copy(value, c); err != nil {
		return err
	}
	return t.check(start, c)
}

func (c *column) isTime() bool { return c.kind == dateKind || c.kind == timestampKind }

func (t *transcoder) copy(value []byte, c *column) error {
	loneSurrogate, replacement := checkEscapes(value)
	if !utf8.Valid(value) {
		return mismatch(strconv.Quote(string(value)), wantUnicode)
	} else if loneSurrogate || replacement && t.marshaled && c.kind != jsonKind {
		return mismatch(value, wantUnicode)
	}
	t.out = append(t.out, value...)
	return nil
}

func (t *transcoder) object(object []byte, from, c *column) error {
	t.out = append(t.out, '{')
	seen := map[string]bool{}
	for quoted, value := range members(object) {
		name := string(unquote(quoted))
		inner := c.member(name)
		if inner == nil {
			return c.unknown(name)
		} else if seen[name] {
			return repeatedKey(name)
		} else if err := t.copy(quoted, c); err != nil {
			return err
		}
		seen[name] = true
		t.out = append(t.out, ':')
		if err := t.raw(value, cmp.Or(from.member(name), anyJSON), inner); err != nil {
			return c.inMember(name, err)
		}
		t.out = append(t.out, ',')
	}
	t.end('}')
	return nil
}

func (t *transcoder) array(array []byte, from, c *column) error {
	t.out = append(t.out, '[')
	for i, value := range elements(array) {
		if err := t.raw(value, from.element(i), c.element(i)); err != nil {
			return c.inElement(i, err)
		}
		t.out = append(t.out, ',')
	}
	t.end(']')
	return nil
}
