package keyfile

import "testing"

func TestKerberosConfigOfRHEL(t *testing.T) {
	c, err := KerberosConfig(`includedir /etc/krb5.conf.d/

[libdefaults]
    dns_lookup_realm = false
    ticket_lifetime = 24h
    renew_lifetime = 7d
    forwardable = off
    dns_lookup_kdc = on
    dns_canonicalize_hostname = fallback
    qualify_shortname = ""
    default_ccache_name = KEYRING:persistent:%{uid}
`, "EXAMPLE.COM")
	if err != nil || c.LibDefaults.Forwardable {
		t.Errorf("got %+v, %v", c, err)
	}
}
