package access

// What the status and the metrics say about access.

import (
	"crypto/x509"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"nyala/connector/api"
)

// Certificates returns the certificates in use, by the key that names their file.
func (g *Guard) Certificates() map[string]*x509.Certificate {
	if g == nil {
		return nil
	}
	f := g.files.Load()
	all := map[string]*x509.Certificate{"cert_file": f.peer.value.certificate.Leaf, "ca_file": f.peer.value.issuer}
	if f.http.value != nil {
		all["http_cert_file"] = f.http.value.Leaf
	}
	return all
}

// Report adds to a node's own status.
func (g *Guard) Report(out *api.Local) {
	if g == nil {
		return
	}
	note := func(format string, args ...any) {
		out.Notes = append(out.Notes, strings.Join(strings.Fields(fmt.Sprintf(format, args...)), " "))
	}
	f := g.files.Load()
	for _, err := range f.errors() {
		note("it keeps using the previous content of a file: %v", err)
	}
	certificates := g.Certificates()
	for _, key := range slices.Sorted(maps.Keys(certificates)) {
		c, remedy := certificates[key], renewal
		if key == "ca_file" {
			remedy = "replace the CA (docs/operate/security.md)"
		}
		if left, end := time.Until(c.NotAfter), c.NotAfter.Format(time.RFC3339); left < 0 {
			out.Failing = append(out.Failing,
				fmt.Sprintf("the certificate in %s expired at %s, so new connections fail: %s", key, end, remedy))
		} else if left < c.NotAfter.Sub(c.NotBefore)/5 {
			note("the certificate in %s expires at %s: %s", key, end, remedy)
		}
	}
	if g.provider != nil {
		if err := g.provider.current().err; err != nil {
			note("it cannot fetch the keys of the OIDC provider, so JWTs may be rejected: check access.oidc: %.300s", err.Error())
		}
	}
	if view := g.view(); slices.ContainsFunc(g.Revoked(), func(id string) bool { return !view.TokenRevoked(id) }) {
		note("a revocation in its tokens file has not reached the catalog, which needs a quorum: until then, copy the file to all nodes")
	}
	if !g.Enforces() {
		note("access is not enforced: remove enforce: false once all nodes and clients use TLS and tokens")
		out.Notes = append(out.Notes, g.rejected.notes()...)
	}
	out.Access = map[string]string{
		"tokens_file": g.tokensFingerprint(f), "secret_file": g.sign(forFingerprint, "")[:16],
		"ca_file": hashOf(strings.Join(slices.Sorted(strings.FieldsSeq(f.peer.texts[2])), ""))[:16],
	}
}
