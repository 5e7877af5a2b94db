package nyala

// Decodes rows by the types of their columns. It follows encoding/json, except where that would lose
// data or misread a column.

import (
	"bytes"
	"cmp"
	"encoding"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"math"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"
)

// decodeRow decodes valid JSON into a zero value.
func decodeRow(text []byte, out any, c *column) error {
	if err := decode(text, reflect.ValueOf(out).Elem(), c); err != nil {
		return final{fmt.Errorf("nyala: decoding the response: %w", err)}
	}
	return nil
}

func decode(value []byte, v reflect.Value, c *column) error {
	t := inspect(v.Type())
	switch {
	case t.unmarshals && v.CanInterface():
		return unmarshal(value, v, c)
	case value[0] == 'n':
		return nil
	case v.Kind() == reflect.Pointer:
		if err := allocate(v); err != nil {
			return err
		}
		return decode(value, v.Elem(), c)
	case v.Kind() == reflect.Interface && v.NumMethod() == 0:
		if err := checkUnicode(value, c); err != nil {
			return err
		}
		v.Set(reflect.ValueOf(untyped(value)))
		return nil
	case value[0] == '{' && v.Kind() == reflect.Struct:
		return decodeStruct(value, v, t, c)
	case value[0] == '{' && v.Kind() == reflect.Map:
		return decodeMap(value, v, c)
	case value[0] == '[' && (v.Kind() == reflect.Slice || v.Kind() == reflect.Array):
		return decodeList(value, v, c)
	case value[0] == '"' && setText(unquote(value), v, c):
		return checkUnicode(value, c)
	case isNumber(value) && setNumber(string(value), v, c):
		return nil
	case (value[0] == 't' || value[0] == 'f') && v.Kind() == reflect.Bool:
		v.SetBool(value[0] == 't')
		return nil
	}
	return cannotHold(value, v, c)
}

func cannotHold(value []byte, v reflect.Value, c *column) error {
	return &json.UnmarshalTypeError{Value: fmt.Sprintf("%s %.80s", c.Type, value), Type: v.Type()}
}

// checkUnicode rejects what a Go string would replace. Only a json column can have that.
func checkUnicode(value []byte, c *column) error {
	if c.kind == stringKind {
		return nil
	} else if loneSurrogate, _ := checkEscapes(value); loneSurrogate {
		return mismatch(value, "valid Unicode, or a field of type json.RawMessage")
	}
	return nil
}

func allocate(pointer reflect.Value) error {
	if !pointer.IsNil() {
		return nil
	} else if !pointer.CanSet() {
		return fmt.Errorf("cannot set the embedded pointer to the unexported %s", pointer.Type().Elem())
	}
	pointer.Set(reflect.New(pointer.Type().Elem()))
	return nil
}

func unmarshal(value []byte, v reflect.Value, c *column) (err error) {
	target := v.Addr().Interface()
	if v.Type() == timeType && c.kind == dateKind && value[0] == '"' {
		*target.(*time.Time), err = time.Parse(time.DateOnly, string(unquote(value)))
		return err
	}
	if u, ok := target.(json.Unmarshaler); ok {
		return u.UnmarshalJSON(bytes.Clone(value)) // a scan reuses its buffer
	}
	switch value[0] {
	case 'n':
		return nil
	case '"':
		return target.(encoding.TextUnmarshaler).UnmarshalText(bytes.Clone(unquote(value)))
	}
	return cannotHold(value, v, c)
}

// untyped returns the value for an interface.
func untyped(value []byte) any {
	switch value[0] {
	case 'n':
		return nil
	case 't', 'f':
		return value[0] == 't'
	case '"':
		return string(unquote(value))
	case '[':
		list := []any{}
		for _, element := range elements(value) {
			list = append(list, untyped(element))
		}
		return list
	case '{':
		object := map[string]any{}
		for name, member := range members(value) {
			object[string(unquote(name))] = untyped(member)
		}
		return object
	}
	return json.Number(value)
}

func decodeStruct(object []byte, v reflect.Value, t *goType, c *column) (err error) {
	for quoted, value := range members(object) {
		name := unquote(quoted)
		f := t.byName[string(name)]
		if f == nil {
			f, err = t.foldedField(string(name), object, c)
		}
		if f != nil {
			err = decodeField(value, v, f, cmp.Or(c.member(string(name)), anyJSON))
		}
		if err != nil {
			return c.inMember(string(name), err)
		}
	}
	return nil
}

// foldedField returns the field whose name differs from a member's only in case, unless another member
// has that field's exact name.
func (t *goType) foldedField(name string, object []byte, c *column) (*field, error) {
	i := slices.IndexFunc(t.fields, func(f *field) bool { return strings.EqualFold(f.name, name) })
	if i < 0 {
		return nil, nil
	} else if !c.caseMatters {
		return t.fields[i], nil
	}
	f, rival := t.fields[i], ""
	for quoted := range members(object) {
		if other := string(unquote(quoted)); other == f.name {
			return nil, nil
		} else if other != name && strings.EqualFold(other, name) && t.byName[other] == nil {
			rival = other
		}
	}
	if rival != "" {
		return nil, fmt.Errorf("the field %s also matches %s: name one of them in its json tag", f.name, rival)
	}
	return f, nil
}

func decodeField(value []byte, v reflect.Value, f *field, c *column) error {
	for _, i := range f.index {
		if v.Kind() == reflect.Pointer {
			if err := allocate(v); err != nil {
				return err
			}
			v = v.Elem()
		}
		v = v.Field(i)
	}
	if f.quoted && value[0] == '"' && c.kind != floatKind {
		content := bytes.TrimSpace(unquote(value))
		if _, numeric := parseNumber(string(content)); !numeric && !json.Valid(content) {
			return cannotHold(value, v, c)
		}
		value, c = content, anyJSON
	}
	return decode(value, v, c)
}

func decodeMap(object []byte, v reflect.Value, c *column) error {
	v.Set(reflect.MakeMap(v.Type()))
	key, element := reflect.New(v.Type().Key()).Elem(), reflect.New(v.Type().Elem()).Elem()
	for quoted, value := range members(object) {
		name := string(unquote(quoted))
		key.SetZero()
		element.SetZero()
		err := cmp.Or(checkUnicode(quoted, c), decodeKey(name, key), decode(value, element, cmp.Or(c.member(name), anyJSON)))
		if err != nil {
			return c.inMember(name, err)
		}
		before := v.Len()
		v.SetMapIndex(key, element)
		if v.Len() == before && key.Type() != reflect.TypeFor[string]() { // JSON itself may repeat a name
			return repeatedKey(fmt.Sprint(key))
		}
	}
	return nil
}

func decodeKey(name string, key reflect.Value) error {
	if _, ok := key.Addr().Interface().(encoding.TextUnmarshaler); ok {
		return unmarshal(appendString(nil, name), key, anyJSON)
	} else if key.Kind() == reflect.String {
		key.SetString(name)
	} else if !setInteger(name, key) {
		return &json.UnmarshalTypeError{Value: "the key", Type: key.Type()}
	}
	return nil
}

func decodeList(array []byte, v reflect.Value, c *column) error {
	values := elements(array)
	if v.Kind() == reflect.Slice {
		v.Set(reflect.MakeSlice(v.Type(), len(values), len(values)))
	} else if v.Len() != len(values) {
		return cannotHold(array, v, c)
	}
	for i, value := range values {
		if err := decode(value, v.Index(i), c.element(i)); err != nil {
			return c.inElement(i, err)
		}
	}
	return nil
}

// setText reports whether v can hold the content of a string.
func setText(text []byte, v reflect.Value, c *column) bool {
	switch {
	case v.Kind() == reflect.String:
		v.SetString(string(text))
		return v.Type() != numberType || json.Valid(text) && isNumber(text)
	case v.CanFloat() && c.kind == floatKind:
		f, err := strconv.ParseFloat(string(text), 64) // NaN or an infinity
		v.SetFloat(f)
		return err == nil
	case !isBytes(v.Type()):
		return false
	case c.kind == stringKind:
		return setBytes(append([]byte{}, text...), v)
	case c.kind == uuidKind && v.Kind() == reflect.Array:
		u, ok := parseUUID(string(text))
		return ok && setBytes(u, v)
	}
	b, err := base64.StdEncoding.AppendDecode([]byte{}, text)
	return (c.kind == binaryKind || c.kind == jsonKind) && err == nil && setBytes(b, v)
}

func setBytes(b []byte, v reflect.Value) bool {
	if v.Kind() == reflect.Slice {
		v.SetBytes(b)
	} else {
		copy(v.Bytes(), b)
	}
	return v.Len() == len(b)
}

// setNumber reports whether v can hold a number exactly.
func setNumber(text string, v reflect.Value, c *column) bool {
	switch {
	case v.Kind() == reflect.String:
		v.SetString(text)
		return v.Type() == numberType || c.kind == decimalKind
	case v.CanFloat():
		f, err := strconv.ParseFloat(text, v.Type().Bits())
		v.SetFloat(f)
		return err == nil && floatHolds(f, v.Type().Bits(), text, c)
	case c.kind == decimalKind:
		n, ok := parseNumber(text)
		return ok && n.fits(20, 0) && setInteger(n.plain(), v)
	}
	return setInteger(text, v)
}

func setInteger(text string, v reflect.Value) bool {
	switch {
	case v.CanInt():
		n, err := strconv.ParseInt(text, 10, v.Type().Bits())
		v.SetInt(n)
		return err == nil
	case v.CanUint():
		n, err := strconv.ParseUint(text, 10, v.Type().Bits())
		v.SetUint(n)
		return err == nil
	}
	return false
}

// floatHolds reports whether f is the number in text. As in a write, a float counts as its shortest
// text, so it holds the decimal 0.1.
func floatHolds(f float64, bits int, text string, c *column) bool {
	if c.kind == floatKind && c.bits <= bits {
		return true
	} else if c.kind == intKind {
		return math.Abs(f) < 1<<24 || strconv.FormatFloat(f, 'f', 0, 64) == text
	}
	want, ok := parseNumber(text)
	printsAs := func(precision int) bool {
		got, _ := parseNumber(strconv.FormatFloat(f, 'e', precision, bits))
		return ok && got == want
	}
	// Some programs write the floats in their JSON with more digits than they need.
	return printsAs(-1) || c.kind == jsonKind && printsAs(len(want.digits)-1)
}
