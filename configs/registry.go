package configs

// Parsing of kafka.schema_registry.

import (
	"net/url"
	"strings"

	"nyala/configs/internal/yamldoc"
)

// SchemaRegistry describes how to connect to a registry that implements Confluent's API.
type SchemaRegistry struct {
	URL          string
	Username     string // "" means no basic authentication
	Password     Secret // also set if it was read from PasswordFile
	PasswordFile string // as written
	TLS          TLS    // for an https URL
	OAuth        *OAuth // nil means no bearer token
}

func (r *reader) readRegistry(kafka *section) *SchemaRegistry {
	n := kafka.Node("schema_registry")
	if n == nil {
		return nil
	}
	r.hasRegistry = true
	if n.Kind != yamldoc.KindMapping { // do not quote the value, which may be a URL with a password
		r.Report(n.At, kafka.Object("schema_registry"), yamldoc.Problem{Message: "want a mapping, such as {url: https://registry:8081}"})
		return nil
	}
	s := r.section(n, "kafka.schema_registry", "kafka: schema_registry", kafka.At)
	address := yamldoc.Required(s.Section, "url", "such as https://registry:8081", parseRegistryURL)
	out := &SchemaRegistry{URL: address.Value, TLS: *s.readCertificates()}
	if s.hasAny(passwordKeys) {
		s.rejectKeys("with a username or a password", oauthKeys...)
		out.Username = yamldoc.Required(s.Section, "username", "name the user, or the API key", parseText).Value
		out.Password, out.PasswordFile = s.readPassword()
	} else if s.hasAny(oauthKeys) {
		out.OAuth = s.readOAuth(choice("logicalCluster", "identityPoolId"))
	}
	if out.TLS != (TLS{}) && strings.HasPrefix(out.URL, "http:") {
		s.Report(address.At, s.Object("url"), yamldoc.Problem{Message: "got http with TLS settings, want https"})
	}
	return out
}

// parseRegistryURL never quotes the value in an error, because it may contain a password.
func parseRegistryURL(v yamldoc.Value) (string, error) {
	u, err := url.Parse(strings.TrimRight(strings.TrimSpace(v.Text), "/"))
	switch {
	case strings.Contains(v.Text, "@"):
		return "", yamldoc.Problem{Message: "got a URL with a user, want one without", Hint: "use the keys username and password"}
	case strings.Contains(v.Text, ","):
		return "", yamldoc.Problem{Message: "got several URLs, want one",
			Hint: "use one host name that resolves to all of the registry's servers"}
	case err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "" || strings.ContainsAny(v.Text, "?#"):
		return "", yamldoc.Problem{Message: "want http:// or https://, a host, and at most a port and a path",
			Hint: "such as https://registry:8081"}
	}
	return u.String(), nil
}
