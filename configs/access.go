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

	"nyala/configs/internal/yamldoc"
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
func ReadText(path string) (string, error) { return yamldoc.Resolver{ReadFile: readFile}.File(path) }

// ForClient reads only the sections cluster and access, so that it needs none of the nodes'
// secrets.
func ForClient() Option { return func(r *reader) { r.forClient = true } }

// ForBackups is like ForClient, but also reads the sections node and backups, which have the settings
// of destinations.
func ForBackups() Option { return func(r *reader) { r.forBackups = true } }

// OpenAccessWarning is the text for a configuration that is Exposed.
const OpenAccessWarning = "the configuration has no access section, so anyone who can reach a node can read, change and delete " +
	"all data: run nyala access init (docs/operate/security.md), or add `access: open` to accept this"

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
	switch n := top.Node("access"); {
	case n == nil:
	case n.Kind == yamldoc.KindText && n.Text == "open":
		c.Open = true
	case n.Kind != yamldoc.KindMapping:
		r.WrongKind(n, "access", "open, or the mapping that nyala access init prints")
	default:
		c.Access = r.section(n, "access", "access", top.At).access()
	}
}

func (s *section) access() *Access {
	const why = "nyala access init creates the files and prints the section"
	a := &Access{
		Dir:         filepath.Dir(s.Source.Name),
		CAFile:      yamldoc.Required(s.Section, "ca_file", why, s.parseFileName).Value,
		CertFile:    yamldoc.Required(s.Section, "cert_file", why, s.parseFileName).Value,
		KeyFile:     yamldoc.Required(s.Section, "key_file", why, s.parseFileName).Value,
		SecretFile:  yamldoc.Required(s.Section, "secret_file", why, s.parseFileName).Value,
		TokensFile:  yamldoc.Optional(s.Section, "tokens_file", "", s.parseFileName).Value,
		OIDC:        s.oidc(),
		Anonymous:   s.rights(s.Node("anonymous"), s.Object("anonymous")),
		PlainHTTP:   yamldoc.Optional(s.Section, "plain_http", false, parseBool).Value,
		KeyLifetime: yamldoc.Optional(s.Section, "key_lifetime", time.Hour, parseKeyLifetime).Value,
		Permissive:  !yamldoc.Optional(s.Section, "enforce", true, parseBool).Value,
	}
	if s.Node("http_cert_file") != nil || s.Node("http_key_file") != nil {
		a.HTTPCertFile = yamldoc.Required(s.Section, "http_cert_file", "http_key_file needs it", s.parseFileName).Value
		a.HTTPKeyFile = yamldoc.Required(s.Section, "http_key_file", "http_cert_file needs it", s.parseFileName).Value
	}
	hosts, _ := yamldoc.List(s.Section, "hosts", parseHost)
	a.Hosts = yamldoc.Values(hosts)
	if s.Node("oidc") == nil && s.Node("tokens_file") == nil && len(a.Anonymous) == 0 {
		s.warn(s.At, s.Label, yamldoc.Problem{Message: "nobody can log in", Hint: "add tokens_file or oidc"})
	}
	return a
}

func (s *section) oidc() *OIDC {
	s = s.section(s.Node("oidc"), "access.oidc", "access: oidc", s.At)
	if !s.Present {
		return nil
	}
	o := &OIDC{
		Issuer:      yamldoc.Required(s.Section, "issuer", "it is the URL in the claim iss of the provider's tokens", parseIssuer).Value,
		Audience:    yamldoc.Required(s.Section, "audience", "without it, tokens for other services would be accepted", parseText).Value,
		CAFile:      yamldoc.Optional(s.Section, "ca_file", "", s.parseFileName).Value,
		GroupsClaim: yamldoc.Optional(s.Section, "groups_claim", "groups", parseText).Value,
		Groups:      map[string]Rights{},
	}
	const example = "a mapping such as {analysts: [read:events]}"
	switch n := s.Node("groups"); {
	case n == nil:
		s.ReportMissing("groups", "grant rights with "+example)
	case n.Kind != yamldoc.KindMapping:
		s.WrongKind(n, s.Object("groups"), example)
	default:
		for _, e := range s.Unique(n, s.Object("groups"), "group") {
			o.Groups[e.Key.Text] = s.rights(e.Value, s.Object("groups")+": "+e.Key.Text)
		}
	}
	return o
}

// parseFileName rejects a file's content in place of its name, which later errors would print.
func (r *reader) parseFileName(v yamldoc.Value) (string, error) {
	if strings.Contains(v.Text, "-----BEGIN") || strings.HasPrefix(v.From, "${file:") {
		return "", yamldoc.Problem{Message: "got the content of a file, want its name"}
	}
	name, err := parseText(v)
	if err != nil {
		return "", err
	}
	return expandPath(name, r.Resolver.Env)
}

// parseIssuer keeps a trailing slash, because the claim must be equal.
func parseIssuer(v yamldoc.Value) (string, error) {
	u, err := url.Parse(v.Text)
	secure := err == nil && (u.Scheme == "https" || u.Scheme == "http" && isLoopback(u.Hostname()))
	switch {
	case !secure || u.User != nil || u.Host == "":
		return "", yamldoc.Problem{Message: "want an https URL without a user", Hint: "such as https://login.example.com/realms/data"}
	case strings.Contains(u.Path, "/.well-known/"):
		return "", yamldoc.Problem{Message: "got the URL of the discovery document, want the issuer",
			Hint: "remove /.well-known/ and what follows"}
	}
	return v.Text, nil
}

func parseKeyLifetime(v yamldoc.Value) (time.Duration, error) {
	d, err := parseDuration(v)
	if err == nil && (d < time.Second || d > 24*time.Hour) {
		err = yamldoc.Got(v, "1s to 1d")
	}
	return d, err
}

func parseHost(v yamldoc.Value) (string, error) {
	if net.ParseIP(v.Text) != nil {
		return v.Text, nil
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
