package query

// The primary keys that a read is restricted to: those of a get, or those that conditions list.

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"nyala/connector/api"
	"nyala/ingest/decode"
	"nyala/store/batch"
	"nyala/store/rowset"
	"nyala/store/schema"
	"nyala/store/where"
)

const (
	// KeysMax is the number of keys that a plan lists. Longer lists in conditions are only filters.
	KeysMax = api.GetKeysMax
	// KeyBytesMax bounds the encoded keys of one scan of a tablet, so that they fit into a URL.
	KeyBytesMax = 192 << 10
)

// ErrTooManyKeys means that a request has more than KeysMax keys.
var ErrTooManyKeys = fmt.Errorf("got more than %d keys: split them over several requests", KeysMax)

// Key is a primary key, and what determines its tablet.
type Key struct {
	Encoded []byte
	Hash    uint64 // for schema.Schema.TabletOf
	Range   int64  // the value of the range column, if there is one
	Index   int    // its position in Request.Keys
}

// ParseKey parses a JSON object with a value for each column of the primary key.
func ParseKey(s *schema.Schema, object []byte) ([]schema.Value, error) {
	if !json.Valid(object) {
		return nil, errors.New("want a JSON object")
	}
	key := slices.Repeat([]schema.Value{schema.Null}, len(s.Key))
	return key, parseKey(object, project(s, s.Key).Columns, key)
}

// KeyOf formats the primary key of a row for ParseKey.
func (p *Plan) KeyOf(b *batch.Batch, row int) []byte {
	columns, key := project(p.Schema, p.Schema.Key).Columns, &batch.Batch{}
	for _, c := range columns {
		key.Columns = append(key.Columns, *b.Column(c.ID))
	}
	return NewObjects(columns).Append(nil, key, row)
}

// FixedKey returns how many leading columns of the primary key have one value in all rows of the read.
func (p *Plan) FixedKey() int { return p.all.Fixed(project(p.Schema, p.Schema.Key).Columns) }

// bindAfter adds the condition that keys follow r.After. It omits the fixed columns, so that the
// next one can prune ranges.
func (p *Plan) bindAfter(r Request) error {
	values, err := ParseKey(p.Schema, r.After)
	if err != nil {
		return fmt.Errorf("the key of the cursor: %w", err)
	}
	n := min(p.FixedKey(), len(values)-1)
	p.all = where.Every(p.all, where.After(project(p.Schema, p.Schema.Key[n:]).Columns, values[n:], r.Order == OrderKeyDesc))
	return nil
}

// bindKeys sets p.Keys from a request's keys. It derives keys, and a range of them, from conditions
// such as row comparisons. Tablets do that themselves for p.Where.
func (p *Plan) bindKeys(asked []byte) (err error) {
	p.Complete = true
	if asked == nil && p.Rest == nil {
		return nil
	}
	s := project(p.Schema, p.Schema.Key)
	if p.Rest != nil {
		p.From, p.To, p.Complete = p.all.KeyRange(s.Columns)
	}
	values, listed := p.all.Tuples(s.Columns, KeysMax)
	if asked != nil {
		values, err = parseKeys(asked, s.Columns)
	} else if !listed {
		return nil
	}
	if err != nil {
		return err
	}
	s.Rules = p.Schema.Rules
	for _, h := range p.Schema.Hash {
		s.Hash = append(s.Hash, slices.Index(p.Schema.Key, h))
	}
	hashes := hashTuples(s, values)
	keys, all := make([]Key, len(hashes)), make([]byte, 0, 8*len(values))
	for i := range keys {
		start := len(all)
		for k, v := range values[i*len(s.Key):][:len(s.Key)] {
			all = schema.AppendKeyValue(all, s.Columns[k].Type, v)
			if p.Schema.Range != nil && p.Schema.Range.Column == p.Schema.Key[k] {
				keys[i].Range = v.Int
			}
		}
		keys[i].Encoded, keys[i].Hash, keys[i].Index = slices.Clip(all[start:]), hashes[i], i
		if asked == nil && len(all) > KeyBytesMax {
			return nil
		} else if n := len(all) - start; n > KeyBytesMax {
			return fmt.Errorf("keys[%d]: got %d bytes, want at most %d", i, n, KeyBytesMax)
		}
	}
	slices.SortFunc(keys, func(a, b Key) int { return bytes.Compare(a.Encoded, b.Encoded) })
	p.Keys = keys
	return nil
}

// KeysAtMost returns the number of keys that the read's rows can have, or KeysMax if that is less.
func (p *Plan) KeysAtMost() int {
	if p.Keys != nil {
		return len(p.Keys)
	}
	keys := 1
	for _, k := range p.Schema.Key {
		c, values := &p.Schema.Columns[k], KeysMax
		if low, high := p.all.Bounds(c.ID); c.Type.Integral() && uint64(high-low) < KeysMax && low <= high {
			values = int(high-low) + 1
		}
		for _, w := range p.Where {
			if w.Column == c.ID && (w.Op == rowset.Equal || w.Op == rowset.In) {
				values = min(values, len(w.Values))
			}
		}
		keys = min(keys*values, KeysMax)
	}
	return keys
}

// parseKeys parses a valid JSON array of objects, and returns one tuple of values after another.
func parseKeys(text []byte, columns []schema.Column) (values []schema.Value, _ error) {
	keys := decode.MembersOf(text)
	for i := 0; keys.Next(); i++ {
		if i == KeysMax {
			return nil, ErrTooManyKeys
		}
		for range columns {
			values = append(values, schema.Null)
		}
		if err := parseKey(keys.Value, columns, values[i*len(columns):]); err != nil {
			return nil, fmt.Errorf("keys[%d]: %w", i, err)
		}
	}
	return values, nil
}

// parseKey replaces the nulls of key with the members of an object.
func parseKey(text []byte, columns []schema.Column, key []schema.Value) (err error) {
	names := func() string { return strings.Join(schema.Names(columns), ", ") }
	if text[0] != '{' {
		return fmt.Errorf("got %s, want an object with the columns of the primary key: %s", decode.DescribeJSON(text, 0), names())
	}
	var scratch []byte
	for m := decode.MembersOf(text); m.Next(); {
		name, _, _ := decode.StringAt(m.Name, 0, &scratch)
		i := slices.IndexFunc(columns, func(c schema.Column) bool { return c.Name == string(name) })
		if i < 0 {
			return fmt.Errorf("%.100s is not a column of the primary key, which has %s", m.Name, names())
		} else if !key[i].Null {
			return fmt.Errorf("column %s appears twice", name)
		}
		if key[i], err = parseKeyValue(m.Value, columns[i].Type, &scratch); err != nil {
			return fmt.Errorf("column %s: %w", columns[i].Name, err)
		}
	}
	if i := slices.IndexFunc(key, func(v schema.Value) bool { return v.Null }); i >= 0 {
		return fmt.Errorf("column %s is missing; the primary key has %s", columns[i].Name, names())
	}
	return nil
}

// parseKeyValue also accepts a number in a string, because JavaScript cannot write every int64.
func parseKeyValue(text []byte, t schema.Type, scratch *[]byte) (schema.Value, error) {
	number := text[0] == '-' || text[0] >= '0' && text[0] <= '9'
	if text[0] == '"' {
		text, _, _ = decode.StringAt(text, 0, scratch)
	} else if !number || t.Kind >= schema.String && t.Kind != schema.Timestamp {
		return schema.Null, fmt.Errorf("got %s, want a value of type %s as rows print it", decode.DescribeJSON(text, 0), t)
	}
	v, err := schema.ParseValue(t, string(text))
	if err != nil {
		return v, fmt.Errorf("got %.100q, want a value of type %s as rows print it", text, t)
	}
	if t.Kind == schema.Timestamp && !IsTimeOfDay(string(text)) {
		_, err = where.TimeOf(string(text), time.Time{}) // a number in another unit would merely be absent
	}
	return v, err
}
