package configs

// Parsing and printing of the Iceberg catalog of an export.

import (
	"slices"
	"strings"

	"nyala/configs/internal/yamldoc"
)

// Catalog is the Iceberg catalog in which an export is registered: a REST catalog, or AWS Glue. Like
// S3, it is set only by a node's own file, because the node sends its credentials there.
type Catalog struct {
	URL       string // without /v1; "" means no REST catalog
	Namespace string // with dots between its levels
	Warehouse string

	TokenFile                                   string // a bearer token
	ClientID, ClientSecretFile, TokenURL, Scope string // for the client credentials grant instead

	Glue Glue // if it is set, the other fields are not
}

var (
	restCatalogKeys = []string{"url", "namespace", "warehouse", "token_file", "client_id", "client_secret_file", "token_url", "scope"}
	catalogKeys     = slices.Concat(restCatalogKeys, []string{"glue"})
)

// IsSet reports whether there is a catalog, of either kind.
func (c Catalog) IsSet() bool { return c.URL != "" || c.IsGlue() }

// IsGlue reports whether the catalog is AWS Glue.
func (c Catalog) IsGlue() bool { return c.Glue.Database != "" }

// Name returns the words by which messages refer to the catalog.
func (c Catalog) Name() string {
	if c.IsGlue() {
		return "Glue database " + c.Glue.Database
	}
	return c.URL
}

// CatalogOf returns the catalog that this file has for an export of a stored definition: that of
// its own export to the location, or of the innermost of node.destinations.
func (c *Config) CatalogOf(e Export) (catalog Catalog) {
	if i := slices.IndexFunc(c.Exports, func(o Export) bool { return o.Location() == e.Location() && o.Catalog.IsSet() }); i >= 0 {
		return c.Exports[i].Catalog
	}
	longest := 0
	for _, d := range c.Destinations {
		if strings.HasPrefix(e.Location()+"/", strings.TrimSuffix(d.To, "/")+"/") && len(d.To) > longest {
			catalog, longest = d.Catalog, len(d.To)
		}
	}
	return catalog
}

func (s *section) readCatalog() (c Catalog) {
	n := s.Node("catalog")
	if n == nil {
		return c
	}
	if n.Kind != yamldoc.KindMapping { // do not quote the value, which may be a URL with a password
		s.Report(n.At, s.Object("catalog"),
			yamldoc.Problem{Message: "want a mapping, such as {url: https://catalog:8181, namespace: tracking}"})
		return c
	}
	k := s.section(n, "exports[].catalog", s.Object("catalog"), s.At)
	if k.Node("glue") != nil {
		k.rejectKeys("with glue", restCatalogKeys...)
		return Catalog{Glue: k.readGlue()}
	}

	address := yamldoc.Required(k.Section, "url", "such as https://catalog:8181, or set glue", parseCatalogURL)
	c.URL = strings.TrimSuffix(address.Value, "/v1")
	c.Namespace = yamldoc.Required(k.Section, "namespace", "name the table's namespace in the catalog", parseNamespace).Value
	c.Warehouse = yamldoc.Optional(k.Section, "warehouse", "", parseText).Value
	grant := restCatalogKeys[4:]
	if k.Node("token_file") != nil {
		k.rejectKeys("with a token_file", grant...)
		c.TokenFile = yamldoc.Optional(k.Section, "token_file", "", k.parseBesideFile).Value
	} else if k.hasAny(grant) {
		c.ClientID = yamldoc.Required(k.Section, "client_id", "name the client", parseText).Value
		c.ClientSecretFile = yamldoc.Required(k.Section, "client_secret_file", "name the file with the client's secret",
			k.parseBesideFile).Value
		c.TokenURL, c.Scope = yamldoc.Optional(k.Section, "token_url", "", parseCatalogURL).Value,
			yamldoc.Optional(k.Section, "scope", "", parseText).Value
	}
	return c
}

// OnThisMachine returns c with a leading ~ or $NAME in paths expanded as in a shell.
func (c Catalog) OnThisMachine(env func(string) (string, bool)) (_ Catalog, err error) {
	if c.TokenFile, err = expandPath(c.TokenFile, env); err == nil {
		c.ClientSecretFile, err = expandPath(c.ClientSecretFile, env)
	}
	return c, err
}

func parseCatalogURL(v yamldoc.Value) (string, error) {
	text, err := parseRegistryURL(v)
	if err != nil {
		return "", yamldoc.Problem{Message: "want http:// or https://, a host, and at most a port and a path",
			Hint: "such as https://catalog:8181"}
	}
	return text, nil
}

func parseNamespace(v yamldoc.Value) (string, error) {
	if slices.Contains(strings.Split(v.Text, "."), "") || strings.ContainsAny(v.Text, "/ ") {
		return "", yamldoc.Got(v, "a name such as tracking or lake.tracking")
	}
	return v.Text, nil
}

func (c Catalog) pairs() []string {
	if !c.IsSet() {
		return nil
	}
	if c.IsGlue() {
		return []string{"catalog", flowMapping(c.Glue.pairs()...)}
	}
	return []string{"catalog", flowMapping(textPairs("url", c.URL, "namespace", c.Namespace, "warehouse", c.Warehouse,
		"token_file", c.TokenFile, "client_id", c.ClientID, "client_secret_file", c.ClientSecretFile, "token_url", c.TokenURL,
		"scope", c.Scope)...)}
}
