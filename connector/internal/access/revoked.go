package access

// Named tokens: the tokens file, combined with the catalog's rotations and revocations.

import (
	"context"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"time"

	"nyala/configs"
	"nyala/connector/catalog"
	"nyala/connector/web"
	"nyala/internal/wait"
)

// How long a request with a named token waits until a restarted node has caught up with the catalog.
const (
	operatorWait = 3 * time.Second  // it then proceeds, because a recovery needs a login
	userWait     = 20 * time.Second // it then fails
)

// SecretID identifies a secret by its hash. Grants and the catalog may show it.
func SecretID(sha256 string) string { return hashOf(sha256) }

// RevokedLine returns the line of a tokens file that makes a node revoke a token in the catalog. It is
// a comment, because an older release rejects a file with an unknown key.
func RevokedLine(sha256 string) string { return "# revoked " + SecretID(sha256) + "\n" }

// RevokedLines matches those lines.
var RevokedLines = regexp.MustCompile(`(?m)^# revoked ([0-9a-f]{64})\b`)

// Follow makes the Guard obey a catalog, with the cluster's clock. Call it before the first request,
// and CaughtUp once the catalog has everything that was committed before the node started.
func (g *Guard) Follow(view func() *catalog.Snapshot, now func() time.Time) {
	if g != nil {
		g.view, g.now, g.caughtUp = view, now, make(chan struct{})
	}
}

// CaughtUp ends the wait that Follow began.
func (g *Guard) CaughtUp() { close(g.caughtUp) }

// behind reports whether the catalog may lack changes from before the node started.
func (g *Guard) behind() bool {
	select {
	case <-g.caughtUp:
		return false
	default:
		return g.caughtUp != nil && g.Enforces()
	}
}

// awaitCatalog keeps a node from accepting a token that was revoked while it was down.
func (g *Guard) awaitCatalog(ctx context.Context, need Need) error {
	if need == Monitor || need >= Admin {
		wait.SleepUnless(g.caughtUp, operatorWait)
		return nil
	}
	select {
	case <-g.caughtUp:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(userWait):
		return web.Errorf(http.StatusServiceUnavailable, "no_quorum",
			"%s cannot check the token, because it has not reached a quorum since it started: start the nodes that are down", g.self.ID)
	}
}

// Revoked returns the secrets that the tokens file marks as revoked.
func (g *Guard) Revoked() (ids []string) {
	for _, m := range RevokedLines.FindAllStringSubmatch(strings.Join(g.files.Load().tokens.texts, ""), -1) {
		ids = append(ids, m[1])
	}
	return ids
}

// Token returns the entry of the tokens file with a name.
func (g *Guard) Token(name string) (configs.Token, bool) {
	for _, t := range g.files.Load().tokens.value {
		if t.Name == name {
			return t, true
		}
	}
	return configs.Token{}, false
}

// bySecret returns the token of a valid secret. The file may list any secret of that token.
func (g *Guard) bySecret(id string) (configs.Token, bool) {
	view, listed := g.view(), g.files.Load().tokens.value
	own := view.TokenSecret(id)
	if own.Ended || own.Until != 0 && g.now().UnixMicro() >= int64(own.Until) {
		return configs.Token{}, false
	}
	t, known := listed[id]
	for _, other := range view.TokenSecrets {
		if !known && other.Token == own.Token {
			t, known = listed[other.ID]
		}
	}
	return t, known
}

// tokensFingerprint is equal at nodes that accept the same tokens, even if one's file lacks a
// rotation or a revocation.
func (g *Guard) tokensFingerprint(f *files) string {
	view := g.view()
	var lines []string
	for id, t := range f.tokens.value {
		own := view.TokenSecret(id)
		if own.Token != id || own.Until != 0 {
			t.SHA256 = own.Token
		}
		if !view.TokenRevoked(id) {
			lines = append(lines, own.Token+t.Line())
		}
	}
	slices.Sort(lines)
	for i := range lines {
		lines[i] = lines[i][len(SecretID("")):]
	}
	return hashOf(strings.Join(lines, ""))[:16]
}

// operatorPrefix starts a token that is signed with secret_file.
const operatorPrefix = "nyala_operator_"

// OperatorToken returns a brief admin token for whoever can read a secret_file, which is enough to
// sign a cookie too. It lets nyala token reach the cluster with nothing but the access files.
func OperatorToken(path string) (string, error) {
	var f files
	f.secret.reread(readBinary, parseSecret, path)
	if f.secret.value == nil {
		return "", fmt.Errorf("cannot sign a request: %w", f.secret.err)
	}
	g := &Guard{}
	g.files.Store(&f)
	return operatorPrefix + g.grant(forOperator, user{Name: "file:secret", Expires: time.Now().Add(signatureSkew).UnixMilli()}), nil
}
