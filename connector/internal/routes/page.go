package routes

// GET /: the status page for browsers, rendered from page.html.

import (
	"bytes"
	_ "embed"
	"fmt"
	"html/template"
	"net/http"
	"strconv"

	"nyala/connector/api"
)

//go:embed page.html
var pageText string

// pageTemplate escapes names that users have chosen.
var pageTemplate = template.Must(template.New("page").Funcs(template.FuncMap{"count": grouped, "mib": mebibytes,
	"mark": stateMark}).Parse(pageText))

// getPage serves the cluster's status page, with links to more detail. It has no scripts.
func (s *Routes) getPage(w http.ResponseWriter, r *http.Request) error {
	var out bytes.Buffer
	err := pageTemplate.Execute(&out, struct {
		api.Status
		Node string
	}{s.Cluster.Status(r.Context()), s.self.Node})
	if err != nil {
		return err
	}
	h := w.Header()
	h.Set("Content-Type", "text/html; charset=utf-8")
	h.Set("Cache-Control", "no-store")
	h.Set("Content-Security-Policy", "default-src 'none'; style-src 'unsafe-inline'; frame-ancestors 'none'; base-uri 'none'")
	_, _ = out.WriteTo(w) // fails only if the client has left
	return nil
}

// stateMark returns the style class for the state of a node or connector.
func stateMark(state string) string {
	switch state {
	case api.StateUp, api.ConnectorRunning, api.ConnectorPaused:
		return "good"
	}
	return "bad"
}

// grouped formats a number with a thin space every three digits.
func grouped(n any) string {
	s := fmt.Sprint(n)
	for i := len(s) - 3; i > 0; i -= 3 {
		s = s[:i] + "\u2009" + s[i:]
	}
	return s
}

func mebibytes(bytes int64) string { return strconv.FormatFloat(float64(bytes)/(1<<20), 'f', 1, 64) }
