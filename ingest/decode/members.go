package decode

// Iterating over a JSON object or array.

// Members iterates over an object or array that SkipValue has validated.
type Members struct {
	Name  []byte // the current member's name, with quotes and escapes; nil in an array
	Value []byte
	text  []byte
	at    int // position of the bracket or comma before the next member
}

// MembersOf returns an iterator positioned before the first member. text must start with its
// bracket.
func MembersOf(text []byte) Members { return Members{text: text} }

// Next advances to the next member, and reports whether there is one.
func (m *Members) Next() bool {
	if m.at >= len(m.text) || m.at > 0 && m.text[m.at] != ',' {
		return false
	}
	if m.text[0] == '{' {
		m.Name = m.take()
		if m.Name == nil {
			return false
		}
	}
	m.Value = m.take()
	return m.Value != nil
}

// take returns the value after the delimiter at m.at, or nil if there is none.
func (m *Members) take() []byte {
	from := Space(m.text, m.at+1)
	to, reason := SkipValue(m.text, from, 0)
	if reason != "" {
		return nil
	}
	m.at = Space(m.text, to)
	return m.text[from:to]
}
