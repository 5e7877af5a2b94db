package login

// OAuth access tokens, and their cache.

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"reflect"
	"slices"
	"time"

	"golang.org/x/oauth2"
	"golang.org/x/oauth2/clientcredentials"

	"nyala/configs"
)

const (
	tokenTimeout = 5 * time.Second // below the timeouts of the requests that wait for a token
	tokenReuse   = time.Minute
	tokenRetry   = time.Second // how long a failure is reused
)

// tokens caches the token of one client. It is safe for concurrent use.
//
// Connections are opened in bursts, so a token is reused only briefly, and for at most half of its
// remaining lifetime. oauth2.ReuseTokenSource would keep a revoked token until it expires, and would
// start sessions that the broker ends seconds later. While the provider fails, the previous token is
// used until it expires.
type tokens struct {
	options  Options
	turn     chan struct{}  // held during get, so that a burst sends one request; guards the fields below
	settings *configs.OAuth // of the last request
	token    oauth2.Token   // the last one that was issued
	err      error          // of the last request; nil if token is usable
	renewAt  time.Time
}

func newTokens(o Options) *tokens { return &tokens{options: o, turn: make(chan struct{}, 1)} }

func (t *tokens) get(ctx context.Context, o *configs.OAuth) (string, error) {
	if o.TokenURL == "" {
		return o.Token.Reveal(), nil
	}
	select {
	case t.turn <- struct{}{}:
		defer func() { <-t.turn }()
	case <-ctx.Done():
		return "", ctx.Err()
	}
	if time.Now().Before(t.renewAt) && reflect.DeepEqual(o, t.settings) {
		return t.token.AccessToken, t.err
	}
	token, err := t.request(ctx, o)
	switch {
	case err == nil:
		t.token = *token
	case ctx.Err() != nil:
		return "", ctx.Err()
	case time.Now().Before(t.token.Expiry):
		t.options.Logger.Warn("token not renewed", "expires", t.token.Expiry, "error", err)
		err = nil
	}
	reuse := tokenRetry // also for a token whose lifetime is unknown
	if left := time.Until(t.token.Expiry); left > 0 {
		reuse = min(tokenReuse, left/2)
	}
	t.settings, t.err, t.renewAt = o, err, time.Now().Add(reuse)
	return t.token.AccessToken, t.err
}

// request executes the client credentials grant. It follows no redirect, which would forward the secret.
func (t *tokens) request(ctx context.Context, o *configs.OAuth) (*oauth2.Token, error) {
	trust, err := clientTLS("token_ca_file", &configs.TLS{CAFile: o.CAFile, CA: o.CA})
	if err != nil {
		return nil, err
	}
	client := &http.Client{
		Transport: &http.Transport{
			Proxy: http.ProxyFromEnvironment, DialContext: t.options.Dial, TLSClientConfig: trust, TLSHandshakeTimeout: tokenTimeout,
			DisableKeepAlives: true,
		},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
	grant := clientcredentials.Config{ClientID: o.ClientID, ClientSecret: o.ClientSecret.Reveal(), TokenURL: o.TokenURL, Scopes: o.Scopes}
	if o.Audience != "" {
		grant.EndpointParams = url.Values{"audience": {o.Audience}}
	}
	ctx, cancel := context.WithTimeout(context.WithValue(ctx, oauth2.HTTPClient, client), tokenTimeout)
	defer cancel()
	token, err := grant.Token(ctx)
	if err != nil {
		// The cause is not wrapped: callers would take it for an error of their own connection.
		return nil, fmt.Errorf("the token endpoint %s %s", o.TokenURL, describeTokenError(err))
	}
	return token, nil
}

// tokenErrorCodes are those of RFC 6749 and RFC 8707. The rest of a response is never shown, because
// it may echo the request with its secret.
var tokenErrorCodes = []string{"invalid_request", "invalid_client", "invalid_grant", "unauthorized_client", "unsupported_grant_type",
	"invalid_scope", "invalid_target", "access_denied"}

func describeTokenError(err error) string {
	if e, ok := errors.AsType[*oauth2.RetrieveError](err); ok {
		code := e.Response.StatusCode
		if slices.Contains(tokenErrorCodes, e.ErrorCode) {
			return fmt.Sprintf("answers %d %s; check client_id, client_secret, scopes and audience", code, e.ErrorCode)
		}
		return fmt.Sprintf("answers %d %s; check token_url and the provider's log", code, http.StatusText(code))
	}
	if e, ok := errors.AsType[x509.UnknownAuthorityError](err); ok {
		return fmt.Sprintf("is not trusted: %v; add its CA to token_ca_file", e)
	}
	if e, ok := errors.AsType[*url.Error](err); ok {
		return fmt.Sprintf("is unreachable: %v; check token_url and the network", e.Err)
	}
	return "answers without an access token; check token_url"
}
