package icebergcatalog

// The HTTP client that REST catalogs and Glue share.

import (
	"context"
	"net"
	"net/http"
)

// newHTTPClient returns a client that follows no redirect, because that would forward a secret or a
// session token. If dial is nil, it connects by TCP, through the environment's proxy.
func newHTTPClient(dial func(ctx context.Context, network, address string) (net.Conn, error)) *http.Client {
	transport := &http.Transport{DialContext: dial, DisableKeepAlives: true}
	if dial == nil {
		transport.Proxy = http.ProxyFromEnvironment
	}
	return &http.Client{
		Transport:     transport,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
}
