package routes_test

import (
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"

	"nyala/connector/internal/clustertest"
)

// The page escapes names that users chose, and text that others sent to a node.
func TestPage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 1, 1, 1)
		c.StartAll()
		c.Produce(0, 1234)
		c.Await("n1", 1234)
		c.Config.Cluster.Name = `<b>"x"&`
		get := func(path string) (*http.Response, string) {
			r, err := c.Nodes["n1"].Peers.Users.Get("http://n1:7481" + path)
			if err != nil {
				t.Fatal(err)
			}
			defer r.Body.Close()
			text, err := io.ReadAll(r.Body)
			if err != nil {
				t.Fatal(err)
			}
			return r, string(text)
		}
		r, text := get("/")
		if r.StatusCode != http.StatusOK || r.Header.Get("Content-Type") != "text/html; charset=utf-8" {
			t.Errorf("got %d, %v", r.StatusCode, r.Header)
		}
		for _, want := range []string{"&lt;b&gt;&#34;x&#34;&amp; is", "1,234 rows", `href="/api/v1/tables/events/rows?limit=100"`} {
			if !strings.Contains(text, want) {
				t.Errorf("no %q in\n%s", want, text)
			}
		}
		if strings.Contains(text, "<b>") {
			t.Errorf("got\n%s", text)
		}
		for part := range strings.SplitSeq(text, `href="`) {
			if link, _, ok := strings.Cut(part, `"`); ok && strings.HasPrefix(link, "/") {
				if r, body := get(link); r.StatusCode != http.StatusOK {
					t.Errorf("%s: got %d: %s", link, r.StatusCode, body)
				}
			}
		}
		if r, _ := get("/nothing"); r.StatusCode != http.StatusNotFound {
			t.Errorf("another path: got %d", r.StatusCode)
		}
		c.StopAll()
	})
}
