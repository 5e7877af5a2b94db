package configs

// Connector checks that depend on the record decoders.

import (
	"slices"
	"strings"
	"unicode/utf8"

	"nyala/configs/internal/yamldoc"
)

// DecodingChecks validate the settings whose syntax this package does not know.
type DecodingChecks struct {
	// Where validates a condition. On error, condition[from:to] is the invalid part.
	Where func(condition string, t Table) (from, to int, err error)
	// Format checks that a decoder can be created. On error, key is the invalid setting.
	Format func(c Connector, t Table) (key string, err error)
}

// Decoding runs the checks and reports each error at its position in the file.
func Decoding(checks DecodingChecks) Option { return func(r *reader) { r.decoding = &checks } }

// checkDecoding runs the checks. faultless reports that the connector has no other error, which
// could cause a spurious decoder error.
func (c *connectorSettings) checkDecoding(faultless bool) {
	if c.decoding == nil || c.table == nil || !c.table.complete {
		return
	}
	if c.Where != "" {
		if from, to, err := c.decoding.Where(c.Where, c.table.Table); err != nil {
			at := c.Node("where").At
			if near := c.Where[from:to]; near != "" && strings.TrimSpace(c.Node("where").Text) == c.Where {
				before := c.Where[:from]
				at = c.ReferencePosition(at, utf8.RuneCountInString(before), near, map[string]int{near: strings.Count(before, near)})
			}
			c.Report(at, c.Object("where"), yamldoc.Problem{Message: err.Error()})
			return
		}
	}
	if !faultless {
		return
	}
	if key, err := c.decoding.Format(c.Connector, c.table.Table); err != nil {
		keys, at := []string{key, key + "_file"}, c.At
		if i := slices.IndexFunc(keys, func(key string) bool { return c.Node(key) != nil }); i >= 0 {
			key, at = keys[i], c.Node(keys[i]).At
		}
		c.Report(at, c.Object(key), yamldoc.Problem{Message: err.Error()})
	}
}
