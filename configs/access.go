package configs

// The access section: TLS, tokens and rights.

import (
	"maps"
	"net"
	"net/url"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Access describes how a node secures its ports. File names are as written; Path resolves them.
// Parse reads none of the files, because a machine has only its own key, and a client has none.
type Access struct {
	Dir                       string // of the configuration file
	CAFile, CertFile, KeyFile string
	HTTPCertFile, HTTPKeyFile string // "" means CertFile and KeyFile
	SecretFile                string
	TokensFile                string // "" means no named tokens
	OIDC                      *OIDC  // nil: JWTs are rejected
	Anonymous                 Rights // of every request, with or without a token
	PlainHTTP                 bool   // a proxy terminates TLS
	Hosts                     []string
	KeyLifetime               time.Duration // of the S3 keys that engines get
	Permissive                bool          // enforce: false
}

// OIDC describes the provider whose JWTs are accepted.
type OIDC struct {
	Issuer, Audience string
	CAFile           string // "" means the system's certificates
	GroupsClaim      string
	Groups           map[string]Rights
}

// Path returns the path of one of the section's files, for a node.
func (a *Access) Path(name, node string) string {
	name = strings.ReplaceAll(name, "{node}", node)
	if name == "" || filepath.IsAbs(name) {
		return name
	}
	return filepath.Join(a.Dir, name)
}

// ReadText reads a small text file, in any encoding that a configuration may have.
func ReadText(path string) (string, error) { return resolver{readFile: readFile}.file(path) }

// ForClient reads only the sections cluster and access, so that it needs none of the nodes' secrets.
func ForClient() Option { return func(r *reader) { r.forClient = true } }

// ExposedWarning is the text for a configuration that is Exposed.
const ExposedWarning = "the configuration has no access section, so anyone who can reach a node can read, change and delete all data: " +
	"run nyala access init (docs/operate/security.md), or add `access: open` to accept this"

// Exposed reports whether other machines may reach a node, and the file says nothing about access.
func (c *Config) Exposed() bool {
	return c.Access == nil && !c.Open && slices.ContainsFunc(c.Cluster.Nodes, func(n ClusterNode) bool {
		return !isLoopback(hostOf(n.Peer)) || !isLoopback(hostOf(n.HTTP))
	})
}

// Hosts returns the hosts of a node's addresses, the peer address first, without a wildcard.
func (n ClusterNode) Hosts() []string {
	return slices.Compact(slices.DeleteFunc([]string{hostOf(n.Peer), hostOf(n.HTTP)}, isWildcard))
}

func isLoopback(host string) bool {
	return strings.EqualFold(host, "localhost") || net.ParseIP(host).IsLoopback()
}

func (r *reader) readAccess(top *section, c *Config) {
	switch n := top.node("access"); {
	case n == nil:
	case n.kind == kindText && n.text == "open":
		c.Open = true
	case n.kind != kindMapping:
		r.wrongKind(n, "access", "open, or the mapping that nyala access init prints")
	default:
		c.Access = r.section(n, "access", "access", top.at).access()
	}
}

func (s *section) access() *Access {
	const why = "nyala access init creates the files and prints the section"
	a := &Access{
		Dir:         filepath.Dir(s.src.name),
		CAFile:      required(s, "ca_file", why, s.parseFileName).value,
		CertFile:    required(s, "cert_file", why, s.parseFileName).value,
		KeyFile:     required(s, "key_file", why, s.parseFileName).value,
		SecretFile:  required(s, "secret_file", why, s.parseFileName).value,
		TokensFile:  optional(s, "tokens_file", "", s.parseFileName).value,
		OIDC:        s.oidc(),
		Anonymous:   s.rights(s.node("anonymous"), s.object("anonymous")),
		PlainHTTP:   optional(s, "plain_http", false, parseBool).value,
		KeyLifetime: optional(s, "key_lifetime", time.Hour, parseKeyLifetime).value,
		Permissive:  !optional(s, "enforce", true, parseBool).value,
	}
	if s.node("http_cert_file") != nil || s.node("http_key_file") != nil {
		a.HTTPCertFile = required(s, "http_cert_file", "http_key_file needs it", s.parseFileName).value
		a.HTTPKeyFile = required(s, "http_key_file", "http_cert_file needs it", s.parseFileName).value
	}
	hosts, _ := list(s, "hosts", parseHost)
	a.Hosts = values(hosts)
	if s.node("oidc") == nil && s.node("tokens_file") == nil && len(a.Anonymous) == 0 {
		s.doubt(s.at, s.label, problem{"nobody can log in", "add tokens_file or oidc"})
	}
	return a
}

func (s *section) oidc() *OIDC {
	s = s.section(s.node("oidc"), "access.oidc", "access: oidc", s.at)
	if !s.given {
		return nil
	}
	o := &OIDC{
		Issuer:      required(s, "issuer", "it is the URL in the claim iss of the provider's tokens", parseIssuer).value,
		Audience:    required(s, "audience", "without it, tokens for other services would be accepted", parseText).value,
		CAFile:      optional(s, "ca_file", "", s.parseFileName).value,
		GroupsClaim: optional(s, "groups_claim", "groups", parseText).value,
		Groups:      map[string]Rights{},
	}
	const example = "a mapping such as {analysts: [read:events]}"
	switch n := s.node("groups"); {
	case n == nil:
		s.missing("groups", "grant rights with "+example)
	case n.kind != kindMapping:
		s.wrongKind(n, s.object("groups"), example)
	default:
		for _, e := range s.unique(n, s.object("groups"), "group") {
			o.Groups[e.key.text] = s.rights(e.value, s.object("groups")+": "+e.key.text)
		}
	}
	return o
}

// parseFileName rejects a file's content in place of its name, which later errors would print.
func (r *reader) parseFileName(v value) (string, error) {
	if strings.Contains(v.text, "-----BEGIN") || strings.HasPrefix(v.from, "${file:") {
		return "", problem{"got the content of a file, want its name", ""}
	}
	name, err := parseText(v)
	if err != nil {
		return "", err
	}
	return expandFolder(name, r.resolver.env)
}

// parseIssuer keeps a trailing slash, because the claim must be equal.
func parseIssuer(v value) (string, error) {
	u, err := url.Parse(v.text)
	switch {
	case err != nil || u.User != nil || u.Host == "" || u.Scheme != "https" && (u.Scheme != "http" || !isLoopback(u.Hostname())):
		return "", problem{"want an https URL without a user", "such as https://login.example.com/realms/data"}
	case strings.Contains(u.Path, "/.well-known/"):
		return "", problem{"got the URL of the discovery document, want the issuer", "remove /.well-known/ and what follows"}
	}
	return v.text, nil
}

func parseKeyLifetime(v value) (time.Duration, error) {
	d, err := parseDuration(v)
	if err == nil && (d < time.Second || d > 24*time.Hour) {
		err = got(v, "1s to 1d")
	}
	return d, err
}

func parseHost(v value) (string, error) {
	if net.ParseIP(v.text) != nil {
		return v.text, nil
	}
	return matching(v, hostPattern, 253, "a host name or an IP address, without scheme and port")
}

func (p *printer) access(c *Config) {
	a := c.Access
	if a == nil {
		if c.Open {
			p.line(0, "access: open")
		}
		return
	}
	pairs := textPairs("ca_file", a.CAFile, "cert_file", a.CertFile, "key_file", a.KeyFile, "http_cert_file", a.HTTPCertFile,
		"http_key_file", a.HTTPKeyFile, "secret_file", a.SecretFile, "tokens_file", a.TokensFile)
	if o := a.OIDC; o != nil {
		var groups []string
		for _, name := range slices.Sorted(maps.Keys(o.Groups)) {
			groups = append(groups, strconv.Quote(name), flowList(o.Groups[name]))
		}
		texts := textPairs("issuer", o.Issuer, "audience", o.Audience, "ca_file", o.CAFile, "groups_claim", o.GroupsClaim)
		pairs = append(pairs, "oidc", flowMapping(append(texts, "groups", flowMapping(groups...))...))
	}
	pairs = append(pairs, "anonymous", flowList(a.Anonymous), "plain_http", strconv.FormatBool(a.PlainHTTP), "hosts", flowList(a.Hosts),
		"key_lifetime", formatDuration(a.KeyLifetime), "enforce", strconv.FormatBool(!a.Permissive))
	p.line(0, "access:")
	for pair := range slices.Chunk(pairs, 2) {
		p.line(1, pair[0]+": "+pair[1])
	}
}
