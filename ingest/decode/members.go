package decode

// The members of an object or an array of JSON.

// Members goes through an object or an array that SkipValue has found valid.
type Members struct {
	Name  []byte // of the member at hand, with its quotes and escapes; nil in an array
	Value []byte
	text  []byte
	at    int // of the bracket or comma before the next member
}

// MembersOf begins before the first member. The text begins with its bracket.
func MembersOf(text []byte) Members { return Members{text: text} }

// Next goes to the next member, and tells whether there is one.
func (m *Members) Next() bool {
	if m.at >= len(m.text) || m.at > 0 && m.text[m.at] != ',' {
		return false
	}
	if m.text[0] == '{' {
		if m.Name = m.take(); m.Name == nil {
			return false
		}
	}
	m.Value = m.take()
	return m.Value != nil
}

// take reads the value behind the sign at m.at. It is nil if there is none.
func (m *Members) take() []byte {
	from := Space(m.text, m.at+1)
	to, reason := SkipValue(m.text, from, 0)
	if reason != "" {
		return nil
	}
	m.at = Space(m.text, to)
	return m.text[from:to]
}
