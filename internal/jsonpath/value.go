package jsonpath

// The types of JSON values, and their order.

import (
	"bytes"
	"cmp"
)

// Kind is the type of a JSON value.
type Kind uint8

// The kinds, in the order in which Compare sorts them.
const (
	Null Kind = iota
	Number
	String
	Bool
	Array
	Object
)

// Value is a JSON value in a form that can be compared.
type Value struct {
	Kind Kind
	Text []byte // of a string as Text returns it, and of any other value as it is written
}

// KindOf returns the type of a JSON value. Empty text is null.
func KindOf(raw []byte) Kind {
	raw = skipSpace(raw)
	if len(raw) == 0 {
		return Null
	}
	switch raw[0] {
	case 'n':
		return Null
	case '"':
		return String
	case 't', 'f':
		return Bool
	case '[':
		return Array
	case '{':
		return Object
	}
	return Number
}

// ValueOf returns the value that raw spells. The result may alias raw.
func ValueOf(raw []byte) Value {
	v := Value{KindOf(raw), bytes.TrimSpace(raw)}
	if v.Kind == String {
		v.Text, _ = Text(v.Text)
	}
	return v
}

// Compare orders values by their kinds, and then numbers by their exact values. All others are in
// the order of the bytes of their texts, which puts false before true.
func Compare(a, b Value) int {
	switch {
	case a.Kind != b.Kind:
		return cmp.Compare(a.Kind, b.Kind)
	case a.Kind == Number:
		return numberOf(a.Text).compare(numberOf(b.Text))
	}
	return bytes.Compare(a.Text, b.Text)
}
