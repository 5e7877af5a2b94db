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
	"nyala/test/acceptance"
	"nyala/test/foreign"
)

// tables follows the manual's table.
const tables = `
  - {name: events, columns: [{name: writer, type: string}, {name: id, type: int64}], primary_key: [writer, id], hash: {buckets: 3}}
  - {name: texts, columns: [{name: id, type: int64}, {name: text, type: string}], primary_key: [id]}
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

var languages = []string{"go", "python"}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// site is a secured cluster of three nodes, and the programs that use it.
type site struct {
	t           *testing.T
	dir, binary string
	nodes       launch.Nodes
	addresses   []string
	tokens      map[string]string
	tls         *tls.Config // trusts the cluster's CA, and has the certificate of n1
	transport   *http.Transport
	python      string
	env         []string // of the programs
}

func (s *site) path(names ...string) string { return filepath.Join(s.dir, filepath.Join(names...)) }

func (s *site) run(dir string, args ...string) string {
	cmd := exec.Command(args[0], args[1:]...)
	var words strings.Builder
	cmd.Dir, cmd.Stderr = dir, &words
	out, err := cmd.Output()
	if err != nil {
		s.t.Fatalf("%s: %v\n%s", cmd, err, words.String())
	}
	return string(out)
}

func (s *site) save(name, text string) {
	check(s.t, os.MkdirAll(filepath.Dir(name), 0o700))
	check(s.t, os.WriteFile(name, []byte(text), 0o600))
}

func startSite(t *testing.T) *site {
	s := &site{t: t, dir: t.TempDir(), tokens: map[string]string{}}
	var err error
	s.binary, err = acceptance.Build(s.dir)
	check(t, err)
	s.nodes, err = launch.NewNodes(1, 3, s.dir)
	check(t, err)
	config := s.nodes.Section("clients", 3) + find(t, "(?s)<<'EOF'\n(.*?)EOF") + tables
	s.save(s.path("nyala.yaml"), config)
	s.save(s.path("nyala.yaml"), config+s.run(s.dir, s.binary, "access", "init", "--config", "nyala.yaml"))
	for name, rights := range map[string]string{"manual": "read:users write:users", "writer": "write:events",
		"checks": "read:users write:users read:texts write:texts read:kinds write:kinds", "consumer": "read:events write:events"} {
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
	s.install()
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

// install builds the manual's examples and the checks with the manual's commands, outside the checkout.
func (s *site) install() {
	t := s.t
	local := strings.NewReplacer("n1:7481", s.addresses[0], "n2:7481", s.addresses[1], "n3:7481", s.addresses[2])
	read := func(name string) string {
		text, err := os.ReadFile(name)
		check(t, err)
		return string(text)
	}
	check(t, os.CopyFS(s.path("src", "nyala", "clients", "go"), os.DirFS("../../clients/go")))
	for name, source := range map[string]string{"manual": local.Replace(securedProgram(t, "go")), "checks": read("checks/main.go")} {
		s.save(s.path("src", name, "main.go"), source)
		s.run(s.path("src", name), "sh", "-ec", find(t, `((?:go mod .*\n)+)`)+"go mod tidy\ngo build -o ../../"+name)
	}

	var err error
	s.python, err = foreign.Python("requirements.txt")
	check(t, err)
	install := find(t, `(pip install .*)`) + "'" + find(t, "extras `(.*?)`") + "'"
	packages, err := foreign.InstallClient(s.python, s.path("python", "nyala"), install)
	check(t, err)
	read(filepath.Join(packages, "nyala", "py.typed"))
	s.env = append(os.Environ(), "PYTHONPATH="+packages, "HOME="+s.dir, "AWS_EC2_METADATA_DISABLED=true")
	s.save(s.path("manual.py"), local.Replace(securedProgram(t, "python")))
	s.save(s.path("checks.py"), read("checks/main.py"))
	s.run(s.dir, "env", "HOME="+s.dir, s.python, "-c", `import duckdb, importlib, pathlib
for name in "httpfs", "avro", "iceberg":
    folder = pathlib.Path(importlib.import_module("duckdb_extension_" + name).__path__[0])
    duckdb.install_extension(str(next(folder.rglob(name + ".duckdb_extension"))))`)
}

// program returns the command of the manual or the checks in a language.
func (s *site) program(language, name, token string, nodes []string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(s.t.Context(), s.path(name), args...)
	if language == "python" {
		cmd = exec.CommandContext(s.t.Context(), s.python, append([]string{s.path(name + ".py")}, args...)...)
	}
	cmd.Dir = s.path("access")
	cmd.Env = append(append(cmd.Env, s.env...), "NYALA_TOKEN="+s.tokens[token], "NODES="+strings.Join(nodes, ","))
	return cmd
}

func succeeds(t *testing.T, cmd *exec.Cmd) {
	t.Helper()
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("%s: %v\n%s", cmd, err, out)
	}
}
