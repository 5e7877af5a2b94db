package webhdfs

// Authentication with Kerberos, by SPNEGO (RFC 4559).

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"os"
	"strings"
	"sync"

	krb5 "github.com/jcmturner/gokrb5/v8/client"
	"github.com/jcmturner/gokrb5/v8/credentials"
	"github.com/jcmturner/gokrb5/v8/krberror"
	"github.com/jcmturner/gokrb5/v8/messages"
	"github.com/jcmturner/gokrb5/v8/spnego"
	"github.com/jcmturner/gokrb5/v8/types"

	"nyala/internal/keyfile"
)

// Kerberos gets the tickets for NameNodes. It logs in again whenever a NameNode rejects a ticket, as
// it does once that has expired. So it needs no goroutine for renewals, and it notices a new keytab.
type Kerberos struct {
	Principal              string // NAME@REALM
	KeytabFile, ConfigFile string

	tickets sync.Map // a *ticket for each host
}

type ticket struct {
	ticket messages.Ticket
	key    types.EncryptionKey
}

// token returns the credentials for one request to a host. A server rejects a token that it has seen.
func (k *Kerberos) token(ctx context.Context, host string, fresh bool) (string, error) {
	cached, ok := k.tickets.Load(host)
	if !ok || fresh {
		if err := ctx.Err(); err != nil { // a login cannot be cancelled, but has timeouts of its own
			return "", temporary{err}
		}
		t, err := k.login(host)
		if err != nil {
			return "", err
		}
		k.tickets.Store(host, t)
		cached = t
	}

	t := cached.(*ticket)
	name, realm, _ := strings.Cut(k.Principal, "@")
	first, err := spnego.NewNegTokenInitKRB5(&krb5.Client{Credentials: credentials.New(name, realm)}, t.ticket, t.key)
	if err != nil {
		return "", fmt.Errorf("no Kerberos token for %s: %w", host, err)
	}
	token, err := (&spnego.SPNEGOToken{Init: true, NegTokenInit: first}).Marshal()
	return base64.StdEncoding.EncodeToString(token), err
}

// login requests a ticket for a host's HTTP service.
func (k *Kerberos) login(host string) (*ticket, error) {
	client, err := k.newClient()
	if err != nil {
		return nil, err
	}
	defer client.Destroy()

	if err := client.Login(); err != nil {
		return nil, kdcError(err, "no Kerberos ticket for "+k.Principal,
			"check that the keytab is current, the kdc in "+k.ConfigFile+", and this machine's clock")
	}
	service := "HTTP/" + strings.ToLower(host)
	var t ticket
	if t.ticket, t.key, err = client.GetServiceTicket(service); err != nil {
		return nil, kdcError(err, "no Kerberos ticket for the service "+service,
			"write the NameNode's address with the host name of its principal")
	}
	return &t, nil
}

func (k *Kerberos) newClient() (*krb5.Client, error) {
	name, realm, _ := strings.Cut(k.Principal, "@")
	data, err := os.ReadFile(k.KeytabFile)
	if err != nil {
		return nil, fmt.Errorf("cannot read the keytab: %v", err) // not wrapped: fs.ErrNotExist would mean a file in HDFS
	}
	keys, err := keyfile.Keytab(string(data), k.Principal)
	if err != nil {
		return nil, fmt.Errorf("the keytab %s %w", k.KeytabFile, err)
	}

	if data, err = os.ReadFile(k.ConfigFile); err != nil {
		return nil, fmt.Errorf("cannot read the Kerberos configuration: %v: name it in kerberos_config_file or KRB5_CONFIG", err)
	}
	config, err := keyfile.KerberosConfig(string(data), realm)
	if err != nil {
		return nil, fmt.Errorf("the Kerberos configuration %s %w", k.ConfigFile, err)
	}
	return krb5.NewWithKeytab(name, realm, keys, config, krb5.DisablePAFXFAST(true)), nil // for Active Directory
}

// kdcError tells a KDC that is down from one that rejects a request.
func kdcError(cause error, what, remedy string) error {
	err := fmt.Errorf("%s: %w: %s", what, cause, remedy)
	if e, ok := errors.AsType[krberror.Krberror](cause); ok && e.RootCause == krberror.NetworkingError {
		return temporary{err}
	}
	return err
}
