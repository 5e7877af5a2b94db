package gateway

import (
	"strings"
	"testing"
)

func TestFetchNamesTheCountThatItRejects(t *testing.T) {
	for text, want := range map[string]string{
		"fetch 1.5 from c":          `syntax error at or near "1.5"`,
		"move absolute -1e3 from c": `syntax error at or near "-1e3"`,
		"fetch 2147483648 from c":   `syntax error at or near "2147483648"`,
		"fetch 1 from":              "syntax error at end of input",
	} {
		statements, err := split(text)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := parseFetch(statements[0]); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %s", text, err, want)
		}
	}
}
