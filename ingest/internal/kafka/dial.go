package kafka

// Dialing a broker, with TLS.

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"time"
)

// dialTimeout also bounds a TLS handshake, which a hung broker never completes.
const dialTimeout = 10 * time.Second

// dial connects with Dial or the default dialer, and adds TLS.
func (c Connection) dial(ctx context.Context, network, address string) (net.Conn, error) {
	dial := c.Dial
	if dial == nil {
		dial = (&net.Dialer{Timeout: dialTimeout}).DialContext
	}
	if c.TLS == nil {
		return dial(ctx, network, address)
	}

	config, err := c.TLS()
	if err != nil {
		return nil, err
	}
	conn, err := dial(ctx, network, address)
	if err != nil {
		return nil, err
	}

	// The name to verify is that of each broker, so the shared configuration must not be changed.
	config = config.Clone()
	if config.ServerName == "" {
		if config.ServerName, _, err = net.SplitHostPort(address); err != nil {
			_ = conn.Close()
			return nil, fmt.Errorf("ingest: broker address %s: %w", address, err)
		}
	}

	// A port that does not speak TLS may never respond to the handshake.
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	secure := tls.Client(conn, config)
	if err := secure.HandshakeContext(ctx); err != nil {
		_ = conn.Close()
		return nil, fmt.Errorf("ingest: broker %s: tls: %w", address, err)
	}
	return secure, nil
}
