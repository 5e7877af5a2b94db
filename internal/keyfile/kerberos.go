package keyfile

// Keytabs and krb5.conf.

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/jcmturner/gokrb5/v8/config"
	"github.com/jcmturner/gokrb5/v8/keytab"
)

// Keytab parses a keytab, which must have a key for the principal NAME@REALM.
func Keytab(data, principal string) (keys *keytab.Keytab, err error) {
	defer rejectOnPanic(&err)
	keys = keytab.New()
	if keys.Unmarshal([]byte(data)) != nil { // its error quotes the keys
		return nil, errors.New("is not a complete keytab")
	}
	var names []string
	for _, e := range keys.Entries {
		names = append(names, e.Principal.String())
	}
	if !slices.Contains(names, principal) {
		slices.Sort(names)
		return nil, fmt.Errorf("has no key for %s (it has %s)", principal, cmp.Or(strings.Join(slices.Compact(names), ", "), "none"))
	}
	return keys, nil
}

// KerberosConfig parses a krb5.conf, which must lead to a KDC of the realm.
func KerberosConfig(text, realm string) (c *config.Config, err error) {
	defer rejectOnPanic(&err)
	c, err = config.NewFromString(forLibrary(text))
	if _, version4 := errors.AsType[config.UnsupportedDirective](err); err != nil && !version4 {
		return nil, fmt.Errorf("is not a valid krb5.conf (%w)", err)
	}
	listed := slices.ContainsFunc(c.Realms, func(r config.Realm) bool { return r.Realm == realm && len(r.KDC) > 0 })
	if !listed && !c.LibDefaults.DNSLookupKDC {
		return nil, fmt.Errorf("has no kdc for the realm %s, and included files are not read: add one, or dns_lookup_kdc = true", realm)
	}
	return c, nil
}

var (
	// The library validates these settings more strictly than MIT Kerberos does, and never uses them.
	unusedSetting = regexp.MustCompile(`(?mi)^[ \t]*(dns_canonicalize_hostname|dns_lookup_realm|rdns|realm_try_domains|ccache_type|` +
		`kdc_timesync|k5login_authoritative|ignore_acceptor_hostname|safe_checksum_type|verify_ap_req_nofail)[ \t]*=.*$`)
	on, off = regexp.MustCompile(`(?mi)=[ \t]*on[ \t\r]*$`), regexp.MustCompile(`(?mi)=[ \t]*(off|nil)[ \t\r]*$`)
)

// forLibrary rewrites what is valid in a krb5.conf, but would make the library reject it.
func forLibrary(text string) string {
	return off.ReplaceAllString(on.ReplaceAllString(unusedSetting.ReplaceAllString(text, ""), "= true"), "= false")
}
