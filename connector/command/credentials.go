package command

// The token and the CA with which a command connects.

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"net/http"
	"net/url"
	"strings"

	"nyala/configs"
	"nyala/connector/api"
)

// newClient returns a client without a server. It uses TLS if it has a token or a CA, so that a token is
// sent in plain text only on request.
func (t *target) newClient() (*api.Client, error) {
	token, from := t.p.getenv("NYALA_TOKEN"), "NYALA_TOKEN"
	if t.tokenFile != "" {
		if strings.HasPrefix(t.tokenFile, "nyala_") && len(t.tokenFile) == 70 {
			return nil, usageError("--token-file takes the name of a file: pass the token itself in NYALA_TOKEN")
		}
		var err error
		if token, err = configs.ReadText(t.tokenFile); err != nil {
			return nil, usageError("--token-file: %v", err)
		}
		from = t.tokenFile
	}
	token = strings.TrimPrefix(strings.Trim(strings.TrimSpace(token), `"'`), "Bearer ")
	if strings.ContainsFunc(token, func(r rune) bool { return r <= ' ' || r > '~' }) || token == "" && t.tokenFile != "" {
		return nil, usageError("%s must contain a token and nothing else", from)
	}
	config := &tls.Config{}
	if t.caFile != "" {
		text, err := configs.ReadText(t.caFile)
		config.RootCAs = x509.NewCertPool()
		if err != nil || !config.RootCAs.AppendCertsFromPEM([]byte(text)) {
			return nil, usageError("the cluster's CA: %v: %s", cmp.Or(err, errors.New(t.caFile+" has no PEM certificate")), caHint)
		}
	}
	dial := t.p.tools.Dial
	if dial == nil {
		dial = (&net.Dialer{Timeout: dialLimit}).DialContext
	}
	return &api.Client{Token: token, TLS: token != "" || t.caFile != "", HTTP: &http.Client{Transport: &http.Transport{
		DialContext: dial, TLSClientConfig: config,
		DisableCompression: true, // rows are compact, and a local network is faster than gzip
	}}}, nil
}

// clientAt returns a client for host:port or a URL.
func (t *target) clientAt(server string) (*api.Client, error) {
	client, err := t.newClient()
	if err != nil {
		return nil, err
	}
	if strings.Contains(server, "@") { // not quoted, because it may have a token
		return nil, usageError("the server's address must not have a user: pass the token in NYALA_TOKEN")
	}
	client.Server = server
	ports := map[string]string{"http": "80", "https": "443"}
	if u, err := url.Parse(server); err == nil && ports[u.Scheme] != "" && u.Host != "" && u.RequestURI() == "/" {
		client.Server, client.TLS = net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), ports[u.Scheme])), u.Scheme == "https"
	}
	if _, _, err := net.SplitHostPort(client.Server); err != nil || strings.Contains(client.Server, "/") {
		return nil, usageError("invalid server %q: want host:port, such as %s, or https://host:port", server, defaultServer)
	}
	return client, nil
}

const caHint = "pass the cluster's ca.crt with --ca-file or NYALA_CA_FILE"

// credentialsHint returns the remedy for an error of TLS or of a login, or "".
func credentialsHint(err error) string {
	remote, _ := errors.AsType[*api.RemoteError](err)
	switch {
	case remote != nil && remote.Status == http.StatusUnauthorized:
		return "pass a valid token in NYALA_TOKEN or with --token-file"
	case errors.As(err, new(x509.UnknownAuthorityError)):
		return caHint
	case errors.As(err, new(x509.HostnameError)):
		return "use a name from the certificate, or add this one to access.hosts and run nyala access cert"
	case errors.Is(err, http.ErrSchemeMismatch):
		return "the node runs without an access section: restart it with one, or pass --server http://HOST:PORT"
	}
	return ""
}
