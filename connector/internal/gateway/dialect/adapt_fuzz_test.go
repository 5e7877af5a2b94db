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

// FuzzAdapt checks that the result is one statement with the same strings, so that no argument can
// become code.
func FuzzAdapt(f *testing.F) {
	for _, c := range adaptations {
		f.Add(c.text, `it's \`)
	}
	f.Fuzz(func(t *testing.T, text, argument string) {
		statements, _ := Split(text)
		for _, s := range statements {
			ColumnName(text)
			original := slices.Clone(s)
			adapted := s.Adapt([]string{Quote(argument)}).SQL
			if !slices.Equal(s, original) {
				t.Fatalf("the statement changed to %v", s)
			}
			if adapted == "" || strings.HasPrefix(adapted, "SELECT error(") {
				continue
			}
			if got, want := literals(only(t, adapted), argument), literals(s, argument); !slices.Equal(got, want) {
				t.Fatalf("%s: got the strings %q, want %q", adapted, got, want)
			}
		}
	})
}

func literals(s Statement, argument string) (texts []string) {
	for _, t := range s {
		if t.ParameterNumber() == 1 {
			texts = append(texts, Quote(argument))
		} else if t.Kind == String {
			texts = append(texts, t.Text)
		}
	}
	// The unit of EXTRACT becomes a string.
	return slices.DeleteFunc(texts, func(text string) bool { return slices.Contains(extractUnits, strings.Trim(text, "'")) })
}
