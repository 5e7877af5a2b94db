package configs

// Parsing and printing of the TLS settings of Kafka and the schema registry.

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"strings"

	"nyala/configs/internal/yamldoc"
	"nyala/internal/keyfile"
)

var clientTLSKeys = []string{"ca_file", "cert_file", "key_file", "server_name", "verify_name", "key_password",
	"keystore_file", "keystore_password", "truststore_file", "truststore_password"}

// readTLS reads kafka.tls and the files that it names.
func (r *reader) readTLS(kafka *section) *TLS {
	n := kafka.Node("tls")
	if n == nil {
		return nil
	}
	if n.Kind != yamldoc.KindMapping {
		r.WrongKind(n, kafka.Object("tls"), "a mapping such as {ca_file: ca.pem}, or {} to trust the system's certificates")
		return nil
	}
	return r.section(n, "kafka.tls", kafka.Object("tls"), kafka.At).readCertificates()
}

// readCertificates reads the TLS keys, and converts the files that they name to plain PEM.
func (s *section) readCertificates() *TLS {
	verify := yamldoc.Optional(s.Section, "verify_name", true, parseBool)
	t := &TLS{ServerName: yamldoc.Optional(s.Section, "server_name", "", parseText).Value, AnyName: !verify.Value}
	if s.Node("truststore_file") != nil {
		s.rejectKeys("with truststore_file", "ca_file")
		t.TruststoreFile, t.TruststorePassword = s.readStore("truststore", func(data, password string) (err error) {
			t.CA, err = keyfile.Truststore(data, password)
			return err
		})
	} else {
		s.rejectKeys("without truststore_file", "truststore_password")
		t.CAFile, t.CA = s.readCAFile("ca_file")
	}
	if s.Node("keystore_file") != nil {
		s.rejectKeys("with keystore_file, which takes keystore_password", "cert_file", "key_file", "key_password")
		t.KeystoreFile, t.KeystorePassword = s.readStore("keystore", func(data, password string) error {
			chain, key, err := keyfile.Keystore(data, password)
			t.Cert, t.Key = chain, Secret(key)
			return err
		})
	} else {
		s.rejectKeys("without keystore_file", "keystore_password")
		s.readKeyPair(t)
	}
	if t.AnyName && t.CAFile == "" && t.TruststoreFile == "" {
		s.warn(verify.At, s.Object("verify_name"),
			yamldoc.Problem{Message: "any certificate from a public CA is accepted", Hint: "set ca_file to your own CA"})
	}
	return t
}

// readCAFile reads a PEM file of CA certificates.
func (s *section) readCAFile(key string) (name, content string) {
	file, content, ok := s.readKeyFile(key, false)
	if ok && !x509.NewCertPool().AppendCertsFromPEM([]byte(content)) {
		s.reportFileError(key, file, errors.New("contains no certificate, want PEM: -----BEGIN CERTIFICATE-----"), "")
	}
	return file.Value, content
}

// readKeyPair reads cert_file, key_file and key_password.
func (s *section) readKeyPair(t *TLS) {
	cert, certPEM, certOK := s.readKeyFile("cert_file", false)
	key, keyPEM, keyOK := s.readKeyFile("key_file", false)
	password := yamldoc.Optional(s.Section, "key_password", "", parseText)
	if keyfile.IsEncrypted(keyPEM) {
		var err error
		if keyPEM, err = keyfile.Decrypt(keyPEM, password.Value); err != nil && password.OK {
			s.reportFileError("key_file", key, err, "key_password")
		}
		keyOK = err == nil
	} else if keyOK || !key.Present {
		s.rejectKeys("without an encrypted key_file", "key_password")
	}
	t.CertFile, t.Cert, t.KeyFile, t.Key, t.KeyPassword = cert.Value, certPEM, key.Value, Secret(keyPEM), Secret(password.Value)
	switch {
	case cert.Present && !key.Present:
		s.ReportMissing("key_file", "a cert_file needs its private key")
	case key.Present && !cert.Present:
		s.ReportMissing("cert_file", "a key_file needs its certificate")
	case certOK && keyOK:
		if _, err := tls.X509KeyPair([]byte(certPEM), []byte(keyPEM)); err != nil {
			s.Report(cert.At, s.Object("cert_file"), yamldoc.Problemf("the files %q and %q are not a valid certificate and key: %s",
				cert.Value, key.Value, strings.TrimPrefix(err.Error(), "tls: ")))
		}
	}
}

// readStore reads the file and the password of a keystore or a truststore, and passes them to
// decode.
func (s *section) readStore(store string, decode func(data, password string) error) (name string, _ Secret) {
	file, data, ok := s.readKeyFile(store+"_file", true)
	password := yamldoc.Optional(s.Section, store+"_password", "", parseText)
	if ok && password.OK {
		s.reportFileError(store+"_file", file, decode(data, password.Value), store+"_password")
	}
	return file.Value, Secret(password.Value)
}

// readKeyFile is readFile for keys and certificates. It names the remedy for a file in another
// format.
func (s *section) readKeyFile(key string, binary bool) (name yamldoc.Setting[string], content string, ok bool) {
	name, content, ok = s.readFileWith(key, s.Resolver.BinaryFile)
	var err error
	switch {
	case keyfile.IsJKS(content):
		err = fmt.Errorf("is in JKS format; convert it for keystore_file or truststore_file: "+
			"keytool -importkeystore -srckeystore %q -destkeystore %q -deststoretype PKCS12",
			name.Value, strings.TrimSuffix(name.Value, ".jks")+".p12")
	case binary && strings.Contains(content, "-----BEGIN"):
		err = errors.New("is in PEM format; use ca_file, or cert_file and key_file")
	case !binary && keyfile.IsDER(content):
		err = errors.New("is binary, want PEM; for PKCS #12, use keystore_file or truststore_file")
	case !binary:
		content = yamldoc.DecodeText([]byte(content))
		if err := yamldoc.CheckContent(fmt.Sprintf("the file %q", name.Value), content); err != nil {
			s.Report(name.At, s.Object(key), yamldoc.Problem{Message: err.Error()})
			ok = false
		}
	}
	s.reportFileError(key, name, err, "")
	return name, content, ok && err == nil
}

// reportFileError reports an error in the content of a key's file, unless err is nil.
func (s *section) reportFileError(key string, file yamldoc.Setting[string], err error, passwordKey string) {
	hint := ""
	if errors.Is(err, keyfile.ErrPassword) {
		hint = passwordKey + " is wrong or missing"
	}
	if err != nil {
		s.Report(file.At, s.Object(key), yamldoc.Problemf("the file %q %v", file.Value, err).WithHint(hint))
	}
}

func (t *TLS) pairs() []string {
	pairs := textPairs("ca_file", t.CAFile, "cert_file", t.CertFile, "key_file", t.KeyFile, "key_password", t.KeyPassword.String(),
		"keystore_file", t.KeystoreFile, "keystore_password", t.KeystorePassword.String(),
		"truststore_file", t.TruststoreFile, "truststore_password", t.TruststorePassword.String(), "server_name", t.ServerName)
	if t.AnyName {
		pairs = append(pairs, "verify_name", "false")
	}
	return pairs
}
