package main

// Converts between tagged values and Go's.

import (
	"encoding/hex"
	"encoding/json"
	"fmt"
	"math/big"
	"strconv"
	"strings"
	"time"

	nyala "nyala/clients/go"
)

type uuid [16]byte

func (u uuid) MarshalText() ([]byte, error) {
	return fmt.Appendf(nil, "%x-%x-%x-%x-%x", u[:4], u[4:6], u[6:8], u[8:10], u[10:]), nil
}

func each[A, B any](values []A, convert func(A) B) []B {
	out := make([]B, len(values))
	for i, value := range values {
		out[i] = convert(value)
	}
	return out
}

func nativeRow(row object) object { return native(row).(object) }

func native(value any) any {
	switch v := value.(type) {
	case []any:
		return each(v, native)
	case object:
		byText, byAny := object{}, map[any]any{}
		for name, member := range v {
			key := native(name)
			byAny[key] = native(member)
			if text, ok := key.(string); ok {
				byText[text] = byAny[key]
			}
		}
		if len(byText) < len(byAny) {
			return byAny
		}
		return byText
	case string:
		if tag, text, _ := strings.Cut(v, " "); strings.HasPrefix(tag, "$") {
			return nativeScalar(tag, text)
		}
	}
	return value
}

func nativeScalar(tag, text string) any {
	switch tag {
	case "$string":
		return text
	case "$int":
		n, _ := new(big.Int).SetString(text, 10)
		if n.IsInt64() {
			return n.Int64()
		} else if n.IsUint64() {
			return n.Uint64()
		}
		return n
	case "$float":
		return must(strconv.ParseFloat(text, 64))
	case "$float32":
		return float32(must(strconv.ParseFloat(text, 32)))
	case "$decimal":
		return json.Number(text)
	case "$bytes":
		return must(hex.DecodeString(text))
	case "$time":
		return must(time.Parse(time.RFC3339, text))
	case "$date":
		return must(time.Parse(time.DateOnly, text))
	case "$uuid":
		return uuid(must(hex.DecodeString(strings.ReplaceAll(text, "-", ""))))
	case "$invalid":
		return text + "\xe9"
	case "$column":
		return nyala.Column(text)
	}
	panic("unknown tag " + tag)
}

func taggedObject(row object) object {
	out := object{}
	for name, value := range row {
		out[tagged(name).(string)] = tagged(value)
	}
	return out
}

func tagged(value any) any {
	switch v := value.(type) {
	case nil, bool:
		return v
	case []any:
		return each(v, tagged)
	case object:
		return taggedObject(v)
	case json.Number:
		return "$decimal " + string(v)
	case string:
		if strings.HasPrefix(v, "$") {
			return "$string " + v
		}
		return v
	}
	panic(fmt.Sprintf("the client has returned a %T", value))
}
