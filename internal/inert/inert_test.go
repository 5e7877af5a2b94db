package inert

import (
	"bytes"
	"encoding/json"
	"strings"
	"testing"
	"unicode/utf8"

	"pgregory.net/rapid"
)

func TestControlAndDirectionCharactersAreEscaped(t *testing.T) {
	for text, want := range map[string]string{
		"a\x1b[31m\r\a\x7f":        `a\u001b[31m\u000d\u0007\u007f`,
		"\u009b\u202e\u2066\u2028": `\u009b\u202e\u2066\u2028`,
		"\x9b\xff":                 `\x9b\xff`,
		"é\t日本 שלום \ufffd\n":      "é\t日本 שלום \ufffd\n",
		"👩\u200d💻":                 "👩\u200d💻",
	} {
		if got := string(AppendEscaped(nil, []byte(text))); got != want {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
}

func TestTerminalOutputDoesNotDependOnWriteBoundaries(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		pieces := rapid.SliceOf(rapid.SampledFrom([]string{"a", "é", "👩", "\u009b", "\u202e", "\x1b", "\xc2", "\x9b", "\xe2\x80"}))
		text := []byte(strings.Join(pieces.Draw(t, "text"), "") + "\n")
		var out bytes.Buffer
		w := &Terminal{Raw: &out}
		for rest := text; len(rest) > 0; {
			n := rapid.IntRange(1, min(4, len(rest))).Draw(t, "bytes")
			if got, err := w.Write(rest[:n]); got != n || err != nil {
				t.Fatal(got, err)
			}
			rest = rest[n:]
		}
		got := out.Bytes()
		if !bytes.Equal(got, AppendEscaped(nil, text)) || !utf8.Valid(got) || bytes.ContainsFunc(got[:len(got)-1], IsControl) {
			t.Fatalf("%q: got %q", text, got)
		}
	})
}

func TestEscapedJSONKeepsItsMeaning(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		want, got := rapid.String().Draw(t, "text")+"\\\u202e\x7f", ""
		text, _ := json.Marshal(want)
		if err := json.Unmarshal(AppendEscaped(nil, text), &got); err != nil || got != want {
			t.Fatalf("got %q, want %q: %v", got, want, err)
		}
	})
}

func TestFormulasAreMarkedAsText(t *testing.T) {
	for text, want := range map[string]string{
		"=1+1": "'=1+1", "+1": "'+1", "-x": "'-x", "@SUM(A1)": "'@SUM(A1)", "\tx": "'\tx", "\r=1": "'\r'=1", "  =1": "'  =1",
		"＝1":     "'＝1",
		"\x00=1": "'\x00=1", "a;=1;b": "a;'=1;b", `a;"=1"`: `a;'"=1"`, "": "", "a=1": "a=1", "a;b;": "a;b;", "'=1": "'=1",
		"\t=1": "'\t=1", "a\r\n=1\r\nb": "a\r\n'=1\r\nb",
	} {
		if got := string(AppendCell(nil, []byte(text))); got != want {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
}
