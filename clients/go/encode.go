package nyala

// Encodes Go values by the types of their columns.

import (
	"encoding"
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"
)

// depthMax ends a cycle. It counts pointers and interfaces too, so it exceeds the node's 512 levels.
const depthMax = 2048

// encoder walks a value beside its column, and appends JSON. Wherever the output of encoding/json
// would be stored correctly, it writes the same bytes, because a node compares a source's retry by
// its checksum. Checking that output would be simpler, but it cannot have NaN, and does not
// distinguish bytes from text.
type encoder struct {
	out   []byte
	key   bool // the value is a key, for which the node accepts only the forms that it prints
	depth int
}

// encodeJSON encodes a value that has no column.
func encodeJSON(value any) ([]byte, error) {
	var e encoder
	err := e.value(reflect.ValueOf(value), anyJSON, false)
	return e.out, err
}

// row appends a row or a key.
func (e *encoder) row(row any, c *column) error {
	start := len(e.out)
	err := e.value(reflect.ValueOf(row), c, false)
	if err == nil && e.out[start] != '{' {
		return mismatch(e.out[start:], "a struct or a map")
	}
	return err
}

// value appends any value. quoted is the option "string" of its tag.
func (e *encoder) value(v reflect.Value, c *column, quoted bool) error {
	if isNil(v) {
		return e.null()
	} else if e.depth == depthMax {
		return mismatch("a value that contains itself, or is nested too deeply", c.Type)
	}
	e.depth++
	defer func() { e.depth-- }()
	t := inspect(v.Type())
	switch {
	case !v.CanInterface():
	case t.pointerMarshals && v.CanAddr():
		return e.marshaler(v.Addr().Interface(), c)
	case t.marshals:
		return e.marshaler(v.Interface(), c)
	case t.pointerMarshals && v.Kind() == reflect.Struct && len(t.fields) == 0: // encoding/json writes {} for a big.Int
		return e.marshaler(addressable(v).Addr().Interface(), c)
	}
	switch v.Kind() {
	case reflect.Pointer, reflect.Interface:
		return e.value(v.Elem(), c, quoted)
	case reflect.Struct:
		return e.structure(v, t, c)
	case reflect.Map:
		return e.entries(v, c)
	case reflect.Slice, reflect.Array:
		return e.list(v, c)
	}
	return e.scalar(v, c, quoted)
}

func (e *encoder) null() error {
	e.out = append(e.out, "null"...)
	return nil
}

func (e *encoder) marshaler(value any, c *column) error {
	switch m := value.(type) {
	case time.Time:
		return e.time(m, c)
	case *time.Time:
		return e.time(*m, c)
	case json.Marshaler:
		return e.marshalJSON(m, c)
	}
	text, err := value.(encoding.TextMarshaler).MarshalText()
	if err != nil {
		return &valueError{cause: &json.MarshalerError{Type: reflect.TypeOf(value), Err: err}}
	}
	return e.text(string(text), c)
}

func (e *encoder) structure(v reflect.Value, t *goType, c *column) error {
	if !c.takesObject() {
		return mismatch("a "+v.Type().String(), c.want())
	}
	e.out = append(e.out, '{')
	for _, f := range t.fields {
		value, err := v.FieldByIndexErr(f.index)
		if err != nil || f.omits(value) { // the error is a nil pointer to an embedded struct
			continue
		}
		if err := e.member(f.name, value, c, f.quoted); err != nil {
			return err
		}
	}
	e.end('}')
	return nil
}

func (e *encoder) entries(v reflect.Value, c *column) error {
	if v.IsNil() {
		return e.null()
	} else if !c.takesObject() {
		return mismatch("a map", c.want())
	}
	type entry struct {
		name  string
		value reflect.Value
	}
	all := make([]entry, 0, v.Len())
	for i := v.MapRange(); i.Next(); {
		name, err := keyText(i.Key())
		if err != nil {
			return err
		} else if !utf8.ValidString(name) {
			return mismatch("the key "+strconv.Quote(name), wantUnicode)
		}
		all = append(all, entry{name, i.Value()})
	}
	slices.SortFunc(all, func(a, b entry) int { return strings.Compare(a.name, b.name) })
	e.out = append(e.out, '{')
	for i, entry := range all {
		if i > 0 && entry.name == all[i-1].name {
			return repeatedKey(entry.name)
		}
		if err := e.member(entry.name, entry.value, c, false); err != nil {
			return err
		}
	}
	e.end('}')
	return nil
}

func keyText(key reflect.Value) (string, error) {
	if isNil(key) {
		return "", mismatch("the key nil", "text or an integer")
	} else if key.Kind() == reflect.String {
		return key.String(), nil
	} else if m, ok := key.Interface().(encoding.TextMarshaler); ok {
		text, err := m.MarshalText()
		return string(text), err
	}
	switch {
	case key.Kind() == reflect.Interface:
		return keyText(key.Elem())
	case key.CanInt():
		return strconv.FormatInt(key.Int(), 10), nil
	case key.CanUint():
		return strconv.FormatUint(key.Uint(), 10), nil
	}
	return "", mismatch("a key of type "+key.Type().String(), "text or an integer")
}

// member appends a member of an object of type c, and a comma.
func (e *encoder) member(name string, v reflect.Value, c *column, quoted bool) error {
	inner := c.member(name)
	if inner == nil {
		return c.unknown(name)
	}
	e.out = append(appendString(e.out, name), ':')
	if err := e.value(v, inner, quoted); err != nil {
		return c.inMember(name, err)
	}
	e.out = append(e.out, ',')
	return nil
}

func (e *encoder) list(v reflect.Value, c *column) error {
	switch array := v.Kind() == reflect.Array; {
	case !array && v.IsNil():
		return e.null()
	case array && c.kind == uuidKind && v.Len() == 16 && isBytes(v.Type()):
		u := addressable(v).Bytes()
		return e.text(fmt.Sprintf("%x-%x-%x-%x-%x", u[:4], u[4:6], u[6:8], u[8:10], u[10:]), c)
	case array && !c.takesArray() && isBytes(v.Type()):
		return e.bytes(addressable(v).Bytes(), c)
	case !array && isBytes(v.Type()):
		return e.bytes(v.Bytes(), c)
	case !c.takesArray():
		return mismatch("a list", c.want())
	}
	e.out = append(e.out, '[')
	for i := range v.Len() {
		if err := e.value(v.Index(i), c.element(i), false); err != nil {
			return c.inElement(i, err)
		}
		e.out = append(e.out, ',')
	}
	e.end(']')
	return nil
}

// end closes an object or array, in place of its last comma.
func (e *encoder) end(bracket byte) {
	if last := len(e.out) - 1; e.out[last] == ',' {
		e.out = e.out[:last]
	}
	e.out = append(e.out, bracket)
}
