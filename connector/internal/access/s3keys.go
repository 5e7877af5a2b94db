package access

// Temporary S3 keys for one table, and the check of their signatures (AWS Signature Version 4).

import (
	"cmp"
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"time"

	"nyala/connector/web"
)

// signatureSkew is how far the time of a signed request may be from this node's clock.
const signatureSkew = 15 * time.Minute

// S3Keys are temporary credentials.
type S3Keys struct {
	ID, Secret, SessionToken string
	Expires                  time.Time
}

// Vend returns keys with which the client of a request reads one table at any node. They grant no right
// of their own. It returns false on a node without a Guard.
func Vend(ctx context.Context, id uint64, table string) (S3Keys, bool) {
	s := sessionOf(ctx)
	if s == nil {
		return S3Keys{}, false
	}
	u, end := s.user, time.Now().Add(s.guard.config.KeyLifetime)
	u.Table, u.TableID, u.Expires = table, id, end.UnixMilli()
	token := s.guard.grant(forSessionToken, u)
	// The id only distinguishes keys in the caches of clients.
	return S3Keys{"NYALA" + strings.ToUpper(hashOf(token)[:15]), s.guard.sign(forSecretKey, token), token, end}, true
}

var sigV4 = regexp.MustCompile(
	`^AWS4-HMAC-SHA256 Credential=[^/]+/(\d{8}/[^/]*/s3/aws4_request), ?SignedHeaders=([^,]{1,1000}), ?Signature=([0-9a-f]{64})$`)

// bySignature returns the owner of the keys that signed a request. An unsigned request is anonymous.
func (g *Guard) bySignature(r *http.Request) (user, error) {
	header, token := r.Header.Get("Authorization"), r.Header.Get("X-Amz-Security-Token")
	if header == "" && len(g.config.Anonymous) > 0 {
		return user{}, nil
	}
	m := sigV4.FindStringSubmatch(header)
	if m == nil {
		return user{}, forbidden("sign the request with the keys that the Iceberg catalog returns with the table")
	}
	u, err := g.byGrant(forSessionToken, token)
	if errors.Is(err, errExpired) { // Amazon responds with 400, on which DuckDB hangs instead of renewing its keys
		return u, web.Errorf(http.StatusForbidden, "ExpiredToken", "the keys have expired: load the table again")
	} else if err != nil {
		return u, forbidden("%v", err)
	}
	if !hmac.Equal([]byte(m[3]), []byte(signatureOf(r, g.sign(forSecretKey, token), m[1], m[2]))) {
		return user{}, web.Errorf(http.StatusForbidden, "SignatureDoesNotMatch", "wrong signature: a proxy must not change the header Host")
	}
	if at, err := time.Parse("20060102T150405Z", r.Header.Get("X-Amz-Date")); err != nil || time.Since(at).Abs() > signatureSkew {
		return u, web.Errorf(http.StatusForbidden, "RequestTimeTooSkewed", "the clocks of client and node differ by over 15 minutes")
	}
	return u, nil
}

// signatureOf computes a request's signature over the headers that its client has named.
func signatureOf(r *http.Request, secret, scope, headers string) string {
	canonical := sha256.New()
	fmt.Fprintf(canonical, "%s\n%s\n%s\n", r.Method, r.URL.EscapedPath(), strings.ReplaceAll(r.URL.Query().Encode(), "+", "%20"))
	for name := range strings.SplitSeq(headers, ";") {
		value := strings.Join(r.Header.Values(name), ",")
		if name == "host" {
			value = r.Host
		}
		fmt.Fprintf(canonical, "%s:%s\n", name, strings.Join(strings.Fields(value), " "))
	}
	fmt.Fprintf(canonical, "\n%s\n%s", headers, cmp.Or(r.Header.Get("X-Amz-Content-Sha256"), hashOf("")))
	key := []byte("AWS4" + secret)
	for part := range strings.SplitSeq(scope, "/") {
		key = mac(key, part)
	}
	return hex.EncodeToString(mac(key, fmt.Sprintf("AWS4-HMAC-SHA256\n%s\n%s\n%x", r.Header.Get("X-Amz-Date"), scope, canonical.Sum(nil))))
}
