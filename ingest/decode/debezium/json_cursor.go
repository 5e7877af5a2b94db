package debezium

// A cursor over the members of a JSON object or array.

import (
	"bytes"

	"nyala/ingest/decode"
)

// cursor points to one member of an object or array. It validates everything that it passes.
type cursor struct {
	text   []byte
	closer byte
	name   []byte // the member's unescaped name; empty in an array
	at     int    // where the member's value starts; 0 before the first
	// the position after that value, and finally after the closer; 0: not known yet. A caller that
	// has read the value sets it, to save a second pass.
	end   int
	fault decode.Reason // why next stopped early, at position at
}

// enter returns a cursor before the first member of the object or array at i.
func enter(text []byte, i int) cursor {
	return cursor{text: text, closer: text[i] + 2, end: i + 1} // in ASCII, } is { plus 2, and ] is [ plus 2
}

// value returns the text of the member's value, or nil after an error.
func (c *cursor) value() []byte {
	if c.end == 0 && c.fault == "" {
		c.end, c.fault = decode.SkipValue(c.text, c.at, 1)
	}
	if c.fault != "" {
		return nil
	}
	return c.text[c.at:c.end]
}

// next advances to the next member, if there is one.
func (c *cursor) next() bool {
	if c.value() == nil {
		return false
	}
	i := decode.Space(c.text, c.end)
	if byteAt(c.text, i) == c.closer {
		c.end = i + 1
		return false
	}
	if c.at > 0 {
		if byteAt(c.text, i) != ',' {
			return c.stop(i, decode.BadSyntax)
		}
		i = decode.Space(c.text, i+1)
	}
	if c.closer == '}' {
		var buf []byte
		name, end, fault := decode.StringAt(c.text, i, &buf)
		if fault != "" {
			return c.stop(i, fault)
		}
		i = decode.Space(c.text, end)
		if byteAt(c.text, i) != ':' {
			return c.stop(i, decode.BadSyntax)
		}
		c.name = name
		i = decode.Space(c.text, i+1)
	}
	c.at, c.end = i, 0
	return true
}

func (c *cursor) stop(at int, fault decode.Reason) bool {
	c.at, c.fault = at, fault
	return false
}

// first returns the first byte of the member's value.
func (c *cursor) first() byte { return byteAt(c.text, c.at) }

// byteAt returns text[i], or 0 past the end.
func byteAt(text []byte, i int) byte {
	if i < len(text) {
		return text[i]
	}
	return 0
}

// word returns the content of a string, or the text of another value. It is empty for null.
func word(value []byte) []byte {
	var buf []byte
	if content, _, fault := decode.StringAt(value, 0, &buf); fault == "" {
		return content
	}
	return bytes.TrimPrefix(value, []byte("null"))
}
