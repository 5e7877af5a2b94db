package csv

// Lines and their values.

import "bytes"

// cell is one value of a line.
type cell struct {
	text   []byte // without the quotes around it; quotes within are still doubled
	at     int
	quoted bool
}

// line goes through the values of one line. It keeps no list of them, which could take many times
// the memory of the record.
type line struct {
	cell      // the value at hand; next sets it
	data      []byte
	separator byte
	rest      int    // where the next value or, at the end, the next line begins
	ended     bool   // there is no more value
	fault     string // what was found in place of a value

	values int // how many were read
	filled int // and how many up to the last one that is not blank
}

func (l *line) next() bool {
	if l.ended {
		return false
	}
	end := l.spaces(l.rest)
	l.cell = cell{at: l.rest, quoted: end < len(l.data) && l.data[end] == '"'}
	blank := l.endsValue(end)
	if l.quoted {
		end = l.unquote(end + 1)
	} else {
		for !l.endsValue(end) {
			end++
		}
		l.text = l.data[l.rest:end]
	}
	if l.values++; !blank {
		l.filled = l.values
	}
	l.ended = l.fault != "" || end == len(l.data) || l.data[end] != l.separator
	l.rest = min(end+1, len(l.data))
	return l.fault == ""
}

// unquote reads a value from behind its first quote, and returns where it ends.
func (l *line) unquote(from int) int {
	for at := from; ; at += 2 {
		n := bytes.IndexByte(l.data[at:], '"')
		if n < 0 {
			l.fault = "a quote that is not closed"
			return len(l.data)
		}
		if at += n; at+1 < len(l.data) && l.data[at+1] == '"' {
			continue
		}
		l.text = l.data[from:at]
		if at = l.spaces(at + 1); !l.endsValue(at) {
			l.fault = "text behind a closing quote"
		}
		return at
	}
}

func (l *line) spaces(at int) int {
	for at < len(l.data) && l.data[at] == ' ' && l.separator != ' ' {
		at++
	}
	return at
}

func (l *line) endsValue(at int) bool {
	return at == len(l.data) || l.data[at] == l.separator || l.data[at] == '\n' || l.data[at] == '\r'
}

// end is the line after all its values were read.
func (l line) end() line {
	for l.next() {
	}
	return l
}

// lineAt finds the first line from a position that has more than spaces and separators.
func lineAt(data []byte, at int, separator byte) (l line, found bool) {
	for i := at; i < len(data); i++ {
		switch data[i] {
		case '\n', '\r':
			at = i + 1
		case separator, ' ', '\t':
		default:
			return line{data: data, separator: separator, rest: at}, true
		}
	}
	return line{}, false
}

// name is the value as the name of a column.
func (c *cell) name() []byte { return bytes.TrimSpace(c.content(new([]byte))) }

// content is the text with single quotes for doubled ones. It may be in scratch.
func (c *cell) content(scratch *[]byte) []byte {
	if !c.quoted || bytes.IndexByte(c.text, '"') < 0 {
		return c.text
	}
	out := append((*scratch)[:0], c.text...)[:0]
	for i := 0; i < len(c.text); i++ {
		if out = append(out, c.text[i]); c.text[i] == '"' {
			i++
		}
	}
	*scratch = out
	return out
}
