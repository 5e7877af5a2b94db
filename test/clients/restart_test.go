//go:build external

package clients

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"nyala/test/clients/internal/driver"
	"nyala/test/internal/rig"
)

// checkRollingRestart repeats the examples behind the manual's nginx, while each node in turn gets
// SIGTERM. An example spends most of its time starting, so the drivers keep requests in flight.
func (s *site) checkRollingRestart(t *testing.T, examples []example, drivers map[string][]string) {
	proxy, accessLog := s.startNginx(t, readPage(t, "../../docs/operate/proxy.md").find(t, "nginx", "upstream").text)
	l, runs := newLoops(t), newLoops(t)
	defer runs.stop()
	defer l.stop()
	loaded, begin := context.WithCancel(t.Context())
	defer begin()
	for _, e := range examples {
		language := e.program.language
		s.save(filepath.Join(e.dir, e.program.file), e.page.secured(t, e.program, []string{proxy, proxy, proxy}))
		s.save(filepath.Join(e.dir, "ca.crt"), readFile(t, s.path("access", "ca.crt")))
		e.env = append(e.env, "NYALA_TOKEN="+s.tokens["manual"])
		if language == "python" {
			s.loadGunicorn(l, e, proxy)
		}
		runs.start(language, func(int) error {
			<-loaded.Done()
			return prints(e.command(e.start), e.program.text)
		})
	}
	for language, command := range drivers {
		for name, nodes := range map[string][]string{" through nginx": {proxy}, " directly": s.Addresses()} {
			d, id := driver.Start(t, command), driver.Int(len(l.rounds))
			mustCall(t, d, s.open("load", "load", nodes...), driver.Request{Call: "writer"})
			l.start(language+name, func(round int) error { return writeAndRead(d, id, round) })
		}
	}
	l.await(1)
	begin()
	restarts := 0
	for ; !t.Failed() && (restarts < len(s.Nodes) || !runs.completed(2)); restarts++ {
		n := s.Nodes[restarts%len(s.Nodes)]
		rig.Check(t, n.Node.Stop(time.Minute))
		l.await(3)
		s.start(t, n)
		l.await(3)
	}
	for name, rounds := range runs.rounds {
		t.Logf("the example in %s has run %d times", name, rounds.Load())
	}
	t.Logf("%d restarts, %d requests through nginx", restarts, strings.Count(readFile(t, accessLog), "\n"))
}

// writeAndRead changes a row, mostly by a plain put, which a client must not repeat after a failure.
func writeAndRead(d *driver.Driver, id string, round int) error {
	text := fmt.Sprint("round ", round)
	rows := []any{map[string]any{"id": id, "text": text}}
	requests := []driver.Request{{Call: "put", Rows: rows}, {Call: "get", Key: map[string]any{"id": id}}}
	if round%5 == 0 {
		requests = []driver.Request{{Call: "write", Rows: rows}, {Call: "flush"}, {Call: "scan", Where: "id = ?", Args: []any{id}}}
	}
	got, err := callAll(d, requests...)
	if err == nil && (len(got.Rows) != 1 || got.Rows[0] == nil || got.Rows[0].(map[string]any)["text"] != text) {
		return fmt.Errorf("got %v, want %v", got.Rows, rows)
	}
	return err
}

// loadGunicorn serves the page's web service from forks of a process that has already used its client.
func (s *site) loadGunicorn(l *loops, e example, proxy string) {
	t, address := l.t, rig.Loopback(rig.FreePort(l.t))
	s.save(filepath.Join(e.dir, "app.py"), e.page.secured(t, e.page.find(t, "python", "def app("), []string{proxy, proxy, proxy}))
	for _, name := range []string{"forked.py", "requirements.txt"} {
		s.save(filepath.Join(e.dir, name), readFile(t, "testdata/"+name))
	}
	e.run("venv/bin/pip install --quiet -r requirements.txt")
	script := strings.Replace(e.page.find(t, "sh", "gunicorn --preload").text, "app:app", "--bind "+address+" forked:serve", 1)
	cmd := exec.Command("sh", "-ec", strings.Replace(script, "venv/bin/gunicorn", "HOME=$PWD exec venv/bin/gunicorn", 1))
	cmd.Dir, cmd.Env = e.dir, e.env
	rig.StartServer(t, "gunicorn", cmd).AwaitListening(t, time.Minute, address)
	l.start("gunicorn example", func(int) error {
		return responds("GET", "http://"+address+"/example", "", strings.Join(printed(e.program.text), "\n"))
	})
	for user, method := range []string{"PUT", "PUT", "POST", "POST"} {
		l.start(fmt.Sprint("gunicorn user ", user), func(round int) error {
			url, name := fmt.Sprintf("http://%s/%d", address, 10_000+user), fmt.Sprintf("(user %d, round %d)", user, round)
			return cmp.Or(responds(method, url, name, ""), responds("GET", url, "", name))
		})
	}
}

// responds expects a successful response that contains a text.
func responds(method, url, body, want string) error {
	request, err := http.NewRequest(method, url, strings.NewReader(body))
	if err != nil {
		return err
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	got, err := io.ReadAll(response.Body)
	if err != nil || response.StatusCode >= 300 || !strings.Contains(string(got), want) {
		return fmt.Errorf("%s: got %s %q, want %q: %v", method, response.Status, got, want, err)
	}
	return nil
}
