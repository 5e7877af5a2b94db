package dialect

// Tests of the tokenizer.

import (
	"errors"
	"slices"
	"testing"
)

func TestTokensFollowPostgreSQLsRules(t *testing.T) {
	for text, want := range map[string][]string{
		`A$1 "B""c" 'd'';' $x$ $$; $x$`:  {"a$1", `B"c`, "d';", " $$; "},
		`'\' E'\''`:                      {`\`, `'`},
		"a/* ; /* ' */ */b-- ;\n\u00A0c": {"a", "b", "c"},
		`1.5e-3+.5::x<=$12`:              {"1.5e-3", "+", ".5", "::", "x", "<=", "$12"},
		`;;a*/**/b;`:                     {"a", "*", "b"},

		`a=-1*-+b<-c->-1`:                 {"a", "=", "-", "1", "*", "-", "+", "b", "<", "-", "c", "->", "-", "1"},
		`a@-b?c?|d?&e=>-f`:                {"a", "@-", "b", "?", "c", "?|", "d", "?&", "e", "=>", "-", "f"},
		`1..2 1.2.3 1.e2 1e 1_0.0_1 1__0`: {"1", "..", "2", "1.2", ".3", "1.e2", "1", "e", "1_0.0_1", "1", "__0"},
		"a\u2003b\u3000c\uFEFFd\u200Bé":   {"a", "b", "c", "d", "é"},

		`B'10' x'1f' N'a''b' ab'c' u&a`:              {"10", "1f", "a'b", "ab", "c", "u", "&", "a"},
		`E'\b\f\n\r\t\v\\''\101\x41\xg\303\251'`:     {"\b\f\n\r\tv\\'AAxgé"},
		`e'\u00e9\U0001F600\ud83d\ude00'`:            {"é😀😀"},
		`U&'\00e9\+01F600\\' u&"!0061\" uescape '!'`: {`é😀\`, `a\`},
		"'a' -- '\n 'b' 'c' $$d$$\n'e'":              {"ab", "c", "d", "e"},
		"E'\\x4'\n'1\\';'":                           {"\x041';"},
		"U&'\\00'\n'61' \"a\"\n\"b\"":                {"a", "a", "b"},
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
	for _, text := range []string{`'a''`, `"a`, `E'a\'`, `$a$ $b$`, `/* /* */`, "'a'\n'b", `U&"a`, `B'1`} {
		if _, err := Split(text); !errors.Is(err, ErrUnterminated) {
			t.Errorf("%s: got %v", text, err)
		}
	}
}

func TestInvalidEscapesAreRejected(t *testing.T) {
	for _, text := range []string{
		`E'\u12'`, `E'\0'`, `E'\xff'`, `E'\ud83d'`, `E'\ude00\ud83d'`, `E'\U00110000'`,
		`U&'\'`, `U&'\0000'`, `U&'\-001'`, `U&'a' UESCAPE 'a'`, `U&'a' UESCAPE '!!'`, `U&"a" UESCAPE`,
	} {
		if _, err := Split(text); err == nil || errors.Is(err, ErrUnterminated) {
			t.Errorf("%s: got %v", text, err)
		}
	}
}

func TestResolvedTextStaysApartFromItsNeighbours(t *testing.T) {
	for text, want := range map[string]string{`"a"U&"b"`: `"a" "b"`, "'a'\nE'b'": `'a' 'b'`, "B'1'\n'0'": `B'10'`} {
		if got := only(t, text).String(); got != want {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
	if s := only(t, `x'1f' 'x' $$b$$ b`); !s[0].IsBits() || slices.ContainsFunc(s[1:], Token.IsBits) {
		t.Errorf("%v: want only the first token to be bits", s)
	}
}

// FuzzEscapes checks that a token whose escapes are resolved reads the same when it is sent on.
func FuzzEscapes(f *testing.F) {
	for _, inside := range []string{`\\\101\x41\u00e9\ud83d\ude00`, `\0061\+01F600''`, "a'\n'b"} {
		f.Add(inside)
	}
	f.Fuzz(func(t *testing.T, inside string) {
		for _, text := range []string{"E'" + inside + "'", "U&'" + inside + "'", `U&"` + inside + `" UESCAPE '!'`} {
			tokens, err := tokenize(text)
			if err != nil {
				continue
			}
			if again := only(t, tokens[0].Text); len(again) != 1 || again[0].Value() != tokens[0].Value() {
				t.Fatalf("%q: got %v from %v", text, again, tokens[0])
			}
		}
	})
}
