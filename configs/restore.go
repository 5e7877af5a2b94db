package configs

// The changes of a definition that backups and restores need.

import (
	"maps"
	"slices"

	"nyala/configs/internal/yamldoc"
)

// WithSecrets returns a copy of c in which each secret of the definition is replaced.
func (c *Config) WithSecrets(replace func(secret string) string) *Config {
	out := *c
	out.Connectors, out.Creators = slices.Clone(c.Connectors), slices.Clone(c.Creators)
	for _, list := range [][]Connector{out.Connectors, out.Creators} {
		for i, k := range list {
			if k.HashSecret != "" {
				list[i].HashSecret = Secret(replace(k.HashSecret.Reveal()))
			}
		}
	}
	return &out
}

// WithTablesOf returns a copy of c with the tables and connectors of more added. It validates
// nothing.
func (c *Config) WithTablesOf(more *Config) *Config {
	out := *c
	out.Tables, out.Connectors = slices.Concat(c.Tables, more.Tables), slices.Concat(more.Connectors, c.Connectors)
	out.Creators = slices.Concat(more.Creators, c.Creators)
	out.templates = map[string]template{}
	maps.Copy(out.templates, more.templates)
	maps.Copy(out.templates, c.templates)
	return out.Skipping(more.Skipped()...)
}

// CheckTableName returns an error unless a user's table may have this name.
func CheckTableName(name string) error {
	_, err := parseTableName(yamldoc.Value{Text: name})
	return err
}
