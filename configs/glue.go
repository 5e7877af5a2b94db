package configs

// Parsing and printing of AWS Glue as the catalog of an export.

import (
	"regexp"
	"strings"

	"nyala/configs/internal/yamldoc"
)

// Glue is a database of the AWS Glue Data Catalog. A node reaches it with the credentials of the
// export's destination.
type Glue struct {
	Database string // in lower case; "" means that the catalog is not Glue
	Region   string // "" means that of the destination, and then that of the environment
	Endpoint string // a URL; "" means that of the environment, and then that of the region
}

const (
	glueSection = "exports[].catalog.glue"
	// maxGlueNameLength is the limit of Iceberg's library, which is a little below that of Glue.
	maxGlueNameLength = 252
)

var (
	glueKeys        = []string{"database", "region", "endpoint"}
	glueNamePattern = regexp.MustCompile(`^[A-Za-z0-9_-]+$`)
)

// readGlue reads the key glue of a catalog's section.
func (s *section) readGlue() Glue {
	g := s.section(s.Node("glue"), glueSection, s.Object("glue"), s.At)
	return Glue{
		Database: yamldoc.Required(g.Section, "database", "name the table's database in Glue", parseGlueName("tracking")).Value,
		Region:   yamldoc.Optional(g.Section, "region", "", parseGlueName("eu-west-1")).Value,
		Endpoint: yamldoc.Optional(g.Section, "endpoint", "", parseGlueEndpoint).Value,
	}
}

// parseGlueName parses a database or a region. It returns lower case, which is how AWS stores both.
func parseGlueName(example string) func(yamldoc.Value) (string, error) {
	return func(v yamldoc.Value) (string, error) {
		name, err := matching(v, glueNamePattern, maxGlueNameLength, "a name of letters, digits, _ and -, such as "+example)
		return strings.ToLower(name), err
	}
}

func parseGlueEndpoint(v yamldoc.Value) (string, error) {
	u, err := ParseEndpoint(v.Text)
	if err != nil {
		return "", yamldoc.Problem{Message: "want an address such as https://glue.eu-west-1.amazonaws.com, without path or keys"}
	}
	return u.String(), nil
}

func (g Glue) pairs() []string {
	return []string{"glue", flowMapping(textPairs("database", g.Database, "region", g.Region, "endpoint", g.Endpoint)...)}
}
