package hbase

// Layouts, which split a row key into the values of key columns.

import (
	"bytes"
	"fmt"
	"slices"

	"nyala/ingest/decode"
)

// Layout splits keys into columns.
//
// Different keys give different values, unless they differ only in a salt that the user declares as
// computed. Otherwise two rows of HBase would silently become one. So every byte belongs to a part,
// and each value has one accepted form: no other padding, sign or case, and no rounding.
type Layout struct {
	what  string
	parts []part
}

// NewLayout checks the parts against their columns in o.Schema. what names the key in errors.
func NewLayout(what string, parts []decode.KeyPart, o *decode.Options) (*Layout, error) {
	l, following := &Layout{what, make([]part, len(parts))}, 0
	for i, declared := range slices.Backward(parts) {
		p, err := newPart(declared, o, following)
		if err != nil {
			return nil, &decode.SettingError{Setting: "hbase", Err: fmt.Errorf("part %d of the %s: %w", i+1, what, err)}
		}
		l.parts[i] = p
		if p.Length > 0 && following >= 0 {
			following += p.Length + len(p.delimiter)
		} else {
			following = -1
		}
	}
	return l, nil
}

// Append appends a JSON member and a comma for each column. The error is a *decode.BadRecord. It
// does not quote the key, whose columns may be hashed.
func (l *Layout) Append(dst, key []byte) ([]byte, error) {
	rest := key
	for i := range l.parts {
		p := &l.parts[i]
		value, after, want := p.cut(rest)
		switch {
		case want != "":
		case i == len(l.parts)-1 && len(after) > 0:
			want = fmt.Sprintf("no further bytes (%d follow)", len(after))
		case p.Column != "":
			dst, want = p.appendValue(append(dst, p.member...), value)
			dst = append(dst, ',')
		case p.Salt == Phoenix && value[0] != PhoenixSalt(after, p.Buckets):
			want = fmt.Sprintf("Phoenix's salt for %d buckets", p.Buckets)
		case p.Literal != "" && !bytes.Equal(value, p.literal):
			want = "the literal '" + p.Literal + "'"
		}
		if want != "" {
			return nil, &decode.BadRecord{Reason: decode.BadType, Column: p.Column, Want: want,
				Got: fmt.Sprintf("a %s of %d bytes whose part %d, at offset %d, does not fit", l.what, len(key), i+1, len(key)-len(rest))}
		}
		rest = after
	}
	return dst, nil
}

// cut splits the part off the start of a key. If that fails, want says what is missing.
func (p *part) cut(key []byte) (value, rest []byte, want string) {
	found := true
	switch {
	case p.Length > len(key):
		return nil, nil, fmt.Sprintf("%d bytes", p.Length)
	case p.Length > 0:
		value = key[:p.Length]
		rest, found = bytes.CutPrefix(key[p.Length:], p.delimiter)
	case p.Until != "":
		value, rest, found = bytes.Cut(key, p.delimiter)
	case p.terminated():
		return cutPhoenix(key, p.Descending)
	default:
		end := max(0, len(key)-p.following)
		value, rest = key[:end], key[end:]
	}
	if !found {
		return nil, nil, "the delimiter '" + p.Until + "' after it"
	}
	return value, rest, ""
}
