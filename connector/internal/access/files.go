package access

// Reading and reloading the files of the access section.

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"
	"time"

	"nyala/configs"
)

// ReloadInterval is how often the files are read. Tools that renew certificates send no signal.
const ReloadInterval = 2 * time.Second

const secretBytesMin = 32

// files is the immutable content of a node's files. Its parts are reloaded separately, so that a bad
// certificate does not delay the revocation of a token.
type files struct {
	peer       part[*identity]
	http       part[*tls.Certificate] // nil: that of peer
	secret     part[[]byte]
	tokens     part[map[string]configs.Token] // by SecretID
	providerCA part[*x509.CertPool]           // nil: the system's
}

// part is a value that is parsed from one or more files.
type part[T any] struct {
	value T        // from the last valid content
	texts []string // that content
	err   error    // why the current content is not in use
}

// identity is a node's certificate, and the CAs that it trusts.
type identity struct {
	certificate *tls.Certificate
	issuer      *x509.Certificate // the CA in its chain that expires first
	roots       *x509.CertPool
}

// Check returns what keeps a node from using its files on this machine.
func Check(c *configs.Access, self configs.ClusterNode) []error {
	return files{}.reread(c, self).errors()
}

// Reload reads the files now. A bad file leaves its previous content in use, and shows in the status.
func (g *Guard) Reload(ctx context.Context) {
	if g == nil {
		return
	}
	select {
	case g.reloading <- struct{}{}:
		defer func() { <-g.reloading }()
	case <-ctx.Done():
		return
	}
	old := g.files.Load()
	f := old.reread(g.config, g.self)
	g.files.Store(f)
	if len(f.errors()) > len(old.errors()) {
		g.log.Warn("access files not reloaded", "error", errors.Join(f.errors()...))
	}
	if !slices.Equal(f.texts(), old.texts()) {
		g.log.Info("access files reloaded", "tokens", len(f.tokens.value), "expires", f.peer.value.certificate.Leaf.NotAfter)
	}
}

func (f *files) errors() []error {
	all := []error{f.peer.err, f.http.err, f.secret.err, f.tokens.err, f.providerCA.err}
	return slices.DeleteFunc(all, func(err error) bool { return err == nil })
}

func (f *files) texts() []string {
	return slices.Concat(f.peer.texts, f.http.texts, f.secret.texts, f.tokens.texts, f.providerCA.texts)
}

func (f files) reread(c *configs.Access, self configs.ClusterNode) *files {
	path := func(name string) string { return c.Path(name, self.ID) }
	f.peer.reread(configs.ReadText, func(paths, texts []string) (*identity, error) { return parseIdentity(paths, texts, self) },
		path(c.CertFile), path(c.KeyFile), path(c.CAFile))
	f.http.reread(configs.ReadText, parseKeyPair, path(c.HTTPCertFile), path(c.HTTPKeyFile))
	f.secret.reread(readBinary, parseSecret, path(c.SecretFile))
	f.tokens.reread(configs.ReadText, parseTokens, path(c.TokensFile))
	if c.OIDC != nil {
		f.providerCA.reread(configs.ReadText, parsePool, path(c.OIDC.CAFile))
	}
	return &f
}

// reread parses the part's files if they have changed. A part without a path keeps its zero value.
func (p *part[T]) reread(read func(string) (string, error), parse func(paths, texts []string) (T, error), paths ...string) {
	if paths[0] == "" {
		return
	}
	texts := make([]string, len(paths))
	for i, path := range paths {
		if texts[i], p.err = read(path); p.err == nil {
			continue
		}
		if _, err := os.Stat(path); errors.Is(err, fs.ErrNotExist) {
			p.err = fmt.Errorf("%s does not exist: run nyala access init on one machine, and copy the files from there", path)
		}
		p.err = UnreadError{p.err}
		return
	}
	if slices.Equal(texts, p.texts) {
		return
	}
	var value T
	if value, p.err = parse(paths, texts); p.err == nil {
		p.value, p.texts = value, texts
	}
}

// UnreadError means that a file cannot be read, as opposed to having a wrong content.
type UnreadError struct{ error }

func readBinary(path string) (string, error) {
	content, err := os.ReadFile(path)
	return string(content), err
}

// parseSecret ignores the line ending that an editor adds.
func parseSecret(paths, texts []string) ([]byte, error) {
	if len(texts[0]) < secretBytesMin || strings.TrimSpace(texts[0]) == "" {
		return nil, fmt.Errorf("%s: want at least %d random bytes, as from openssl rand -hex 32", paths[0], secretBytesMin)
	}
	return bytes.TrimSpace([]byte(texts[0])), nil
}

func parseTokens(paths, texts []string) (map[string]configs.Token, error) {
	tokens, err := configs.ParseTokens(paths[0], texts[0])
	byID := map[string]configs.Token{}
	for _, t := range tokens {
		byID[SecretID(t.SHA256)] = t
	}
	return byID, err
}

// ParseCertificates parses a PEM file. Unlike x509.CertPool, it does not skip a damaged certificate.
func ParseCertificates(path, text string) (all []*x509.Certificate, _ error) {
	for block, rest := pem.Decode([]byte(text)); block != nil; block, rest = pem.Decode(rest) {
		if c, err := x509.ParseCertificate(block.Bytes); err == nil {
			all = append(all, c)
		}
	}
	if len(all) == 0 || len(all) != strings.Count(text, "-----BEGIN CERTIFICATE") {
		return nil, fmt.Errorf("%s: want one or more complete certificates in PEM format", path)
	}
	return all, nil
}

func parsePool(paths, texts []string) (*x509.CertPool, error) {
	all, err := ParseCertificates(paths[0], texts[0])
	pool := x509.NewCertPool()
	for _, c := range all {
		pool.AddCert(c)
	}
	return pool, err
}

func parseKeyPair(paths, texts []string) (*tls.Certificate, error) {
	pair, err := tls.X509KeyPair([]byte(texts[0]), []byte(texts[1]))
	if err != nil {
		return nil, fmt.Errorf("%s and %s: %w", paths[0], paths[1], err)
	}
	if c, now := pair.Leaf, time.Now(); now.Before(c.NotBefore) || now.After(c.NotAfter) {
		return nil, fmt.Errorf("%s is only valid from %s to %s: check the clock, or %s", paths[0],
			c.NotBefore.Format(time.RFC3339), c.NotAfter.Format(time.RFC3339), renewal)
	}
	return &pair, nil
}

const renewal = "renew it with nyala access cert, or at your CA"

// parseIdentity checks a certificate as the peers will, so that a wrong file cannot cut the node off.
func parseIdentity(paths, texts []string, self configs.ClusterNode) (*identity, error) {
	pair, pairErr := parseKeyPair(paths, texts)
	intermediates, chainErr := parsePool(paths, texts)
	roots, rootsErr := parsePool(paths[2:], texts[2:])
	if err := cmp.Or(pairErr, chainErr, rootsErr); err != nil {
		return nil, err
	}
	id := &identity{certificate: pair, roots: roots}
	for _, usage := range []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth} {
		chains, err := pair.Leaf.Verify(x509.VerifyOptions{
			DNSName: hostOf(self.Peer), Roots: roots, Intermediates: intermediates, KeyUsages: []x509.ExtKeyUsage{usage},
		})
		if err != nil {
			return nil, fmt.Errorf("%s: %w: want a server and client certificate for %s from a CA in %s, as nyala access cert %s creates",
				paths[0], err, hostOf(self.Peer), paths[2], self.ID)
		}
		issuers := chains[0][min(1, len(chains[0])-1):]
		id.issuer = slices.MinFunc(issuers, func(a, b *x509.Certificate) int { return a.NotAfter.Compare(b.NotAfter) })
	}
	return id, nil
}
