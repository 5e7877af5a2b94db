//go:build foreign

package clients

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"nyala/connector/api"
	"nyala/internal/launch"
	"nyala/test/clients/internal/driver"
	"nyala/test/clients/internal/install"
)

// tables follows the manual's table.
const tables = `
  - {name: events, columns: [{name: writer, type: string}, {name: id, type: int64}], primary_key: [writer, id], hash: {buckets: 3}}
  - {name: texts, columns: [{name: id, type: int64}, {name: text, type: string}], primary_key: [id]}
  - {name: load, columns: [{name: id, type: int64}, {name: text, type: string}], primary_key: [id], hash: {buckets: 3}}
  - name: kinds
    primary_key: [id, price, at, uuid, bytes, day]
    columns:
      - {name: id, type: int64}
      - {name: price, type: 'decimal(38,10)'}
      - {name: at, type: timestamp}
      - {name: uuid, type: uuid}
      - {name: bytes, type: binary}
      - {name: day, type: date}
      - {name: ratio, type: float64, nullable: true}
      - {name: doc, type: json}
      - {name: items, type: list<struct>, fields: [{name: at, type: timestamp}, {name: price, type: 'decimal(9,2)'}]}
      - {name: blobs, type: 'map<string,binary>'}
`

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// site is a secured cluster of three nodes.
type site struct {
	t           *testing.T
	dir, binary string
	nodes       launch.Nodes
	addresses   []string
	tokens      map[string]string
	tls         *tls.Config // trusts the cluster's CA, and has the certificate of n1
	transport   *http.Transport
}

func (s *site) path(names ...string) string { return filepath.Join(s.dir, filepath.Join(names...)) }

func (s *site) run(dir string, args ...string) string { return install.Run(s.t, dir, args...) }

func (s *site) save(name, text string) { install.Save(s.t, name, text) }

func startSite(t *testing.T) *site {
	s := &site{t: t, dir: t.TempDir(), binary: install.Binary(t), tokens: map[string]string{}}
	var err error
	s.nodes, err = launch.NewNodes(1, 3, s.dir)
	check(t, err)
	config := s.nodes.Section("clients", 3) + usersTable(t) + tables
	s.save(s.path("nyala.yaml"), config)
	s.save(s.path("nyala.yaml"), config+s.run(s.dir, s.binary, "access", "init", "--config", "nyala.yaml"))
	for name, rights := range map[string]string{"manual": "read:users write:users", "writer": "write:events",
		"checks": "read:users write:users read:texts write:texts read:kinds write:kinds", "consumer": "read:events write:events",
		"load": "read:load write:load"} {
		args := append([]string{s.binary, "token", "create", "--config", "nyala.yaml", name}, strings.Fields(rights)...)
		s.tokens[name] = strings.TrimSpace(s.run(s.dir, args...))
	}
	certificate, err := tls.LoadX509KeyPair(s.path("access", "n1.crt"), s.path("access", "n1.key"))
	check(t, err)
	ca, err := os.ReadFile(s.path("access", "ca.crt"))
	check(t, err)
	s.tls = &tls.Config{RootCAs: x509.NewCertPool(), Certificates: []tls.Certificate{certificate}}
	s.tls.RootCAs.AppendCertsFromPEM(ca)
	s.transport = &http.Transport{TLSClientConfig: s.tls, DisableKeepAlives: true}
	for _, n := range s.nodes {
		s.addresses = append(s.addresses, n.HTTP)
	}
	t.Cleanup(func() {
		for _, n := range s.nodes {
			n.Kill()
			if t.Failed() {
				t.Logf("%s:\n%s", n.ID, n.Tail(5))
			}
		}
	})
	check(t, s.start(s.nodes...))
	return s
}

// start starts nodes, and waits until all are ready.
func (s *site) start(nodes ...*launch.Node) error {
	for _, n := range nodes {
		if err := n.Start(s.binary, s.path("nyala.yaml")); err != nil {
			return err
		}
	}
	return s.nodes.Await(s.t.Context(), time.Minute, 50*time.Millisecond, func(ctx context.Context) error {
		return s.nodes.Ready(ctx, api.Client{HTTP: &http.Client{Transport: s.transport}, TLS: true})
	})
}

// open returns the request that opens a driver's client.
func (s *site) open(token, table string, nodes ...string) driver.Request {
	return driver.Request{Call: "open", Nodes: nodes, Table: table, Token: s.tokens[token], CAFile: s.path("access", "ca.crt")}
}

func readFile(t *testing.T, name string) string {
	text, err := os.ReadFile(name)
	check(t, err)
	return string(text)
}

func succeeds(t *testing.T, cmd *exec.Cmd) {
	t.Helper()
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("%s: %v\n%s", cmd, err, out)
	}
}
