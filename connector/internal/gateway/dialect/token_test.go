package dialect

// Tests of the tokenizer.

import (
	"slices"
	"testing"
)

func TestTokensFollowPostgreSQLsRules(t *testing.T) {
	for text, want := range map[string][]string{
		`A$1 "B""c" 'd'';' $x$ $$; $x$`:  {"a$1", `B"c`, "d';", " $$; "},
		`'\' E'\''`:                      {`\`, `\'`},
		"a/* ; /* ' */ */b-- ;\n\u00A0c": {"a", "b", "c"},
		`1.5e-3+.5::x<=$12`:              {"1.5e-3", "+", ".5", "::", "x", "<=", "$12"},
		`;;a*/**/b;`:                     {"a", "*", "b"},
	} {
		var got []string
		for _, token := range only(t, text) {
			got = append(got, token.Value())
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s: got %q, want %q", text, got, want)
		}
	}
}

func TestUnterminatedTextIsRejected(t *testing.T) {
	for _, text := range []string{`'a''`, `"a`, `E'a\'`, `$a$ $b$`, `/* /* */`} {
		if _, err := Split(text); err == nil {
			t.Errorf("%s: got no error", text)
		}
	}
}
