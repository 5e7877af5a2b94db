package schema

import (
	"bytes"
	"strings"
	"testing"
)

// A text of one byte does not take the path that tests eight at a time.
func TestJSONStringEscapesEachByteAtEachPosition(t *testing.T) {
	alone := func(c byte) string {
		quoted := AppendJSONString(nil, []byte{c})
		return string(quoted[1 : len(quoted)-1])
	}
	for _, other := range []byte{0, ' ', '#', ']', 0x80, 0xa2, 0xdc, 0xff} {
		for c := range 256 {
			for at := range 18 {
				text := bytes.Repeat([]byte{other}, 18)
				text[at] = byte(c)
				want := `"` + strings.Repeat(alone(other), at) + alone(byte(c)) + strings.Repeat(alone(other), 17-at) + `"`
				if got := string(AppendJSONString(nil, text)); got != want {
					t.Fatalf("%q: got %q, want %q", text, got, want)
				}
			}
		}
	}
}
