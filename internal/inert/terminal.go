package inert

// Text for terminals.

import (
	"fmt"
	"io"
	"sync"
	"unicode"
	"unicode/utf8"
)

// IsControl reports whether a character can drive a terminal, break a line or reorder text.
func IsControl(r rune) bool {
	return unicode.IsControl(r) || r > unicode.MaxLatin1 && unicode.In(r, unicode.Bidi_Control, unicode.Zl, unicode.Zp)
}

// AppendEscaped appends text with \uXXXX for each control character other than newline and tab, and
// \xXX for each byte that is not UTF-8. Valid JSON without carriage returns keeps its meaning.
func AppendEscaped(b, text []byte) []byte {
	for len(text) > 0 {
		r, size := utf8.DecodeRune(text)
		switch {
		case r == utf8.RuneError && size == 1:
			b = fmt.Appendf(b, `\x%02x`, text[0])
		case r != '\n' && r != '\t' && IsControl(r):
			b = fmt.Appendf(b, `\u%04x`, r)
		default:
			b = append(b, text[:size]...)
		}
		text = text[size:]
	}
	return b
}

// Terminal is a writer that escapes as AppendEscaped does. It is safe for concurrent use.
type Terminal struct {
	Raw io.Writer // the terminal itself, for the program's own colors and progress lines

	mu struct {
		sync.Mutex
		partial []byte // the start of a character whose rest comes with the next write
	}
}

// Write implements io.Writer.
func (t *Terminal) Write(b []byte) (int, error) {
	t.mu.Lock()
	text := append(t.mu.partial, b...)
	end := len(text)
	for i := max(0, end-utf8.UTFMax+1); i < end; i++ {
		if !utf8.FullRune(text[i:]) {
			end = i
		}
	}
	t.mu.partial = append([]byte(nil), text[end:]...)
	t.mu.Unlock()
	if _, err := t.Raw.Write(AppendEscaped(nil, text[:end])); err != nil {
		return 0, err
	}
	return len(b), nil
}
