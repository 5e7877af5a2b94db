package access

// JWTs of an OpenID Connect provider.

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"
	"github.com/go-jose/go-jose/v4"

	"nyala/configs"
	"nyala/connector/web"
	"nyala/internal/wait"
)

const (
	providerLimit = 5 * time.Second // timeout for fetching the keys
	keysAgeMin    = time.Second     // limits the fetches that invalid tokens cause
	keysAgeMax    = time.Minute     // limits how long a withdrawn key is trusted
)

// provider holds the signing keys of the OIDC provider. oidc.RemoteKeySet would trust a withdrawn key
// indefinitely, query the provider for each forged token, and hide an outage from the status.
type provider struct {
	config   *configs.OIDC
	files    *atomic.Pointer[files]
	dial     Dial
	fetching chan struct{} // capacity 1: held during a fetch
	last     atomic.Pointer[fetched]
}

// fetched is the result of a fetch.
type fetched struct {
	verifier *oidc.IDTokenVerifier // from the last fetch that succeeded; may be nil
	at       time.Time
	err      error
}

func (p *provider) run(ctx context.Context) {
	for ctx.Err() == nil {
		if p.refresh(ctx).err != nil {
			wait.Sleep(ctx, providerLimit)
		} else {
			wait.Sleep(ctx, keysAgeMax)
		}
	}
}

func (p *provider) current() fetched { return *cmp.Or(p.last.Load(), &fetched{}) }

// refresh fetches the keys, unless that has just been tried.
func (p *provider) refresh(ctx context.Context) fetched {
	select {
	case p.fetching <- struct{}{}:
		defer func() { <-p.fetching }()
	case <-ctx.Done():
		return p.current()
	}
	if last := p.current(); time.Since(last.at) >= keysAgeMin {
		verifier, err := p.fetch(ctx)
		if ctx.Err() != nil { // the client has left, which says nothing about the provider
			err = last.err
		}
		p.last.Store(&fetched{cmp.Or(verifier, last.verifier), time.Now(), err})
	}
	return p.current()
}

func (p *provider) fetch(ctx context.Context) (*oidc.IDTokenVerifier, error) {
	ctx, cancel := context.WithTimeout(ctx, providerLimit)
	defer cancel()
	client := &http.Client{Transport: &http.Transport{
		Proxy: http.ProxyFromEnvironment, DisableKeepAlives: true, TLSHandshakeTimeout: providerLimit,
		TLSClientConfig: &tls.Config{RootCAs: p.files.Load().providerCA.value},
		DialContext:     func(_ context.Context, _, addr string) (net.Conn, error) { return p.dial(ctx, addr) },
	}}
	found, err := oidc.NewProvider(oidc.ClientContext(ctx, client), p.config.Issuer)
	if err != nil {
		return nil, err
	}
	var discovery oidc.ProviderConfig
	if err := found.Claims(&discovery); err != nil {
		return nil, err
	}
	keys, err := fetchKeys(ctx, client, discovery.JWKSURL)
	if err != nil {
		return nil, err
	}
	return oidc.NewVerifier(p.config.Issuer, keys, &oidc.Config{ClientID: p.config.Audience, SupportedSigningAlgs: []string{
		oidc.RS256, oidc.RS384, oidc.RS512, oidc.PS256, oidc.PS384, oidc.PS512, oidc.ES256, oidc.ES384, oidc.ES512, oidc.EdDSA,
	}}), nil
}

// fetchKeys reads a JWK set. It skips keys of unknown types, as RFC 7517 recommends.
func fetchKeys(ctx context.Context, client *http.Client, url string) (*oidc.StaticKeySet, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return nil, err
	}
	res, err := client.Do(req)
	if err != nil {
		return nil, err
	}
	defer res.Body.Close()
	var set struct{ Keys []json.RawMessage }
	err = json.NewDecoder(io.LimitReader(res.Body, 1<<20)).Decode(&set)
	keys := &oidc.StaticKeySet{}
	for _, text := range set.Keys {
		var k jose.JSONWebKey
		if k.UnmarshalJSON(text) == nil && k.IsPublic() && k.Use != "enc" {
			keys.PublicKeys = append(keys.PublicKeys, k.Key)
		}
	}
	if err != nil || len(keys.PublicKeys) == 0 {
		return nil, fmt.Errorf("%s responded with %s and no signing key", url, res.Status)
	}
	return keys, nil
}

// verify checks the signature, issuer, audience and expiry of a JWT.
func (p *provider) verify(ctx context.Context, text string) (user, error) {
	token, err := p.current().verify(ctx, text)
	if err != nil && !errors.Is(err, errExpiredJWT) { // the provider may have a new key
		token, err = p.refresh(ctx).verify(ctx, text)
	}
	var claims map[string]any
	if err == nil {
		err = token.Claims(&claims)
	}
	if err != nil {
		return user{}, err
	}
	client, _ := claims["client_id"].(string)
	u := user{Name: "oidc:" + cmp.Or(token.Subject, client), Person: personOf(claims), Expires: token.Expiry.UnixMilli()}
	u.Groups, u.Hint = groupsOf(claims, p.config)
	return u, nil
}

var errExpiredJWT = unauthorized("the JWT has expired")

func (f fetched) verify(ctx context.Context, text string) (*oidc.IDToken, error) {
	if f.verifier == nil {
		return nil, web.Errorf(http.StatusServiceUnavailable, "provider_down", "this node cannot fetch the keys of the OIDC provider")
	}
	token, err := f.verifier.Verify(ctx, text)
	switch {
	case errors.As(err, new(*oidc.TokenExpiredError)):
		return nil, errExpiredJWT
	case err != nil:
		return nil, unauthorized("invalid JWT: %.200v", err.Error())
	}
	return token, nil
}
