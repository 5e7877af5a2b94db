package nyala

// What encoding/json sees in a Go type: its methods, and the fields of a struct.

import (
	"cmp"
	"encoding"
	"encoding/json"
	"reflect"
	"slices"
	"strings"
	"sync"
	"time"
	"unicode"
)

type zeroer interface{ IsZero() bool }

var (
	timeType   = reflect.TypeFor[time.Time]()
	numberType = reflect.TypeFor[json.Number]()
	zeroerType = reflect.TypeFor[zeroer]()
)

// goType caches what is slow to find by reflection.
type goType struct {
	marshals        bool // the type has MarshalJSON or MarshalText
	pointerMarshals bool
	unmarshals      bool // a pointer to it has UnmarshalJSON or UnmarshalText
	fields          []*field
	byName          map[string]*field
}

// field is a field of a struct, or of one that it embeds.
type field struct {
	name                        string
	index                       []int
	tagged                      bool // the name is from a tag
	omitEmpty, omitZero, quoted bool
}

var (
	goTypes   sync.Map // reflect.Type to *goType
	plainType = &goType{}
)

// predeclared has the common types that need no lookup.
var predeclared = func() (types [reflect.UnsafePointer + 1]reflect.Type) {
	for _, value := range []any{false, 0, int32(0), int64(0), 0.0, "", []byte{}, map[string]any{}} {
		types[reflect.TypeOf(value).Kind()] = reflect.TypeOf(value)
	}
	types[reflect.Interface] = reflect.TypeFor[any]()
	return types
}()

func inspect(t reflect.Type) *goType {
	if predeclared[t.Kind()] == t {
		return plainType
	} else if cached, ok := goTypes.Load(t); ok {
		return cached.(*goType)
	}
	g := &goType{
		marshals:        implementsEither[json.Marshaler, encoding.TextMarshaler](t),
		pointerMarshals: implementsEither[json.Marshaler, encoding.TextMarshaler](reflect.PointerTo(t)),
		unmarshals:      implementsEither[json.Unmarshaler, encoding.TextUnmarshaler](reflect.PointerTo(t)),
	}
	if t.Kind() == reflect.Struct {
		all := fieldsOf(t, nil, nil)
		g.byName = map[string]*field{}
		for _, f := range all {
			if !slices.ContainsFunc(all, f.hiddenBy) {
				g.fields, g.byName[f.name] = append(g.fields, f), f
			}
		}
	}
	goTypes.Store(t, g)
	return g
}

func implementsEither[A, B any](t reflect.Type) bool {
	return t.Implements(reflect.TypeFor[A]()) || t.Implements(reflect.TypeFor[B]())
}

// isBytes reports whether a type is a slice or an array of plain bytes.
func isBytes(t reflect.Type) bool {
	return (t.Kind() == reflect.Slice || t.Kind() == reflect.Array) && t.Elem().Kind() == reflect.Uint8 &&
		!inspect(t.Elem()).pointerMarshals
}

// fieldsOf lists the fields of a struct that is embedded at index, within the types outer.
func fieldsOf(t reflect.Type, index []int, outer []reflect.Type) (all []*field) {
	if slices.Contains(outer, t) {
		return nil
	}
	for i := range t.NumField() {
		f := t.Field(i)
		target, tag := f.Type, f.Tag.Get("json")
		if target.Kind() == reflect.Pointer && target.Name() == "" {
			target = target.Elem()
		}
		embedded := f.Anonymous && target.Kind() == reflect.Struct
		if tag == "-" || !f.IsExported() && !embedded {
			continue
		}
		parts, at := strings.Split(tag, ","), append(slices.Clone(index), i)
		name, options := parts[0], parts[1:]
		if strings.ContainsFunc(name, invalidInTag) {
			name = ""
		}
		if embedded && name == "" {
			all = append(all, fieldsOf(target, at, append(outer, t))...)
			continue
		}
		scalar := target.Kind() <= reflect.Float64 || target.Kind() == reflect.String
		all = append(all, &field{name: cmp.Or(name, f.Name), index: at, tagged: name != "",
			omitEmpty: slices.Contains(options, "omitempty"),
			omitZero:  slices.Contains(options, "omitzero"), quoted: scalar && slices.Contains(options, "string")})
	}
	return all
}

func invalidInTag(r rune) bool {
	return !unicode.IsLetter(r) && !unicode.IsDigit(r) && !strings.ContainsRune("!#$%&()*+-./:;<=>?@[]^_{|}~ ", r)
}

// hiddenBy applies the rule for equal names: the shallower field wins, then the tagged one, else none.
func (f *field) hiddenBy(other *field) bool {
	return other != f && other.name == f.name &&
		(len(other.index) < len(f.index) || len(other.index) == len(f.index) && (other.tagged || !f.tagged))
}

func (f *field) omits(v reflect.Value) bool {
	return f.omitEmpty && isEmpty(v) || f.omitZero && isZero(v)
}

func isEmpty(v reflect.Value) bool {
	switch v.Kind() {
	case reflect.Array, reflect.Map, reflect.Slice, reflect.String:
		return v.Len() == 0
	case reflect.Struct:
		return false
	}
	return v.IsZero()
}

func isZero(v reflect.Value) bool {
	switch {
	case !v.CanInterface():
	case v.Type().Implements(zeroerType):
		return isNil(v) || v.Kind() == reflect.Interface && isNil(v.Elem()) || v.Interface().(zeroer).IsZero()
	case reflect.PointerTo(v.Type()).Implements(zeroerType):
		return addressable(v).Addr().Interface().(zeroer).IsZero()
	}
	return v.IsZero()
}

func isNil(v reflect.Value) bool {
	return !v.IsValid() || (v.Kind() == reflect.Pointer || v.Kind() == reflect.Interface) && v.IsNil()
}

// addressable returns v, or a copy that has an address.
func addressable(v reflect.Value) reflect.Value {
	if v.CanAddr() {
		return v
	}
	clone := reflect.New(v.Type()).Elem()
	clone.Set(v)
	return clone
}
