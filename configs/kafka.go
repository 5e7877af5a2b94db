package configs

// Parsing of the kafka section and its schema_registry, and reading of the files that they name.

import (
	"net/url"
	"slices"
	"strings"

	"nyala/configs/internal/yamldoc"
	"nyala/internal/kafkaname"
)

// readKafka reads the kafka section, or the element of kafka_clusters with a name. Both have the same
// keys.
func (r *reader) readKafka(n *yamldoc.Node, name string) *Kafka {
	s := r.section(n, "kafka", kafkaname.Section(name), n.At)
	k := &Kafka{name: name, Brokers: s.readBrokers(), TLS: r.readTLS(s), SASL: r.readSASL(s), SchemaRegistry: r.readRegistry(s)}
	k.invalidRegistry = k.SchemaRegistry == nil && s.Node("schema_registry") != nil
	if r.onDisk && refersToFiles(n) {
		k.origin = &kafkaOrigin{r.Source, n, s.Label}
	}
	return k
}

// readBrokers reads the broker addresses. An element expanded from a reference may contain several.
func (s *section) readBrokers() []string {
	items, ok := s.Elements("brokers")
	if s.Node("brokers") == nil {
		s.ReportMissing("brokers", "list at least one, such as [kafka-1:9092]")
	} else if ok && len(items) == 0 {
		s.Report(s.Node("brokers").At, s.Object("brokers"), yamldoc.Problem{Message: "got no broker, want at least one"})
	}
	var brokers []string
	lines := map[string]int{}
	for _, n := range items {
		v, ok := s.Scalar(n, s.Object("brokers"), "host:port", false)
		if !ok {
			continue
		}
		parts := []string{v.Text}
		if v.From != "" {
			parts = strings.Split(v.Text, ",")
		}
		for _, part := range parts {
			one := v
			one.Text = part
			if v.From != "" {
				one.Text = strings.TrimSpace(part)
			}
			address, ok := yamldoc.ParseValue(s.Reader, one, s.Object("brokers"), parseBroker)
			if line, duplicate := lines[address]; ok && duplicate {
				s.Report(n.At, s.Object("brokers"), yamldoc.Problemf("%q is given twice%s", address, yamldoc.FirstOnLine(line, n.At)))
			} else if ok {
				lines[address] = n.At.Line
				brokers = append(brokers, address)
			}
		}
	}
	return brokers
}

// readFile reads the file that a key names. ok is false if no file was read.
func (s *section) readFile(key string) (name yamldoc.Setting[string], content string, ok bool) {
	return s.readFileWith(key, s.Resolver.File)
}

func (s *section) readFileWith(key string, read func(string) (string, error)) (name yamldoc.Setting[string], content string, ok bool) {
	name = yamldoc.Optional(s.Section, key, "", parseText)
	if !name.Present || !name.OK {
		return name, "", false
	}
	content, err := read(name.Value)
	if err == nil && content == "" {
		err = yamldoc.Problemf("the file %q is empty", name.Value)
	}
	if err != nil {
		yamldoc.ParseValue(s.Reader, yamldoc.Value{At: name.At}, s.Object(key),
			func(yamldoc.Value) (string, error) { return "", s.SecretFileError(key, name, err) })
		return name, "", false
	}
	return name, content, true
}

// hasAny reports whether the section has one of the keys.
func (s *section) hasAny(names []string) bool {
	return slices.ContainsFunc(names, func(key string) bool { return s.Node(key) != nil })
}

// rejectKeys reports those of the keys that are present. when says under which condition they are
// unused.
func (s *section) rejectKeys(when string, names ...string) {
	s.rejectKeysWithHint(when, "remove it", names...)
}

// rejectKeysWithHint is rejectKeys for keys that more likely mean that another key is missing.
func (s *section) rejectKeysWithHint(when, hint string, names ...string) {
	for _, key := range names {
		if n := s.Node(key); n != nil {
			if isSecretFile(key) {
				s.Source.RedactFrom(n.At.Line, n.At.Column) // it may be the secret instead of a file name
			}
			s.Report(n.At, s.Object(key), yamldoc.Problem{Message: "has no effect " + when, Hint: hint})
		}
	}
}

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
	if n.Kind != yamldoc.KindMapping { // do not quote the value, which may be a URL with a password
		r.Report(n.At, kafka.Object("schema_registry"), yamldoc.Problem{Message: "want a mapping, such as {url: https://registry:8081}"})
		return nil
	}
	s := r.section(n, "kafka.schema_registry", kafka.Object("schema_registry"), kafka.At)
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
