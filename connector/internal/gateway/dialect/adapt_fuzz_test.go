package dialect

// Fuzz tests of the tokenizer and the adaptations.

import (
	"slices"
	"strings"
	"testing"
)

// FuzzSplit checks that a statement's text has the same tokens, and that quoted text is one token.
func FuzzSplit(f *testing.F) {
	f.Add("select E'\\'', $a$;$a$, \"x\"\"\" /* /* */ */ -- c\n; 1e+5-/**/-$1")
	f.Fuzz(func(t *testing.T, text string) {
		for _, quoted := range []string{Quote(text), QuoteName(text)} {
			if s := only(t, quoted); len(s) != 1 || s[0].Value() != text {
				t.Fatalf("%q: got the tokens %v", quoted, s)
			}
		}
		statements, _ := Split(text)
		for _, s := range statements {
			s[0].Space = ""
			if again := only(t, s.String()); !slices.Equal(again, s) {
				t.Fatalf("got %v, want %v", again, s)
			}
		}
	})
}

// FuzzAdapt checks that the result is one statement, in which an argument has not become code.
func FuzzAdapt(f *testing.F) {
	for _, e := range expressions {
		f.Add("select "+e[0]+", $1 from t where "+e[0]+" = $1", `it's \`)
	}
	for _, s := range statements {
		f.Add(s[0], "1.5")
	}
	f.Add("select indkey[$1], indclass[:1], $1::regclass::text from pg_index where indkey = $1 or $1 = any(indclass)", "1")

	const marker = "argument_marker"
	f.Fuzz(func(t *testing.T, text, argument string) {
		argument += "' " + marker + ` " ` + marker
		o := options(Argument{Text: &argument})

		statements, _ := Split(text)
		for _, s := range statements {
			original := slices.Clone(s)
			query, err := s.Adapt(o)
			if !slices.Equal(s, original) {
				t.Fatalf("the statement changed to %v", s)
			}
			if err != nil || query.SQL == "" || strings.Contains(text, marker) {
				continue
			}
			if slices.ContainsFunc(only(t, query.SQL), func(t Token) bool { return t.Is(marker) }) {
				t.Fatalf("the argument has become code in %s", query.SQL)
			}
		}
	})
}
