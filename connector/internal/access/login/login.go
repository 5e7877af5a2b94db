package login

// Converts a Kafka cluster's section to the options of its clients, including TLS and settings whose
// files may be replaced at any time.

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"sync"

	"nyala/configs"
	"nyala/connector/export/place"
	"nyala/ingest"
	"nyala/ingest/registry"
	"nyala/internal/kafkaname"
)

// Options provides access to the environment. All fields are required.
type Options struct {
	// Dial connects to brokers, the registry and token endpoints.
	Dial   func(ctx context.Context, network, address string) (net.Conn, error)
	Env    func(string) (string, bool) // like os.LookupEnv; it selects the source of AWS keys
	Logger *slog.Logger
}

// Kafka returns the options for connecting to the brokers and the registry. It sends no request.
func Kafka(k *configs.Kafka, o Options) (out ingest.Kafka, err error) {
	certificates, sasl := newRotating(k.TLS, k.CurrentTLS, o.Logger), newRotating(k.SASL, k.CurrentSASL, o.Logger)
	out = ingest.Kafka{Brokers: k.Brokers, Dial: o.Dial, RereadError: func() error { return cmp.Or(sasl.err(), certificates.err()) }}
	out.Name = k.Name()
	if k.TLS != nil {
		section := kafkaname.Section(k.Name()) + ".tls"
		out.CurrentTLS = func() (*tls.Config, error) { return clientTLS(section, certificates.get()) }
		if out.TLS, err = clientTLS(section, k.TLS); err != nil {
			return out, err
		}
	}
	if s := k.SASL; s != nil {
		out.SASL = ingest.SASL{Mechanism: s.Mechanism, Username: s.Username, Password: s.Password.Reveal()}
		if s.Mechanism != "AWS_MSK_IAM" {
			out.Credentials = saslCredentials(sasl, newTokens(o))
		} else if out.Credentials, err = awsCredentials(s, o); err != nil {
			return out, err
		}
	}
	if k.SchemaRegistry != nil {
		out.Registry, err = newRegistry(k, o)
	}
	return out, err
}

type credentialsFunc = func(context.Context) (ingest.Credentials, error)

func saslCredentials(settings *rotating[configs.SASL], tokens *tokens) credentialsFunc {
	return func(ctx context.Context) (ingest.Credentials, error) {
		s := settings.get()
		if s.OAuth != nil {
			token, err := tokens.get(ctx, s.OAuth)
			return ingest.Credentials{Token: token, Extensions: s.OAuth.Extensions}, err
		}
		if k := s.Kerberos; k != nil {
			return ingest.Credentials{
				Principal: k.Principal, ServiceName: k.ServiceName, Keytab: k.Keytab.Reveal(), KerberosConfig: k.Config,
			}, nil
		}
		return ingest.Credentials{Username: s.Username, Password: s.Password.Reveal()}, nil
	}
}

// awsCredentials finds access keys exactly as an export does.
func awsCredentials(s *configs.SASL, o Options) (credentialsFunc, error) {
	_, source, err := configs.Export{S3: configs.S3{CredentialsFile: s.CredentialsFile}}.OnThisMachine(o.Env)
	keys := place.AccessKeys(place.Options{S3: source, Env: o.Env})
	return func(context.Context) (ingest.Credentials, error) {
		v, err := keys.GetWithContext(nil)
		return ingest.Credentials{AccessKey: v.AccessKeyID, SecretKey: v.SecretAccessKey, SessionToken: v.SessionToken}, err
	}, err
}

// extensionHeaders maps the extensions of Confluent Cloud to the headers that its registry expects.
var extensionHeaders = map[string]string{"logicalCluster": "Target-Sr-Cluster", "identityPoolId": "Confluent-Identity-Pool-Id"}

func newRegistry(k *configs.Kafka, o Options) (*registry.Client, error) {
	settings, tokens := newRotating(k.SchemaRegistry, k.CurrentSchemaRegistry, o.Logger), newTokens(o)
	login := func(request *http.Request) (*tls.Config, error) {
		r := settings.get()
		if r.OAuth != nil {
			token, err := tokens.get(request.Context(), r.OAuth)
			if err != nil {
				return nil, err
			}
			request.Header.Set("Authorization", "Bearer "+token)
			for name, value := range r.OAuth.Extensions {
				request.Header.Set(extensionHeaders[name], value)
			}
		} else if r.Username != "" {
			request.SetBasicAuth(r.Username, r.Password.Reveal())
		}
		return clientTLS(kafkaname.Section(k.Name())+".schema_registry", &r.TLS)
	}
	return registry.New(registry.Options{URL: k.SchemaRegistry.URL, Dial: o.Dial, Login: login, Kafka: k.Name()})
}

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

// rotating holds the last valid settings of a section. It is safe for concurrent use.
type rotating[T any] struct {
	reread func() (*T, error)
	logger *slog.Logger
	mu     struct {
		sync.Mutex
		valid *T
		err   error // of the last reread
	}
}

func newRotating[T any](loaded *T, reread func() (*T, error), logger *slog.Logger) *rotating[T] {
	r := &rotating[T]{reread: reread, logger: logger}
	r.mu.valid = loaded
	return r
}

// get returns the current settings, or the last valid ones. A repeated error is logged once.
func (r *rotating[T]) get() *T {
	current, err := r.reread()
	if before := r.err(); err != nil && (before == nil || before.Error() != err.Error()) {
		r.logger.Warn("credentials not reloaded", "error", err)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.mu.err = err; err == nil {
		r.mu.valid = current
	}
	return r.mu.valid
}

func (r *rotating[T]) err() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.mu.err
}
