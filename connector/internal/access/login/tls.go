package login

// The TLS configuration of a connection.

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"

	"nyala/configs"
)

// clientTLS converts the TLS settings of a configuration section.
func clientTLS(section string, t *configs.TLS) (*tls.Config, error) {
	out := &tls.Config{ServerName: t.ServerName, MinVersion: tls.VersionTLS12}
	if t.CA != "" {
		out.RootCAs = x509.NewCertPool()
		if !out.RootCAs.AppendCertsFromPEM([]byte(t.CA)) {
			return nil, fmt.Errorf("login: %s: %s has no certificate in PEM", section, t.CAFile)
		}
	}
	if t.Cert != "" {
		pair, err := tls.X509KeyPair([]byte(t.Cert), []byte(t.Key.Reveal()))
		if err != nil {
			return nil, fmt.Errorf("login: %s: cert_file %s and key_file %s: %w", section, t.CertFile, t.KeyFile, err)
		}
		out.Certificates = []tls.Certificate{pair}
	}
	if t.AnyName { // crypto/tls can only skip all checks, so the chain is verified here
		out.InsecureSkipVerify = true
		out.VerifyConnection = func(s tls.ConnectionState) error {
			options := x509.VerifyOptions{Roots: out.RootCAs, Intermediates: x509.NewCertPool()}
			for _, c := range s.PeerCertificates[1:] {
				options.Intermediates.AddCert(c)
			}
			_, err := s.PeerCertificates[0].Verify(options)
			return err
		}
	}
	return out, nil
}
