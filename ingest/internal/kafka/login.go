package kafka

// SASL mechanisms, and the remedies for failed logins.

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"os"
	"strings"

	krb5 "github.com/jcmturner/gokrb5/v8/client"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/aws"
	"github.com/twmb/franz-go/pkg/sasl/kerberos"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"nyala/internal/kafkaname"
	"nyala/internal/keyfile"
)

// Credentials are the input of one SASL login. Each mechanism uses only its own fields.
type Credentials struct {
	Username, Password string // PLAIN, SCRAM

	Token      string // OAUTHBEARER
	Extensions map[string]string

	AccessKey, SecretKey, SessionToken string // AWS_MSK_IAM

	Principal, ServiceName string // GSSAPI; the principal is NAME@REALM
	Keytab, KerberosConfig string // the content of the files
}

const checkPassword = "check username and password in %s.sasl, and that the user exists in Kafka"

// rejectionRemedies has a remedy for each supported mechanism, for credentials that a broker rejects.
// Its argument is the cluster's section in the node's file.
var rejectionRemedies = map[string]string{
	"PLAIN": checkPassword, "SCRAM-SHA-256": checkPassword, "SCRAM-SHA-512": checkPassword,
	"OAUTHBEARER": "check that the token has not expired, that the broker trusts its issuer, and scopes, audience and " +
		"extensions in %s.sasl",
	"AWS_MSK_IAM": "check the access keys of %s.sasl, this machine's clock, and that the IAM policy allows kafka-cluster:Connect",
	"GSSAPI":      "check service_name in %s.sasl, the broker's keytab and this machine's clock",
}

// credentialsError is a failure to get credentials, such as a timeout of the identity provider.
type credentialsError struct{ error }

// Unwrap returns the cause.
func (e credentialsError) Unwrap() error { return e.error }

// saslLogin is a sasl.Mechanism that gets the current credentials for each login.
type saslLogin struct{ connection Connection }

// Name implements sasl.Mechanism.
func (l saslLogin) Name() string { return l.connection.Mechanism }

// Authenticate implements sasl.Mechanism.
func (l saslLogin) Authenticate(ctx context.Context, broker string) (session sasl.Session, first []byte, err error) {
	c, err := l.connection.Credentials(ctx)
	if err != nil {
		return nil, nil, credentialsError{err}
	}

	switch l.Name() {
	case "PLAIN":
		return plain.Auth{User: c.Username, Pass: c.Password}.AsMechanism().Authenticate(ctx, broker)
	case "SCRAM-SHA-256":
		return scram.Auth{User: c.Username, Pass: c.Password}.AsSha256Mechanism().Authenticate(ctx, broker)
	case "SCRAM-SHA-512":
		return scram.Auth{User: c.Username, Pass: c.Password}.AsSha512Mechanism().Authenticate(ctx, broker)
	case "OAUTHBEARER":
		return oauth.Auth{Token: c.Token, Extensions: c.Extensions}.AsMechanism().Authenticate(ctx, broker)
	case "AWS_MSK_IAM":
		keys := aws.Auth{AccessKey: c.AccessKey, SecretKey: c.SecretKey, SessionToken: c.SessionToken, UserAgent: "nyala"}
		if session, first, err = keys.AsManagedStreamingIAMMechanism().Authenticate(ctx, broker); err != nil {
			err = fmt.Errorf("%w; set AWS_REGION", err)
		}
		return session, first, err
	case "GSSAPI":
		return c.authenticateKerberos(ctx, broker, kafkaname.Section(l.connection.Name))
	}
	return nil, nil, fmt.Errorf("sasl mechanism %q is unknown", l.Name())
}

// authenticateKerberos requests new tickets for each login. Connections are long-lived, and a shared
// client would need a goroutine to renew its tickets, and would miss a new keytab.
func (c Credentials) authenticateKerberos(ctx context.Context, broker, section string) (sasl.Session, []byte, error) {
	name, realm, _ := strings.Cut(c.Principal, "@")
	keys, err := keyfile.Keytab(c.Keytab, c.Principal)
	if err != nil {
		return nil, nil, fmt.Errorf("the keytab %w", err)
	}
	config, err := keyfile.KerberosConfig(c.KerberosConfig, realm)
	if err != nil {
		return nil, nil, fmt.Errorf("the Kerberos configuration %w", err)
	}
	client := krb5.NewWithKeytab(name, realm, keys, config, krb5.DisablePAFXFAST(true)) // for Active Directory
	defer client.Destroy()                                                              // the session has its own key
	if err := client.Login(); err != nil {
		return nil, nil, fmt.Errorf("no Kerberos ticket for %s: %w; check that keytab_file is current, the kdc in kerberos_config_file, "+
			"and this machine's clock", c.Principal, err)
	}
	session, first, err := kerberos.Auth{Client: client, Service: c.ServiceName}.AsMechanism().Authenticate(ctx, broker)
	if err != nil {
		host, _, _ := net.SplitHostPort(broker)
		err = fmt.Errorf("no Kerberos ticket for the service %s/%s: %w; check service_name, and that %s.brokers has the host names "+
			"of the brokers' principals", c.ServiceName, host, err, section)
	}
	return session, first, err
}

// Remedy returns the remedy for an error of TLS or SASL, or "" for any other error.
func (c Connection) Remedy(err error) string {
	network, _ := errors.AsType[*net.OpError](err)
	section := kafkaname.Section(c.Name)
	switch {
	case errors.Is(err, kerr.SaslAuthenticationFailed):
		return fmt.Sprintf(rejectionRemedies[c.Mechanism], section)
	case errors.Is(err, kerr.UnsupportedSaslMechanism), errors.Is(err, kerr.IllegalSaslState):
		return "check that the broker's listener on this port has " + c.Mechanism + " enabled"
	case errors.As(err, new(x509.HostnameError)):
		return "set server_name in " + section + ".tls, or verify_name: false if the certificate has only a common name"
	case errors.As(err, new(x509.UnknownAuthorityError)):
		return "add the broker's CA to ca_file or truststore_file in " + section + ".tls"
	case errors.As(err, new(x509.CertificateInvalidError)):
		return "check the broker's certificate and this machine's clock"
	case network != nil && network.Op == "remote error": //nyala:allow prose crypto/tls marks an alert only so
		return "check that " + section + ".tls has a current client certificate that the broker trusts"
	case errors.As(err, new(tls.RecordHeaderError)), errors.As(err, new(*kgo.ErrFirstReadEOF)),
		//nyala:allow prose franz-go has no type for it
		err != nil && strings.Contains(err.Error(), "speaking to a tls endpoint"):
		return "check that " + section + ".tls and " + section + ".sasl match the broker's listener on this port"
	}
	return ""
}

// WithRemedy adds the remedy to an error of TLS or SASL.
func (c Connection) WithRemedy(err error) error {
	remedy := c.Remedy(err)
	if remedy == "" {
		return err
	}
	if c.RereadError != nil {
		if stale := c.RereadError(); stale != nil {
			return fmt.Errorf("%w; %s; the previous credentials were used: %v", err, remedy, stale)
		}
	}
	return fmt.Errorf("%w; %s", err, remedy)
}

// Unanswered reports whether a handshake ended without a response from the broker. The kernel still
// accepts the connections of a broker that hangs.
func Unanswered(err error) bool {
	return !errors.As(err, new(credentialsError)) && (errors.Is(err, os.ErrDeadlineExceeded) || errors.Is(err, kgo.ErrClientClosed))
}
