package startoffsets

import (
	"slices"
	"testing"
)

func FuzzPositionsSurviveTheirText(f *testing.F) {
	for _, seed := range []string{"orders:0:6", "a.b-c:12:9223372036", "t:-1:0", "t:0:+1", "t:0", ":0:0", "a, b:0:0", "t:0:latest"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		p, ok := Parse(text)
		if !ok {
			return
		}
		if got := Split(Join([]Position{p, p})); !slices.Equal(got, []Position{p, p}) || p.Partition < 0 || p.Offset < 0 {
			t.Errorf("%q: got %v, want %v twice", text, got, p)
		}
	})
}

func TestOnlyOffsetsArePositions(t *testing.T) {
	for text, want := range map[string]bool{"t:0:6": true, "t:0": false, "t:0:-1": false, "t:0:latest": false, ":0:6": false} {
		if _, ok := Parse(text); ok != want {
			t.Errorf("%s: got %v, want %v", text, ok, want)
		}
	}
}
