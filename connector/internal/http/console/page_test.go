package console

import (
	"io/fs"
	"net/http"
	"net/http/httptest"
	"net/url"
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

func TestManualHasASidebarASearchAndItsFormerAddresses(t *testing.T) {
	const folder = "docs/" // apart from the names, so that no check takes them for real pages
	m := manual.New(fstest.MapFS{
		folder + "README.md": {Data: []byte("# All pages\n## Operate\n[a](a.md)\n")},
		folder + "a.md":      {Data: []byte("# Disks\n## A full disk\nDelete `<b>` files.\n")},
		folder + "moved.txt": {Data: []byte("old.md a.md\na.md#full a.md#a-full-disk\n")},
	})
	serve := func(page, query string) (*httptest.ResponseRecorder, error) {
		w, r := httptest.NewRecorder(), httptest.NewRequest("GET", "/?q="+url.QueryEscape(query), nil)
		r.SetPathValue("page", page)
		return w, ServeManualPage(w, r, m)
	}

	section := `<a href="/` + folder + `a.md#a-full-disk">`
	for _, c := range []struct{ page, query, want string }{
		{"a.md", "", `<details open><summary>Operate</summary>`},
		{"a.md", "", `aria-current="page">Disks</a><ul><li>` + section + "A full disk</a>"},
		{"a.md", "", `id="full">The section that you followed has ` + section},
		{"", "", `<details><summary>Operate</summary>`},
		{"", "deleting", section + "A full disk</a> <small>in Disks</small>"},
		{"", "deleting", "<mark>Delete </mark>&lt;b&gt; files."},
		{"", `"><script>`, `value="&#34;&gt;&lt;script&gt;"`},
		{"", `"><script>`, "No section matches “&#34;&gt;&lt;script&gt;”"},
	} {
		if w, err := serve(c.page, c.query); err != nil || !strings.Contains(w.Body.String(), c.want) {
			t.Errorf("page %q, query %q: got %v, %s\nwant %s", c.page, c.query, err, w.Body, c.want)
		}
	}

	if w, err := serve("old.md", ""); err != nil || w.Code != http.StatusFound || w.Header().Get("Location") != "/"+folder+"a.md" {
		t.Errorf("a page that has moved: got %v, status %d, %v", err, w.Code, w.Header())
	}
	if _, err := serve("", strings.Repeat("é", 201)); err == nil || !strings.Contains(err.Error(), "at most 200") {
		t.Errorf("a long query: got %v", err)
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
