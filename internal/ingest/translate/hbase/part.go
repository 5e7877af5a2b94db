package hbase

// The settings of one part of a key: their defaults, and which of them fit a column's type.

import (
	"cmp"
	"encoding/hex"
	"errors"
	"fmt"
	"math"
	"strings"

	"nyala/ingest/decode"
	"nyala/store/schema"
)

// The encodings of keys and cells.
const (
	Bytes   = "bytes" // as Bytes.toBytes writes it
	Text    = "text"
	Phoenix = "phoenix"

	phoenixUnsigned = "unsigned" // of the cells in hbase.unsigned
)

// part is a decode.KeyPart whose Length, Encoding and Max have their defaults.
type part struct {
	decode.KeyPart
	typ                schema.Type // of its column
	member             []byte      // the column's name in JSON, and a colon
	literal, delimiter []byte
	unit               decode.Unit
	pattern            timePattern
	following          int // the bytes of all later parts; -1 if that varies
}

func newPart(declared decode.KeyPart, o *decode.Options, following int) (p part, err error) {
	p.KeyPart, p.following = declared, following
	if p.delimiter, err = unescape(p.Until); err != nil {
		return p, err
	}
	switch {
	case p.Column != "" && p.Salt == "" && p.Literal == "" && p.Buckets == 0:
		if err := p.bind(o); err != nil {
			return p, fmt.Errorf("column %s: %w", p.Column, err)
		}
	case p.Literal != "" && declared == decode.KeyPart{Literal: p.Literal}:
		if p.literal, err = unescape(p.Literal); err != nil {
			return p, err
		}
		p.Length = len(p.literal)
	case p.Buckets > 0 && declared == decode.KeyPart{Salt: Phoenix, Buckets: p.Buckets}:
		p.Length = 1
	case declared != decode.KeyPart{Salt: "computed", Length: p.Length, Until: p.Until}:
		return p, errors.New("want {column: NAME, ...}, {literal: TEXT}, {salt: phoenix, buckets: N}, " +
			"or {salt: computed} with length or until")
	}
	if p.Length == 0 && p.Until == "" && !p.terminated() && (following < 0 || p.Column == "") {
		return p, errors.New("its end is unknown: set length or until")
	}
	return p, nil
}

// terminated reports whether Phoenix's separator ends the part, if it has no length.
func (p *part) terminated() bool { return p.Encoding == Phoenix && p.typ.Kind != schema.Binary }

// isNumber reports whether the key has the value as an integer, in binary or in digits.
func (p *part) isNumber() bool {
	return p.typ.Integral() && p.typ.Kind != schema.Decimal && p.Pattern == ""
}

func isTime(t schema.Type) bool { return t.Kind == schema.Timestamp || t.Kind == schema.Date }

// bind completes a part that fills a column.
func (p *part) bind(o *decode.Options) (err error) {
	at := o.Schema.Position(p.Column)
	if at < 0 || !o.Schema.Columns[at].Type.Keyable() {
		return errors.New("the table has no such key column")
	}
	p.typ = o.Schema.Columns[at].Type
	p.member = append(decode.AppendQuoted(nil, []byte(p.Column)), ':')
	if p.Pattern != "" {
		if p.pattern, err = parseTimePattern(p.Pattern); err != nil {
			return err
		}
		p.Encoding, p.Length = cmp.Or(p.Encoding, Text), cmp.Or(p.Length, len(p.Pattern))
	}
	p.Encoding = cmp.Or(p.Encoding, o.HBase.Encoding, Bytes)
	p.unit = o.TimestampUnit
	if p.Unit != "" {
		if p.unit, err = decode.ParseUnit(p.Unit); err != nil {
			return err
		}
	}
	if err := cmp.Or(p.checkSettings(), p.setLength()); err != nil {
		return err
	}
	if p.Encoding == Text || p.Length >= 8 {
		p.Max = cmp.Or(p.Max, math.MaxInt64)
	} else {
		p.Max = cmp.Or(p.Max, math.MaxInt64>>(64-8*p.Length))
	}
	return nil
}

// checkSettings rejects the settings that would have no effect, or no single meaning.
func (p *part) checkSettings() error {
	switch kind := p.typ.Kind; {
	case p.Pattern != "" && (!isTime(p.typ) || p.Encoding != Text || p.Length != len(p.Pattern)):
		return errors.New("pattern needs a timestamp or a date, and no other encoding or length")
	case p.Unit != "" && (!isTime(p.typ) || p.Pattern != ""):
		return errors.New("unit needs a time that is written as a number")
	case p.Reversed && !p.isNumber():
		return errors.New("reversed subtracts a number from its maximum, so it needs an integer, or a time without a pattern")
	case p.Max != 0 && !p.Reversed:
		return errors.New("max needs reversed: true")
	case kind == schema.Decimal && p.Encoding != Phoenix:
		return errors.New("1.0 and 1.00 are different keys but the same decimal: use a string or binary column")
	case kind == schema.Binary && p.Encoding == Text:
		return errors.New("text needs a string column")
	case kind == schema.Binary && p.Encoding == Phoenix && p.Descending && p.Length == 0:
		return errors.New("VARBINARY DESC is not supported: without descending, the column keeps the bytes of the key")
	}
	return nil
}

// setLength gives a value of a fixed width its default length, and rejects an impossible one.
func (p *part) setLength() error {
	width := p.typ.Width()
	if isTime(p.typ) {
		width = 8
	}
	switch isUUID := p.typ.Kind == schema.UUID; {
	case isUUID && p.Encoding == Text:
		p.Length = cmp.Or(p.Length, 36)
		if p.Length != 32 && p.Length != 36 {
			return fmt.Errorf("got length %d, want 36, or 32 without hyphens", p.Length)
		}
	case isUUID:
		p.Length = cmp.Or(p.Length, 16)
		if p.Length != 16 {
			return fmt.Errorf("got length %d, want 16, or encoding: text", p.Length)
		}
	case !p.isNumber() || p.Encoding == Text:
		return nil
	case isTime(p.typ) && p.Length == phoenixTimestampBytes && !p.Reversed && p.Unit == "":
		return nil
	case p.Length > width:
		return fmt.Errorf("got length %d, want at most %d, or encoding: text", p.Length, width)
	default:
		p.Length = cmp.Or(p.Length, width)
	}
	return nil
}

// unescape is the inverse of escape.
func unescape(text string) ([]byte, error) {
	pieces := strings.Split(text, `\`)
	out := []byte(pieces[0])
	for _, piece := range pieces[1:] {
		digits, escaped := strings.CutPrefix(piece, "x")
		b, err := hex.DecodeString(digits[:min(2, len(digits))])
		if !escaped || err != nil || len(b) == 0 {
			return nil, fmt.Errorf(`got '%s', want \xNN at each backslash`, text)
		}
		out = append(append(out, b[0]), digits[2:]...)
	}
	return out, nil
}
