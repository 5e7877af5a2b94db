//go:build external

package clients

import (
	"crypto/tls"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"nyala/test/clients/internal/driver"
	"nyala/test/clients/internal/install"
	"nyala/test/internal/rig"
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

// site is a secured cluster of three nodes.
type site struct {
	*rig.Cluster
	t      *testing.T
	tokens map[string]string
	tls    *tls.Config // trusts the cluster's CA, and has the certificate of n1
}

func (s *site) path(names ...string) string { return filepath.Join(s.Dir, filepath.Join(names...)) }

func (s *site) save(name, text string) { install.Save(s.t, name, text) }

func startSite(t *testing.T) *site {
	o := rig.Options{Binary: install.Binary(t), Timeout: time.Minute, Nodes: 3, Definition: usersTable(t) + tables}
	s := &site{Cluster: rig.NewCluster(t, o), t: t, tokens: map[string]string{}}
	s.Secure(t)
	for name, rights := range map[string]string{"manual": "read:users write:users", "writer": "write:events",
		"checks": "read:users write:users read:texts write:texts read:kinds write:kinds", "consumer": "read:events write:events",
		"load": "read:load write:load"} {
		s.tokens[name] = s.NewToken(t, name, strings.Fields(rights)...)
	}
	certificate, err := tls.LoadX509KeyPair(s.path("access", "n1.crt"), s.path("access", "n1.key"))
	rig.Check(t, err)
	s.tls = s.Transport.TLSClientConfig
	s.tls.Certificates, s.Transport.DisableKeepAlives = []tls.Certificate{certificate}, true
	s.start(t, s.Nodes...)
	return s
}

// start starts nodes, and waits until all are ready.
func (s *site) start(t *testing.T, nodes ...*rig.Node) {
	s.Start(t, nodes...)
	s.AwaitReady(t)
}

// open returns the request that opens a driver's client.
func (s *site) open(token, table string, nodes ...string) driver.Request {
	return driver.Request{Call: "open", Nodes: nodes, Table: table, Token: s.tokens[token], CAFile: s.path("access", "ca.crt")}
}

func readFile(t *testing.T, name string) string {
	text, err := os.ReadFile(name)
	rig.Check(t, err)
	return string(text)
}

func succeeds(t *testing.T, cmd *exec.Cmd) {
	t.Helper()
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("%s: %v\n%s", cmd, err, out)
	}
}
