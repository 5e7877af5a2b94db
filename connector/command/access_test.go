package command

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"nyala/configs"
	"nyala/connector"
	"nyala/store/vfs"
)

func mustWrite(t *testing.T, path, text string) string {
	t.Helper()
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// securedConfig runs nyala access init for one node, on a file without its last line break.
func securedConfig(t *testing.T) (config, server, admin string) {
	addresses := freeAddresses(t, 2)
	text := fmt.Sprintf("cluster: {name: c, nodes: [{id: n1, peer: %q, http: %q, data: d}]}\n", addresses[0], addresses[1]) +
		"tables: [{name: events, columns: [{name: id, type: int64}], primary_key: [id]}]"
	config = writeConfig(t, text)
	nyala(nil, "token", "list", "--config", config).want(t, exitUsage, "", "run nyala access init")
	first := nyala(nil, "access", "init", "--config", config)
	first.want(t, exitDone, "access:", "shown only once")
	nyala(nil, "access", "init", "--config", config).want(t, exitDone, first.stdout, "were kept") // the first run lacked >>
	mustWrite(t, config, text+first.stdout)
	nyala(nil, "access", "init", "--config", config).want(t, exitDone, "", "were kept")
	return config, addresses[1], regexp.MustCompile(`nyala_\w{64}`).FindString(first.stderr)
}

func TestAccessFiles(t *testing.T) {
	config, _, admin := securedConfig(t)
	env, dir := []string{"NYALA_CONFIG", config}, filepath.Join(filepath.Dir(config), "access")
	for _, name := range []string{"ca.key", "n1.key", "secret", "tokens.yaml"} {
		if info, err := os.Stat(filepath.Join(dir, name)); err != nil || info.Mode() != 0o600 {
			t.Errorf("%s: got %v, %v, want mode 0600", name, info, err)
		}
	}
	for line, message := range map[string]string{
		"token create a": "needs RIGHT", "token create read:events monitor": "NAME: got", "token create a reed:events": "read:TABLE",
		"token create a admin --expires 2001-01-01": "in the future", "access cert n2": "not in the configuration",
	} {
		nyala(env, strings.Fields(line)...).want(t, exitUsage, "", message)
	}
	nyala(env, "token", "create", "admin", "monitor").want(t, exitFailed, "", "exists")
	if got := nyala(env, "token", "revoke", admin); got.status != exitFailed || strings.Contains(got.stderr, admin) {
		t.Errorf("revoking by the token itself: got %+v", got)
	}

	tokens := mustWrite(t, filepath.Join(dir, "tokens.yaml"), fmt.Sprintf("# Ops\n- name: old\n  sha256: %064d\n  rights: [admin]", 0))
	var all sync.WaitGroup
	for i := range 8 {
		all.Go(func() {
			nyala(env, "token", "create", fmt.Sprint("t", i), "read:*,monitor", "--expires", "1d").want(t, 0, "nyala_", "Copy")
		})
	}
	all.Wait()
	nyala(env, "token", "revoke", "t3").want(t, exitDone, "", "still valid on the nodes that have another")
	nyala(env, "token", "rotate", "t4").want(t, exitFailed, "", "no node")
	if text, _ := os.ReadFile(tokens); !strings.HasPrefix(string(text), "# Ops") {
		t.Errorf("the comment is lost:\n%s", text)
	}
	nyala(env, "token", "revoke", "old").want(t, exitDone, "", "Copy")
	if got := nyala(env, "token", "list").stdout; strings.Count(got, "read:* monitor") != 7 || strings.Contains(got, "old") {
		t.Errorf("got the tokens\n%s", got)
	}

	nyala(env, "access", "ca", "add").want(t, exitDone, "", "Copy")
	nyala(env, "access", "ca", "prune").want(t, exitFailed, "", "run nyala access cert n1")
	nyala(env, "access", "cert", "n1").want(t, exitDone, "", "Copy")
	nyala(env, "access", "ca", "prune").want(t, exitDone, "", "Copy")
	nyala(nil, "config", "check", config).want(t, exitDone, "", "is valid")
	key := mustWrite(t, filepath.Join(dir, "n1.key"), "")
	nyala(nil, "config", "check", config).want(t, exitUsage, "", "n1.key")
	os.Remove(key)
	nyala(nil, "config", "check", config).want(t, exitDone, "", "n1 were not checked")
	exposed := writeConfig(t, "cluster: {name: c, nodes: [{id: n1, peer: 127.0.0.1:7401, http: ':7481', data: d}]}")
	nyala(nil, "config", "check", exposed).want(t, exitDone, "", "anyone who can reach a node")
}

func TestCommandsLogIn(t *testing.T) {
	path, server, admin := securedConfig(t)
	config, err := configs.Load(path)
	if err != nil {
		t.Fatal(err)
	}
	node, err := connector.Start(connector.Options{
		Config: config, Node: "n1", FS: vfs.NewMem(), Logger: slog.New(slog.DiscardHandler), Entropy: rand.Reader,
		Listen: func(addr string) (net.Listener, error) { return net.Listen("tcp", addr) },
		Dial:   func(_ context.Context, addr string) (net.Conn, error) { return net.Dial("tcp", addr) },
	})
	if err != nil {
		t.Fatal(err)
	}
	defer node.Close()
	for end := time.Now().Add(time.Minute); !node.Ready() && time.Now().Before(end); {
		time.Sleep(20 * time.Millisecond)
	}
	dir := filepath.Dir(path)
	as := func(name, right string) []string {
		token := nyala(nil, "token", "create", name, right, "--config", path).stdout
		return []string{"NYALA_SERVER", server, "NYALA_CA_FILE", filepath.Join(dir, "access", "ca.crt"), "NYALA_TOKEN", token}
	}
	reader, writer := as("reader", "read:events"), as("writer", "write:events")
	if got := nyala(writer, "load", "events", mustWrite(t, filepath.Join(dir, "rows.csv"), "id\n7\n")); got.status != exitDone {
		t.Errorf("load: %+v", got)
	}
	for _, set := range []string{"id=8", "other=8", "id"} {
		nyala(writer, "load", "events", filepath.Join(dir, "rows.csv"), "--set", set).want(t, exitFailed, "", "that the file lacks")
	}
	nyala(reader, "scan", "events", "--count", "--server", "https://"+server+"/").want(t, exitDone, "1\n", "")
	if got := nyala(writer, "load", "events", mustWrite(t, filepath.Join(dir, "empty.json"), "{}\n"), "--set",
		"id=7"); got.status != exitDone {
		t.Errorf("load --set: %+v", got)
	}
	nyala(reader, "scan", "events", "--count", "--at", time.Now().Format(time.RFC3339Nano)).want(t, exitDone, "1\n", "")
	nyala(reader, "export", "events", "--to", t.TempDir()).want(t, exitDone, "rows   1", "")
	nyala(reader, "table", "describe", "events").want(t, exitDone, "events: 1 row", "")
	file := mustWrite(t, filepath.Join(dir, "token"), "\ufeff"+admin+"\r\n")
	nyala(nil, "status", "--config", path, "--token-file", file).want(t, exitDone, "is healthy", "")

	checkRightsOfReturnedRows(t, writer, admin)

	old := as("brief", "read:events")
	rotated := nyala(nil, "token", "rotate", "brief", "--config", path) // signed with the secret
	rotated.want(t, exitDone, "nyala_", "All nodes have")
	current := append(old[:5:5], rotated.stdout)
	nyala(old, "scan", "events", "--count").want(t, exitFailed, "", "revoked")
	nyala(current, "scan", "events", "--count").want(t, exitDone, "1\n", "")
	nyala(current, "token", "revoke", "brief").want(t, exitFailed, "", "lacks the right admin")
	nyala(append(old[:5:5], admin), "token", "revoke", "brief").want(t, exitDone, "", "All nodes have")
	nyala(current, "scan", "events", "--count").want(t, exitFailed, "", "revoked")

	nyala(reader, "status").want(t, exitFailed, "", "reader lacks the right monitor")
	nyala(nil, "status", "--config", path).want(t, exitFailed, "", "NYALA_TOKEN")
	nyala(nil, "status", "--server", server).want(t, exitFailed, "", "use https://")
	nyala(nil, "status", "--server", "https://"+server).want(t, exitFailed, "", "NYALA_CA_FILE")
	nyala(nil, "status", "--token-file", admin).want(t, exitUsage, "", "the name of a file")

	// A token is not sent in plain text by default.
	plain := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { t.Error("got a plain request") }))
	defer plain.Close()
	nyala([]string{"NYALA_TOKEN", admin}, "status", "--server", plain.Listener.Addr().String()).want(t, exitFailed, "", "--server http://")
}

// checkRightsOfReturnedRows needs a row with the id 7, and the environment of a user who may only write.
func checkRightsOfReturnedRows(t *testing.T, writer []string, admin string) {
	ca, err := os.ReadFile(writer[3])
	if err != nil {
		t.Fatal(err)
	}
	transport := &http.Transport{TLSClientConfig: &tls.Config{RootCAs: x509.NewCertPool()}, DisableKeepAlives: true}
	transport.TLSClientConfig.RootCAs.AppendCertsFromPEM(ca)
	for _, c := range []struct {
		token, query string
		status       int
	}{{writer[5], "if=id=8", 412}, {admin, "if=id=8", 412}, {writer[5], "returning=true", 403}, {admin, "returning=true", 200}} {
		target := "https://" + writer[1] + "/api/v1/tables/events/rows?op=merge&" + c.query
		req, _ := http.NewRequest(http.MethodPost, target, strings.NewReader(`{"id":7}`))
		req.Header.Set("Authorization", "Bearer "+strings.TrimSpace(c.token))
		res, err := transport.RoundTrip(req)
		if err != nil {
			t.Fatal(err)
		}
		body, _ := io.ReadAll(res.Body)
		res.Body.Close()
		if res.StatusCode != c.status || strings.Contains(string(body), `{"id":7`) != (c.token == admin) {
			t.Errorf("%s: got %d %s, want %d, and the row only for the admin", c.query, res.StatusCode, body, c.status)
		}
	}
}
