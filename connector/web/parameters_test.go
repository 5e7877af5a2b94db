package web

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestParameters(t *testing.T) {
	for text, want := range map[string]string{
		"where=a&where=b&limit=2":  "",
		"":                         "",
		"limt=2":                   "did you mean limit?",
		"Where=a":                  "did you mean where?",
		"frobnicate=1":             "want one of columns, where",
		"limit=1&limit=2":          "want it once",
		"where=s%20like%20'%a%'":   "write % as %25",
		"where=a%20=%201;limit=10": "write % as %25",
	} {
		_, err := Parameters(httptest.NewRequest(http.MethodGet, "/rows?"+text, nil), "columns", "where", "limit")
		if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %s", text, err, want)
		}
	}
}
