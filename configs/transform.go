package configs

// Parsing of a connector's transforms: its filter, dropped fields, and hashed and constant columns.

import (
	"slices"
	"strings"

	"nyala/configs/internal/yamldoc"
	"nyala/store/schema"
)

// Transforms are the changes that a connector applies to records while it decodes them.
type Transforms struct {
	CloudEvents bool
	Where       string   // "" accepts all records
	DropFields  []string // paths
	HashColumns []string
	HashSecret  Secret
	Constants   []Constant
}

// Constant is a column with the same value in all rows of a connector.
type Constant struct {
	Column string
	Text   string // in the syntax of the column's default
}

// hashSecretBytesMin prevents a brute-force search for the secret from one value and its hash.
const hashSecretBytesMin = 16

// parseCondition accepts multi-line text. DecodingChecks validate its syntax.
func parseCondition(v yamldoc.Value) (string, error) {
	text := strings.TrimSpace(strings.ReplaceAll(v.Text, "\r\n", "\n"))
	if text == "" {
		return "", yamldoc.Got(v, wants["connectors[].where"])
	}
	return text, nil
}

// column looks up a column of the connector's table. It returns nil if the column or its type is
// unknown.
func (c *connectorSettings) column(name string, at yamldoc.Position, key string) *columnSettings {
	if c.table == nil {
		return nil
	}
	if column := c.table.column(name, at, c.Object(key)); column != nil && column.Type.Kind != "" {
		return column
	}
	return nil
}

// filledBy returns the key that defines a column's source, or "". The path is nil unless the column
// reads a field.
func (c *connectorSettings) filledBy(column string) (key string, path []string) {
	if f, ok := c.fields[column]; ok {
		return "fields", pathNames(f.Path)
	}
	if slices.ContainsFunc(c.Add, func(a Add) bool { return a.Column == column }) {
		return "add", nil
	}
	if slices.ContainsFunc(c.Constants, func(k Constant) bool { return k.Column == column }) {
		return "constants", nil
	}
	if column == c.Rescue {
		return "rescue", nil
	}
	if t := c.table; t != nil && t.columns[column] != nil && t.columns[column].computedBy() != "" {
		return "", nil
	}
	if t := c.table; c.format().Cells && t != nil && t.columns[column] != nil && t.columns[column].Cell != "" {
		return "", []string{t.columns[column].Cell}
	}
	return "", pathNames(escapeName(column))
}

func (c *connectorSettings) readConstants() {
	for _, p := range c.Pairs("constants") {
		if key, _ := c.filledBy(p.Name); key != "" && key != "rescue" {
			c.Report(p.At, c.Object("constants"), yamldoc.Problemf("column %s is already in %s", p.Name, key).
				WithHint("a column can have only one source"))
		}
		if column := c.column(p.Name, p.At, "constants"); column != nil {
			yamldoc.ParseValue(c.Reader, p.Value, p.Object, func(v yamldoc.Value) (any, error) { return parseConstant(v, column.Type) })
		}
		c.Constants = append(c.Constants, Constant{p.Name, p.Value.Text})
	}
}

// parseConstant is like parseDefault, but ignores quotes, because the column determines the type.
func parseConstant(v yamldoc.Value, t Type) (any, error) {
	typed := v
	typed.Quoted, typed.From = false, "constants" // like text from a reference, it converts to any type
	if result, err := parseDefault(typed, t); err == nil {
		return result, nil
	}
	return parseDefault(v, t)
}

func (c *connectorSettings) readDropFields() {
	found, _ := yamldoc.List(c.Section, "drop_fields", c.parseFieldPath)
	c.DropFields = yamldoc.Values(found)
	if c.table == nil || c.format().Opaque {
		return
	}
	for _, drop := range found {
		dropped := pathNames(drop.Value)
		for _, column := range c.table.Columns {
			_, path := c.filledBy(column.Name)
			switch {
			case len(path) < len(dropped) || !slices.Equal(path[:len(dropped)], dropped):
			case slices.Contains(c.table.PrimaryKey, column.Name):
				c.Report(drop.At, c.Object("drop_fields"), yamldoc.Problemf("primary key column %s reads this field", column.Name).
					WithHint("hash_columns can hide its values"))
			case !column.Nullable && column.Default == nil:
				c.Report(drop.At, c.Object("drop_fields"), yamldoc.Problemf("column %s reads this field and needs a value", column.Name).
					WithHint("make it nullable, or set a default"))
			}
		}
	}
}

func (c *connectorSettings) readHashColumns() {
	found, ok := yamldoc.List(c.Section, "hash_columns", anyText)
	c.HashColumns = yamldoc.Values(found)
	for _, name := range found {
		column := c.column(name.Value, name.At, "hash_columns")
		if column != nil && column.Type.kind() != schema.String && column.Type.kind() != schema.Binary {
			c.Report(name.At, c.Object("hash_columns"), yamldoc.Problemf(
				"column %s is of type %s, but a hash needs string or binary", name.Value, column.Type).
				WithHint("a string column also accepts numbers"))
		}
	}
	secret := yamldoc.Optional(c.Section, "hash_secret", "", parseHashSecret)
	c.HashSecret = Secret(secret.Value)
	switch {
	case len(found) > 0 && !secret.Present:
		c.ReportMissing("hash_secret", `hash_columns needs one, such as "${file:hash.secret}"`)
	case len(found) == 0 && secret.Present && (ok || c.Node("hash_columns") == nil):
		c.ReportMissing("hash_columns", "list the columns that hash_secret is for")
	}
}

func parseHashSecret(v yamldoc.Value) (string, error) {
	if len(v.Text) < hashSecretBytesMin {
		return "", yamldoc.Problemf("the secret is too short, want at least %d characters", hashSecretBytesMin).
			WithHint("generate one with openssl rand -hex 32")
	}
	return v.Text, nil
}
