package access

// TLS for users and between nodes.

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"syscall"
	"time"

	"nyala/connector/internal/cluster/directory"
	"nyala/connector/internal/http/conns"
)

const handshakeLimit = 5 * time.Second

// ListenUsers adds TLS to the listener of the http address.
func (g *Guard) ListenUsers(l net.Listener) net.Listener {
	if g == nil {
		return l
	}
	return conns.DetectTLS(l, func() *tls.Config {
		f := g.files.Load()
		return &tls.Config{
			MinVersion: tls.VersionTLS12, Certificates: []tls.Certificate{*cmp.Or(f.http.value, f.peer.value.certificate)},
			NextProtos: []string{"http/1.1", "http/1.0"}, SessionTicketsDisabled: true,
		}
	})
}

// ListenPeers adds TLS to the listener of the peer port. AuthorizePeer completes the check.
func (g *Guard) ListenPeers(l net.Listener) net.Listener {
	if g == nil {
		return l
	}
	return conns.DetectTLS(l, g.peerConfig)
}

// peerConfig serves both sides. Sessions are not resumed, so each connection meets the current CAs.
func (g *Guard) peerConfig() *tls.Config {
	id := g.files.Load().peer.value
	return &tls.Config{
		MinVersion: tls.VersionTLS13, Certificates: []tls.Certificate{*id.certificate}, RootCAs: id.roots, ClientCAs: id.roots,
		ClientAuth: tls.RequireAndVerifyClientCert, SessionTicketsDisabled: true, DynamicRecordSizingDisabled: true,
		// By default, a certificate that the other side does not trust is withheld, and its log says "none".
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return id.certificate, nil },
	}
}

// DialPeers adds TLS to connections to other nodes. With enforce: false it falls back to plain text if
// the other side hangs up, as a node without an access section does, but never after a bad certificate.
func (g *Guard) DialPeers(dial Dial) Dial {
	if g == nil {
		return dial
	}
	return func(ctx context.Context, addr string) (net.Conn, error) {
		conn, err := dial(ctx, addr)
		if err != nil {
			return nil, err
		}
		config := g.peerConfig()
		config.ServerName = hostOf(addr)
		limited, cancel := context.WithTimeout(ctx, handshakeLimit)
		defer cancel()
		conn, err = conns.ClientTLS(limited, conn, config)
		switch hungUp := errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET) || errors.Is(err, syscall.EPIPE); {
		case hungUp && !g.Enforces():
			return dial(ctx, addr)
		case hungUp:
			return nil, fmt.Errorf("it hung up on TLS (%w): if it has no access section yet, set enforce: false on %s", err, g.self.ID)
		case errors.As(err, new(*tls.CertificateVerificationError)):
			return nil, fmt.Errorf("%w: all nodes need the same ca_file, and a current certificate from it for their peer host", err)
		}
		return conn, err
	}
}

// AuthorizePeer implements raftlog.Options.Authorize. A certificate from the CA is not enough, because a
// company's CA also signs those of other machines.
func (g *Guard) AuthorizePeer(conn net.Conn, node string) (err error) {
	if g == nil {
		return nil
	}
	address := g.nodes.Address(node)
	switch state := conns.TLSState(conn); {
	case state == nil:
		err = errors.New("the peer port requires TLS: add the access section to the configuration of each node")
	case address == "":
		err = directory.Unknown(node)
	case state.PeerCertificates[0].VerifyHostname(hostOf(address)) != nil:
		err = fmt.Errorf("the certificate is not valid for %s, the peer host of %s", hostOf(address), node)
	}
	if g.Enforces() {
		return err
	}
	g.rejected.tolerate(fmt.Sprintf("node %.100s", node), err)
	return nil
}
