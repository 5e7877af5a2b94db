// Package keyguess proposes a layout for a sample of HBase's row keys or qualifiers.
//
// It splits a key only where the sample shows a boundary: at a time close to the cells' timestamps,
// at the delimiter next to that, and after a salt. Bytes without a clear type stay binary. A salt is
// skipped only if a known hash reproduces it, because a wrong guess would merge rows.
package keyguess

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"nyala/configs"
	"nyala/ingest/decode"
	"nyala/internal/ingest/translate/hbase"
	"nyala/store/schema"
)

// Sample has different keys.
type Sample struct {
	Keys       [][]byte
	Timestamps []int64 // of one cell of each key
	Phoenix    bool
}

// Part is a proposed part. The caller names its column.
type Part struct {
	configs.KeyPart
	Kind      schema.Kind // 0 if it fills no column
	MayBeSalt bool
}

// keysMin is the number of keys below which they may share a structure by chance.
const keysMin = 5

// Parts returns a layout that accepts every key, or nil if the sample shows none.
func (s Sample) Parts() []Part {
	if len(s.Keys) < keysMin {
		return nil
	}
	var salt []Part
	keys := s.Keys
	if buckets := s.phoenixBuckets(); buckets > 0 {
		salt, keys = []Part{{KeyPart: configs.KeyPart{Salt: hbase.Phoenix, Buckets: buckets}}}, after(keys, 1)
	}
	for _, form := range s.timeForms() {
		if parts := s.aroundTime(keys, form); parts != nil && s.accepts(slices.Concat(salt, parts)) {
			return slices.Concat(salt, parts)
		}
	}
	if parts := append(salt, s.fields(keys, []byte{0})...); s.Phoenix && s.accepts(parts) {
		return parts
	}
	return nil
}

// aroundTime returns nil unless each key has a time of the form.
func (s Sample) aroundTime(keys [][]byte, form Part) (parts []Part) {
	heads, tails := s.cutTimes(keys, form)
	if heads == nil {
		return nil
	}
	separator := s.delimiter(heads, func(v []byte) byte { return v[len(v)-1] })
	if !s.Phoenix {
		parts, heads = cutSalt(keys, heads, separator)
	}
	parts = append(parts, s.fields(heads, separator)...)
	separator = s.delimiter(tails, func(v []byte) byte { return v[0] })
	if separator != nil && separator[0] != 0 { // a zero may start a number
		form.Until, tails = string(separator), after(tails, 1)
	}
	if form.Encoding == "" && form.Length == 8 || form.Pattern != "" {
		form.Length = 0 // the default
	}
	return slices.Concat(parts, []Part{form}, s.fields(tails, separator))
}

const delimiters = "\x00|#:_-/~,;."

// delimiter returns the one that all values have at a position, or nil.
func (s Sample) delimiter(values [][]byte, at func([]byte) byte) []byte {
	if s.Phoenix {
		return []byte{0}
	}
	if every(values, func(v []byte) bool {
		return len(v) > 0 && at(v) == at(values[0]) && strings.IndexByte(delimiters, at(v)) >= 0
	}) {
		return []byte{at(values[0])}
	}
	return nil
}

// fields describes the bytes before or after a time. The separator may be nil.
func (s Sample) fields(values [][]byte, separator []byte) (parts []Part) {
	for slices.ContainsFunc(values, func(v []byte) bool { return len(v) > 0 }) {
		var p Part
		p, values = s.firstField(values, separator)
		parts = append(parts, p)
	}
	return parts
}

func (s Sample) firstField(values [][]byte, separator []byte) (p Part, rest [][]byte) {
	for _, v := range values {
		field, tail, found := bytes.Cut(v, separator)
		if found && len(field) > 0 && isText(field) && (!isText(v) || bytes.Count(v, separator) == bytes.Count(values[0], separator)) {
			rest = append(rest, tail)
		}
	}
	if len(rest) == len(values) {
		if !s.Phoenix {
			p.Until = strings.ReplaceAll(string(separator), "\x00", `\x00`)
		}
		p.Kind = schema.String
		return p, rest
	}
	length, zeros := len(values[0]), []byte{0, 0, 0, 0}
	if s.Phoenix {
		zeros[0] = 0x80
	}
	startWith := func(prefix []byte) bool {
		return every(values, func(v []byte) bool { return len(v) == length && bytes.HasPrefix(v, prefix) })
	}
	switch {
	case length >= 8 && startWith(zeros):
		return Part{Kind: schema.Int64}, after(values, 8)
	case length == 4 && startWith(zeros[:1]):
		p.Kind = schema.Int32
	case every(values, isText):
		p.Kind = schema.String
		if s.Phoenix {
			p.Encoding = hbase.Bytes // it has no terminator
		}
	case startWith(nil):
		p.Kind, p.Length = schema.Binary, length
	default:
		p.Kind = schema.Binary
	}
	return p, nil
}

// layout compiles parts with the decoder.
func (s Sample) layout(parts ...Part) (*hbase.Layout, error) {
	o := &decode.Options{Schema: &schema.Schema{}}
	if s.Phoenix {
		o.HBase.Encoding = hbase.Phoenix
	}
	for i, p := range parts {
		if p.Kind != 0 {
			p.Column = fmt.Sprint("c", i)
			o.Schema.Columns = append(o.Schema.Columns, schema.Column{Name: p.Column, Type: schema.Type{Kind: p.Kind}})
		}
		o.HBase.RowKey = append(o.HBase.RowKey, decode.KeyPart(p.KeyPart))
	}
	return hbase.NewLayout("key", o.HBase.RowKey, o)
}

func (s Sample) accepts(parts []Part) bool {
	l, err := s.layout(parts...)
	return err == nil && every(s.Keys, func(key []byte) bool {
		_, err := l.Append(nil, key)
		return err == nil
	})
}

func isText(v []byte) bool { return hbase.KindOf(v) == schema.String }

func every(values [][]byte, holds func([]byte) bool) bool {
	return !slices.ContainsFunc(values, func(v []byte) bool { return !holds(v) })
}

// after returns the values without their first n bytes.
func after(values [][]byte, n int) (rest [][]byte) {
	for _, v := range values {
		rest = append(rest, v[n:])
	}
	return rest
}
