package command

import (
	"archive/tar"
	"compress/gzip"
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"runtime/pprof"
	"strings"
	"testing"

	"nyala/configs"
	"nyala/connector"
	"nyala/store/vfs"
)

// unpack returns the files of a bundle, by their names below its directory.
func unpack(t *testing.T, bundle string) map[string]string {
	t.Helper()
	zipped, err := gzip.NewReader(strings.NewReader(bundle))
	if err != nil {
		t.Fatal(err)
	}
	files := map[string]string{}
	for archive := tar.NewReader(zipped); ; {
		header, err := archive.Next()
		if err == io.EOF {
			return files
		}
		content, readErr := io.ReadAll(archive)
		if err != nil || readErr != nil {
			t.Fatal(err, readErr)
		}
		_, name, _ := strings.Cut(header.Name, "/")
		files[name] = string(content)
	}
}

func wantFiles(t *testing.T, files, parts map[string]string) {
	t.Helper()
	for name, part := range parts {
		if !strings.Contains(files[name], part) {
			t.Errorf("%s: got %.500q, want %q", name, files[name], part)
		}
	}
}

// Of three nodes, n1 is down and n3 accepts connections but never responds.
func TestBundleWithoutAQuorum(t *testing.T) {
	if testing.Short() {
		t.Skip("waits 10 s of real time for a node that hangs")
	}
	const secret = "the-password-of-kafka"
	a := freeAddresses(t, 7)
	hung, err := net.Listen("tcp", a[5])
	if err != nil {
		t.Fatal(err)
	}
	defer hung.Close()
	path := writeConfig(t, fmt.Sprintf(`cluster:
  name: tracking
  nodes:
    - {id: n1, peer: %q, http: %q, data: n1}
    - {id: n2, peer: %q, http: %q, data: n2}
    - {id: n3, peer: %q, http: %q, data: n3}
kafka:
  brokers: [%q]
  sasl: {mechanism: SCRAM-SHA-256, username: nyala, password: %s}
`, a[0], a[1], a[2], a[3], a[4], a[5], a[6], secret))
	config, err := configs.Load(path)
	if err != nil {
		t.Fatal(err)
	}
	node, err := connector.Start(connector.Options{
		Config: config, Node: "n2", FS: vfs.NewMem(), Logger: slog.New(slog.DiscardHandler), Version: "v1.2.3", Entropy: rand.Reader,
		Listen: func(addr string) (net.Listener, error) { return net.Listen("tcp", addr) },
		Dial: func(ctx context.Context, addr string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, "tcp", addr)
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	defer node.Close()

	to := filepath.Join(t.TempDir(), "bundle.tar.gz")
	nyala(nil, "debug", "bundle", "--server", a[3], "--to", to, "--cpu", "1s", "--timeout", "8s").want(t, exitDone, "", "missing: node n1")
	written, _ := os.ReadFile(to)
	files := unpack(t, string(written))
	wantFiles(t, files, map[string]string{
		"nodes/n2/status.json": `"healthy": false`, "nodes/n2/metrics.txt": `nyala_build_info{node="n2",version="v1.2.3"} 1`,
		"nodes/n2/config.yaml": `password: "***"`, "nodes/n2/goroutines.txt": "(*Node).join", "nodes/n2/heap.pprof": "\x1f\x8b",
		"nodes/n2/cpu.pprof": "\x1f\x8b", "missing.txt": "node n3: " + a[5] + " did not respond within 8s", "version.txt": Version(),
	})
	for name, content := range files {
		if strings.Contains(content, secret) {
			t.Errorf("%s has the password", name)
		}
	}
	nyala(nil, "debug", "bundle", "--server", a[3], "--to", to).want(t, exitUsage, "", "exists")

	hung.Close()
	if pprof.StartCPUProfile(io.Discard) == nil {
		defer pprof.StopCPUProfile()
	}
	wantFiles(t, unpack(t, nyala(nil, "debug", "bundle", "--config", path, "--to", "-").stdout),
		map[string]string{"nodes/n2/config.yaml": "tracking", "missing.txt": "node n2, cpu.pprof: the node is recording another"})

	nyala(nil, "debug", "bundle", "--server", a[1], "--to", to+"2").want(t, exitFailed, "", "no nyala node answers")
	if _, err := os.Stat(to + "2"); err == nil {
		t.Error("a failed command has left its file")
	}
}

// The server is an older release without profiles, reached through a tunnel.
func TestBundleThroughATunnel(t *testing.T) {
	closed, allowed := freeAddresses(t, 1)[0], make(chan bool, 1)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case len(allowed) == 0:
			http.Error(w, `{"error": {"code": "forbidden", "message": "ops lacks the right admin"}}`, http.StatusForbidden)
		case r.URL.Path == "/api/v1/status":
			fmt.Fprintf(w, `{"nodes": [{"id": "n1", "http": %q}]}`, closed)
		default:
			http.Error(w, `{"error": {"code": "not_found", "message": "no route"}}`, http.StatusNotFound)
		}
	}))
	defer server.Close()
	args := []string{"debug", "bundle", "--server", server.URL, "--to", "-"}
	nyala(nil, args...).want(t, exitFailed, "", "lacks the right admin")
	allowed <- true
	wantFiles(t, unpack(t, nyala(nil, args...).stdout),
		map[string]string{"nodes/server/status.json": "n1", "missing.txt": "node server, heap.pprof: no route"})
	nyala(nil, append(args, "--cpu", "1500ms")...).want(t, exitUsage, "", "full seconds")
	nyala(nil, append(args, "--timeout", "0s")...).want(t, exitUsage, "", "above 0")
}
