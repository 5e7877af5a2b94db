package where

import (
	"fmt"
	"net/url"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"nyala/store/schema"
)

var twoStrings = &schema.Schema{Columns: []schema.Column{
	{ID: 1, Name: "a", Type: schema.Type{Kind: schema.String}}, {ID: 2, Name: "b", Type: schema.Type{Kind: schema.String}},
}}

func TestLiteralIsAlwaysAValue(t *testing.T) {
	pieces := rapid.SampledFrom([]string{"a", "b", "'", `\`, `"`, "’", "“", " or ", " != ", "%", "+", "null", ";", "\x00", "::value"})
	rapid.Check(t, func(t *rapid.T) {
		text := strings.Join(rapid.SliceOfN(pieces, 0, 6).Draw(t, "text"), "")
		// The last form parses only if a backslash escapes a quote.
		form := rapid.SampledFrom([]string{"a = ?", "? = a", "a in (?, ?)", "? <= a and a<=?", `b != 'it\'s' and a = ?`}).Draw(t, "form")
		c, err := Bind(strings.ReplaceAll(form, "?", "'"+url.PathEscape(text)+"'::value"), "t", twoStrings, time.Time{})
		if err != nil {
			t.Fatal(err)
		}
		row := func(a, b string) []schema.Value { return []schema.Value{{Bytes: []byte(a)}, {Bytes: []byte(b)}} }
		if !c.Fits(twoStrings, row(text, "x")) || c.Fits(twoStrings, row(text+"x", "a")) {
			t.Fatal("the condition is not a test of a for the text")
		}
	})
}

func TestInvalidLiterals(t *testing.T) {
	for text, want := range map[string]string{
		"typo = 'a'::value":       `no column "typo"`,
		"'a'::value = 'b'::value": "got a value, want a column",
		"'a'::value is null":      "got a value, want a column",
		"a = '100%'::value":       "want percent-encoded UTF-8",
		"a = '%ff'::value":        "want percent-encoded UTF-8",
	} {
		if _, err := Bind(text, "t", twoStrings, time.Time{}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %s", text, err, want)
		}
	}
	if _, err := BindLasting("'x'::value = a", "t", twoStrings); err == nil || !strings.Contains(err.Error(), "in a stored condition") {
		t.Errorf("a stored condition: got %v", err)
	}
}

func TestLiteralFitsItsColumn(t *testing.T) {
	s := &schema.Schema{Columns: []schema.Column{
		{ID: 1, Name: "s", Type: schema.Type{Kind: schema.String}}, {ID: 2, Name: "b", Type: schema.Type{Kind: schema.Binary}},
		{ID: 3, Name: "n", Type: schema.Type{Kind: schema.Int64}}, {ID: 4, Name: "d", Type: schema.Type{Kind: schema.Date}},
	}}
	row := []schema.Value{{Bytes: []byte("user")}, {Bytes: []byte(" \xff")}, {Int: 7}, {Int: 1}}
	for text, want := range map[string]string{
		"s = 'user'::bytes and s like 'u%25'::bytes and s = 'user'::utf8": "",
		"(b, n) = ('%20%ff'::bytes, '7'::utf8) and b > ''::bytes":         "",
		"d = '1970-01-02T00:00:00%2B14:00'::value":                        "",
		"d < '1970-01-02T00:00:01Z'::value":                               "",

		"b = 'user'::utf8":    "want bytes, not text",
		"n = '7'::bytes":      "not bytes",
		"s = '%ff'::bytes":    "valid UTF-8",
		"s like '%ff'::bytes": "valid UTF-8",
		"n = '7'::int":        "or no suffix",
	} {
		c, err := Bind(text, "t", s, time.Time{})
		if want == "" && (err != nil || !c.Fits(s, row)) {
			t.Errorf("%s: got %v, want a match", text, err)
		} else if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got %v, want %s", text, err, want)
		}
	}
}
