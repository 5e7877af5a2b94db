package configs

import (
	"fmt"
	"reflect"
	"strings"
	"testing"
)

const (
	exposedCluster = "cluster: {name: c, nodes: [{id: n1, peer: 10.0.0.1:7401, http: 10.0.0.1:7481, data: d}]}\n"
	accessFiles    = "access:\n  ca_file: ca\n  cert_file: access/{node}.crt\n  key_file: /k\n  secret_file: s\n"
	fullAccess     = accessFiles + `  tokens_file: t
  http_cert_file: hc
  http_key_file: hk
  oidc: {issuer: "https://id.example/", audience: a, ca_file: o, groups_claim: scp, groups: {"/Data Team": [read:*, write:a_*], b: [admin]}}
  anonymous: [monitor]
  plain_http: true
  hosts: [lb.example, "::1"]
  key_lifetime: 2h
  enforce: false`
	fullToken = "- {name: a@b, sha256: %064d, rights: [read:*, monitor], expires: 2030-01-31}"
)

func TestAccessIsPrintedAsRead(t *testing.T) {
	for _, section := range []string{"access: open", fullAccess} {
		first, err := Parse("/etc/nyala.yaml", []byte(exposedCluster+section), nil, nil)
		if err != nil {
			t.Fatal(err)
		}
		var text strings.Builder
		first.Print(&text)
		if second, err := Parse("/etc/nyala.yaml", []byte(text.String()), nil, nil); !reflect.DeepEqual(first, second) {
			t.Errorf("the configuration changed, %v:\n%s", err, &text)
		}
		if a := first.Access; a != nil && a.Path(a.CertFile, "n1")+a.Path(a.KeyFile, "n1") != "/etc/access/n1.crt/k" {
			t.Errorf("got the path %s", a.Path(a.CertFile, "n1"))
		}
	}
}

func TestAccessErrorsAndWarnings(t *testing.T) {
	local := strings.ReplaceAll(exposedCluster, "10.0.0.1", "127.0.0.1")
	valid := exposedCluster + accessFiles + "  tokens_file: t\n"
	for _, c := range [][2]string{
		{local, ""},
		{valid, ""},
		{exposedCluster + "access: open", ""},
		{exposedCluster, "anyone who can reach a node"},
		{strings.Replace(local, "127.0.0.1:7481", "0.0.0.0:7481", 1), "anyone who can reach a node"},
		{exposedCluster + accessFiles, "nobody can log in"},
		{exposedCluster + "access:", "want open, or the mapping"},
		{exposedCluster + "access: {}", "ca_file is missing"},
		{valid + "  http_cert_file: c", "http_key_file is missing"},
		{valid + "  anonymous: [read]", "want monitor, admin, read:TABLE"},
		{valid + "  anonymous: [read: events]", "without a space"},
		{valid + "  anonymous: [read:nyala.*]", "need their full name"},
		{valid + "  hosts: [https://lb]", "without scheme and port"},
		{valid + "  oidc: {issuer: http://id.example, audience: a, groups: {}}", "want an https URL"},
		{valid + "  oidc: {issuer: https://id.example, groups: {}}", "audience is missing"},
		{valid + "  secret: hunter2hunter2", "unknown key"},
		{valid + "  token: hunter2hunter2", "unknown key"},
		{strings.Replace(valid, "secret_file: s", "secret_file: ${file:s}", 1), "want its name"},
	} {
		got := ""
		read := func(string) ([]byte, error) { return []byte("hunter2"), nil }
		if config, err := Parse("nyala.yaml", []byte(c[0]), nil, read, Doubts(func(f Fault) { got += f.Error() })); err != nil {
			got += err.Error()
		} else if config.Exposed() {
			got += OpenAccessWarning
		}
		if !strings.Contains(got, c[1]) || c[1] == "" && got != "" || strings.Contains(got, "hunter2") {
			t.Errorf("%s\ngot %q, want %q", c[0], got, c[1])
		}
	}
}

func TestClientReadsNoSecret(t *testing.T) {
	text := exposedCluster + accessFiles + "kafka: {brokers: [k:1], sasl: {mechanism: PLAIN, username: '${env:U}', password_file: p}}"
	read := func(name string) ([]byte, error) { t.Errorf("%s was read", name); return nil, nil }
	if c, err := Parse("nyala.yaml", []byte(text), nil, read, ForClient()); err != nil || c.Access == nil {
		t.Errorf("got %+v, %v", c, err)
	}
}

// FuzzTokens expects that tokens are written as they were read.
func FuzzTokens(f *testing.F) {
	f.Add(fmt.Sprintf(fullToken, 1))
	f.Add(fmt.Sprintf("# ops\r\n- name: '1'\r\n  sha256: %064X\r\n  rights: []\r\n  expires: 2030-01-31 10:00 +0100\r\n", 255))
	f.Add("tokens: []")
	f.Fuzz(func(t *testing.T, text string) {
		first, _ := ParseTokens("tokens.yaml", text)
		text = ""
		for _, token := range first {
			text += token.Line()
		}
		if second, err := ParseTokens("tokens.yaml", text); err != nil || !reflect.DeepEqual(first, second) {
			t.Errorf("got %v, then %v, %v", first, second, err)
		}
	})
}
