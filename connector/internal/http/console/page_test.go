package console

import (
	"io/fs"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"nyala/connector/api"
	"nyala/connector/internal/http/manual"
)

func TestFilesHaveATypeAndAreRevalidated(t *testing.T) {
	serve := func(name, tag string) (*httptest.ResponseRecorder, error) {
		w, r := httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, "/", nil)
		r.SetPathValue("file", name)
		r.Header.Set("If-None-Match", tag)
		return w, ServeFile(w, r)
	}
	err := fs.WalkDir(files, "static", func(name string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		name = strings.TrimPrefix(name, "static/")
		first, err := serve(name, `"of another release"`)
		again, _ := serve(name, first.Header().Get("ETag"))
		if first.Code != http.StatusOK || first.Header().Get("Content-Type") == "" || again.Code != http.StatusNotModified {
			t.Errorf("%s: got %d with %v, then %d", name, first.Code, first.Header(), again.Code)
		}
		return err
	})
	if err != nil {
		t.Error(err)
	}
	for _, name := range []string{"", "screens", "missing.js", "../page.html"} {
		if _, err := serve(name, ""); err == nil {
			t.Errorf("%q was served", name)
		}
	}
}

func TestPageStatesHealthWithoutScripts(t *testing.T) {
	w := httptest.NewRecorder()
	status := api.Status{Cluster: "tracking", Reasons: slices.Repeat([]string{"tablet 7 has no leader"}, 5000)}
	if err := WritePage(w, api.Overview{Status: status}, manual.New(nil)); err != nil {
		t.Fatal(err)
	}
	for text, want := range map[string]int{"<title>tracking: not healthy</title>": 1, "has no leader": reasonsMax, "and 4900 more": 1} {
		if got := strings.Count(w.Body.String(), text); got != want {
			t.Errorf("got %q %d times, want %d", text, got, want)
		}
	}
	if got := w.Header().Get("Content-Security-Policy"); !strings.HasPrefix(got, "default-src 'none'") || strings.Contains(got, "unsafe") {
		t.Errorf("got the policy %q", got)
	}
}

func TestPageWithoutScriptsLinksToTheManual(t *testing.T) {
	const runbook, other = "docs/operate/runbooks.md#a-lost-node", "docs/operate/security.md"
	files := fstest.MapFS{"docs/operate/runbooks.md": {Data: []byte("# Runbooks\n## A lost node\nStart it.\n")}}
	status := api.Status{Reasons: []string{"<b> is down (" + runbook + ")"}, Warnings: []string{"see " + other + " or " + runbook}}
	for m, shown := range map[*manual.Manual]string{manual.New(files): `<a href="/` + runbook + `">A lost node</a>`, manual.New(nil): runbook} {
		w := httptest.NewRecorder()
		if err := WritePage(w, api.Overview{Status: status}, m); err != nil {
			t.Fatal(err)
		}
		for _, want := range []string{"<li>&lt;b&gt; is down (" + shown + ")</li>", "note: see " + other + " or " + shown + "</li>"} {
			if !strings.Contains(w.Body.String(), want) {
				t.Errorf("got %s\nwant %s", w.Body, want)
			}
		}
	}
}

func TestManualStartsWithItsContents(t *testing.T) {
	w := httptest.NewRecorder()
	m := manual.New(fstest.MapFS{"docs/README.md": {Data: []byte("# All pages\n")}})
	err := ServeManualPage(w, httptest.NewRequest("GET", "/docs/", nil), m)
	if err != nil || !strings.Contains(w.Body.String(), "All pages") {
		t.Errorf("got %v, %s", err, w.Body)
	}
}
