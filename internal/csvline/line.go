package csvline

// Lines and their values.

import "bytes"

// Cell is one value of a line.
type Cell struct {
	Text   []byte // without the enclosing quotes; inner quotes are still doubled
	At     int
	Quoted bool
}

// Line iterates over the values of one line. It keeps no list of them, which could be many times
// larger than the record.
type Line struct {
	Cell      // the current value; set by Next
	Data      []byte
	Separator byte
	// AnySpace accepts any white space after a closing quote, not only spaces.
	AnySpace bool
	// NoQuotes treats a quote like any other character.
	NoQuotes bool
	// More, if set, is called when Data ends inside quotes. It returns the text to append, or nil.
	More  func() []byte
	Rest  int    // where the next value or, at the end, the next line starts
	ended bool   // there are no more values
	Fault string // what was found instead of a value

	Values int // number of values read
	Filled int // number of values up to the last non-blank one
}

// The values of Line.Fault.
const (
	OpenQuote  = "a quote that is not closed"
	AfterQuote = "text after a closing quote"
)

// Next reads the next value. It returns false at the end of the line, or after setting Fault.
func (l *Line) Next() bool {
	if l.ended {
		return false
	}
	end := l.spaces(l.Rest)
	l.Cell = Cell{At: l.Rest, Quoted: end < len(l.Data) && l.Data[end] == '"' && !l.NoQuotes}
	blank := l.endsValue(end)
	if l.Quoted {
		end = l.unquote(end + 1)
	} else {
		for !l.endsValue(end) {
			end++
		}
		l.Text = l.Data[l.Rest:end]
	}
	l.Values++
	if !blank {
		l.Filled = l.Values
	}
	l.ended = l.Fault != "" || end == len(l.Data) || l.Data[end] != l.Separator
	l.Rest = min(end+1, len(l.Data))
	return l.Fault == ""
}

// unquote reads a value, starting after its opening quote, and returns where it ends.
func (l *Line) unquote(from int) int {
	for at := from; ; {
		n := bytes.IndexByte(l.Data[at:], '"')
		if n < 0 {
			at = len(l.Data)
			if l.More != nil {
				l.Data = append(l.Data, l.More()...)
			}
			if at == len(l.Data) {
				l.Fault = OpenQuote
				return at
			}
			continue
		}
		at += n
		if at+1 < len(l.Data) && l.Data[at+1] == '"' {
			at += 2
			continue
		}
		l.Text = l.Data[from:at]
		at = l.spaces(at + 1)
		end := at
		for l.AnySpace && !l.endsValue(end) {
			end++
		}
		if !l.endsValue(end) || end > at && len(bytes.TrimSpace(l.Data[at:end])) > 0 {
			l.Fault = AfterQuote
		}
		return end
	}
}

func (l *Line) spaces(at int) int {
	for at < len(l.Data) && l.Data[at] == ' ' && l.Separator != ' ' {
		at++
	}
	return at
}

func (l *Line) endsValue(at int) bool {
	return at == len(l.Data) || l.Data[at] == l.Separator || l.Data[at] == '\n' || l.Data[at] == '\r'
}

// End returns the line with all its values consumed.
func (l Line) End() Line {
	for l.Next() {
	}
	return l
}

// From finds the first line at or after a position that has more than spaces and separators.
func From(data []byte, at int, separator byte) (l Line, found bool) {
	for i := at; i < len(data); i++ {
		switch data[i] {
		case '\n', '\r':
			at = i + 1
		case separator, ' ', '\t':
		default:
			return Line{Data: data, Separator: separator, Rest: at}, true
		}
	}
	return Line{}, false
}

// Name returns the value as a column name.
func (c *Cell) Name() []byte { return bytes.TrimSpace(c.Content(new([]byte))) }

// Content returns the text with doubled quotes unescaped. The result may alias scratch.
func (c *Cell) Content(scratch *[]byte) []byte {
	if !c.Quoted || bytes.IndexByte(c.Text, '"') < 0 {
		return c.Text
	}
	out := append((*scratch)[:0], c.Text...)[:0]
	for i := 0; i < len(c.Text); i++ {
		out = append(out, c.Text[i])
		if c.Text[i] == '"' {
			i++
		}
	}
	*scratch = out
	return out
}
