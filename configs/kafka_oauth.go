package configs

// Parsing and printing of the OAuth settings of Kafka and the schema registry.

import (
	"errors"
	"maps"
	"net"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"nyala/configs/internal/yamldoc"
)

// OAuth describes the source of bearer tokens: either a file, or the client credentials grant.
type OAuth struct {
	TokenFile string // as written
	Token     Secret // the content of TokenFile

	TokenURL     string
	ClientID     string
	ClientSecret Secret
	Scopes       []string
	Audience     string
	CAFile, CA   string // for TokenURL, as in TLS

	Extensions map[string]string // sent with the token
}

var (
	grantKeys = []string{"token_url", "client_id", "client_secret", "scopes", "audience", "token_ca_file"}
	oauthKeys = slices.Concat(grantKeys, []string{"token_file", "extensions"})

	bearerTokenPattern   = regexp.MustCompile(`^[\w.~+/=-]+$`) // the characters of RFC 6750
	saslExtensionPattern = regexp.MustCompile(`^[A-Za-z]+$`)   // RFC 7628
)

// readOAuth reads oauthKeys. parseExtension validates the name of an extension.
func (s *section) readOAuth(parseExtension func(yamldoc.Value) (string, error)) *OAuth {
	o := &OAuth{Extensions: s.readExtensions(parseExtension)}
	if file, content, ok := s.readFile("token_file"); file.Present {
		s.rejectKeys("with token_file", grantKeys...)
		o.TokenFile, o.Token = file.Value, Secret(strings.TrimSpace(content))
		if ok && !bearerTokenPattern.MatchString(o.Token.Reveal()) {
			s.reportFileError("token_file", file, errors.New("must contain only the token, without JSON or the word Bearer"), "")
		}
		return o
	}
	address := yamldoc.Required(s.Section, "token_url", "name the provider's token endpoint, or set token_file", parseTokenURL)
	o.ClientID = yamldoc.Required(s.Section, "client_id", "name the client that is registered with the provider", parseText).Value
	o.ClientSecret = Secret(yamldoc.Required(s.Section, "client_secret", "such as ${file:client-secret}", parseText).Value)
	scopes, _ := yamldoc.List(s.Section, "scopes", parseText)
	o.Scopes, o.Audience = yamldoc.Values(scopes), yamldoc.Optional(s.Section, "audience", "", parseText).Value
	o.CAFile, o.CA = s.readCAFile("token_ca_file")
	if !address.OK {
		return o
	}
	o.TokenURL = address.Value.String()
	if address.Value.Scheme == "http" {
		s.rejectKeys("with an http token_url", "token_ca_file")
		if host := address.Value.Hostname(); host != "localhost" && !net.ParseIP(host).IsLoopback() {
			s.warn(address.At, s.Object("token_url"), yamldoc.Problem{Message: "the client secret is sent unencrypted", Hint: "use https"})
		}
	}
	return o
}

func (s *section) readExtensions(parseName func(yamldoc.Value) (string, error)) (extensions map[string]string) {
	for _, p := range s.Pairs("extensions") {
		if extensions == nil {
			extensions = map[string]string{}
		}
		name, _ := yamldoc.ParseValue(s.Reader, yamldoc.Value{Text: p.Name, Kind: yamldoc.KindText, At: p.At}, s.Object("extensions"),
			parseName)
		extensions[name], _ = yamldoc.ParseValue(s.Reader, p.Value, p.Object, parseText)
	}
	return extensions
}

func parseSASLExtension(v yamldoc.Value) (string, error) {
	if !saslExtensionPattern.MatchString(v.Text) || v.Text == "auth" {
		return "", yamldoc.Got(v, "a name of letters other than auth, such as logicalCluster")
	}
	return v.Text, nil
}

// parseTokenURL never quotes the value in an error, because it may contain a password.
func parseTokenURL(v yamldoc.Value) (*url.URL, error) {
	u, err := url.Parse(strings.TrimSpace(v.Text))
	switch {
	case yamldoc.TruncateSecret(v.Text) != v.Text || err == nil && u.User != nil:
		return nil, yamldoc.Problem{Message: "got a URL with credentials, want one without",
			Hint: "use the keys client_id and client_secret"}
	case err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "":
		return nil, yamldoc.Problem{Message: "want a URL such as https://login.example.com/oauth2/token"}
	}
	return u, nil
}

// pairs returns nothing if o is nil.
func (o *OAuth) pairs() []string {
	if o == nil {
		return nil
	}
	pairs := textPairs("token_file", o.TokenFile, "token_url", o.TokenURL, "client_id", o.ClientID,
		"client_secret", o.ClientSecret.String(), "audience", o.Audience, "token_ca_file", o.CAFile)
	if len(o.Scopes) > 0 {
		pairs = append(pairs, "scopes", flowList(o.Scopes))
	}
	var extensions []string
	for _, name := range slices.Sorted(maps.Keys(o.Extensions)) {
		extensions = append(extensions, scalarText(name), scalarText(o.Extensions[name]))
	}
	if len(extensions) > 0 {
		pairs = append(pairs, "extensions", flowMapping(extensions...))
	}
	return pairs
}
