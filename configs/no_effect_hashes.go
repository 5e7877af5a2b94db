package configs

// Detection of columns that keep a hashed field in the clear.

import (
	"slices"

	"nyala/configs/internal/yamldoc"
	"nyala/store/schema"
)

// ineffectiveHashes lists the copies of hashed fields that can be neither hashed nor left null.
func (c *connectorSettings) ineffectiveHashes() (list []ineffectiveSetting) {
	for _, hashed := range c.HashColumns {
		_, field := c.filledBy(hashed)
		for _, column := range c.table.Columns {
			_, path := c.filledBy(column.Name)
			if path == nil || !c.startsWith(field, path) || slices.Contains(c.HashColumns, column.Name) {
				continue
			}
			kind := column.Type.kind()
			canHide := len(path) < len(field) || column.Nullable || kind == schema.String || kind == schema.Binary
			if canHide && !slices.Contains(c.table.PrimaryKey, column.Name) && column.Name != c.table.VersionColumn {
				continue
			}
			why := yamldoc.Problemf("column %s keeps the field of %s in the clear", column.Name, hashed).
				WithHint("make it a string, and list it too")
			list = append(list, ineffectiveSetting{at: c.Node("hash_columns").At, object: c.Object("hash_columns"),
				why: why, harmless: true})
		}
	}
	return list
}
