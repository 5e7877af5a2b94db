package icebergcatalog

// An Iceberg table as AWS Glue stores it.

import (
	"encoding/json"
	"fmt"
	"maps"
	"strconv"
	"strings"
	"unicode/utf16"
)

// The parameters of a table and of its columns that Iceberg's own Glue catalog writes.
const (
	glueTableType = "table_type"
	glueCurrent   = "metadata_location"
	gluePrevious  = "previous_metadata_location"
	glueFieldID   = "iceberg.field.id"
	glueOptional  = "iceberg.field.optional"
	glueIsCurrent = "iceberg.field.current"
)

// Glue rejects the entire table if a text exceeds its limit.
const (
	glueTextMax = 255 // of a column's name and comment
	glueTypeMax = 131072
)

// glueTable is a table that GetTable has returned.
type glueTable struct {
	glueInput
	VersionID   string          `json:"VersionId"`
	TargetTable *map[string]any // set in a resource link, which stands for a table of another database
}

// glueInput is the TableInput of CreateTable and UpdateTable. An update replaces all of it, so it has
// each field that an owner can set, except those of views and links.
type glueInput struct {
	Name              string
	TableType         string
	Parameters        map[string]string
	StorageDescriptor map[string]json.RawMessage

	Description      string          `json:",omitempty"`
	Owner            string          `json:",omitempty"`
	Retention        int             `json:",omitempty"`
	LastAccessTime   json.RawMessage `json:",omitempty"`
	LastAnalyzedTime json.RawMessage `json:",omitempty"`
	PartitionKeys    json.RawMessage `json:",omitempty"`
}

type glueColumn struct {
	Name       string
	Type       string
	Comment    string `json:",omitempty"`
	Parameters map[string]string
}

// glueName returns the name of the table in Glue. Glue folds names to lower case, and Iceberg's library
// rejects a name with a dash.
func (c Commit) glueName() string { return strings.ToLower(strings.ReplaceAll(c.name(), "-", "_")) }

func (t *glueTable) isIceberg() bool {
	return strings.EqualFold(t.Parameters[glueTableType], "ICEBERG") && t.TargetTable == nil
}

// pointedAt returns the table as it is once it has the metadata m, which is stored at uri. The
// receiver is zero for a new table.
func (t glueInput) pointedAt(uri string, m *metadata, keepsIDs bool) glueInput {
	next := t
	next.TableType = "EXTERNAL_TABLE"

	next.Parameters = map[string]string{}
	maps.Copy(next.Parameters, t.Parameters)
	next.Parameters[glueTableType] = "ICEBERG"
	next.Parameters[glueCurrent] = uri
	if previous := t.Parameters[glueCurrent]; previous != "" {
		next.Parameters[gluePrevious] = previous
	}

	var former []glueColumn
	_ = json.Unmarshal(t.StorageDescriptor["Columns"], &former) // a table may have none
	next.StorageDescriptor = map[string]json.RawMessage{}
	maps.Copy(next.StorageDescriptor, t.StorageDescriptor)
	next.StorageDescriptor["Location"], _ = json.Marshal(m.Location) // both have only strings
	next.StorageDescriptor["Columns"], _ = json.Marshal(glueColumns(m, former, keepsIDs))
	return next
}

// glueColumns returns the current columns of m, with the comments and parameters that they had in
// former. Consoles and Lake Formation use them, whereas queries use the metadata file.
func glueColumns(m *metadata, former []glueColumn, keepsIDs bool) (columns []glueColumn) {
	fields := fieldsOfStruct(m.currentSchema())
	isInUse := map[string]bool{}
	for _, field := range fields {
		isInUse[glueID(field)] = true
	}

	// A column keeps its id through a rename, and its name through a rebuild or in an export that starts
	// over. Glue folds the names.
	byID := map[string]glueColumn{}
	byName := map[string]glueColumn{}
	for _, column := range former {
		if id := column.Parameters[glueFieldID]; keepsIDs && isInUse[id] {
			byID[id] = column
		} else {
			byName[strings.ToLower(column.Name)] = column
		}
	}

	for _, field := range fields {
		name, _ := field["name"].(string)
		column, found := byID[glueID(field)]
		if !found {
			column = byName[strings.ToLower(name)]
		}
		columns = append(columns, column.describing(field))
	}
	return columns
}

// describing returns the column with the name, type and id of a field of an Iceberg schema.
func (c glueColumn) describing(field map[string]any) glueColumn {
	name, _ := field["name"].(string)
	c.Name = glueText(name, glueTextMax)
	c.Type = hiveType(field["type"])
	if c.Type != glueText(c.Type, glueTypeMax) {
		c.Type = "string" // a part of a type could not be parsed
	}
	if doc, ok := field["doc"].(string); ok && c.Comment == "" {
		c.Comment = glueText(doc, glueTextMax)
	}

	parameters := map[string]string{}
	maps.Copy(parameters, c.Parameters)
	parameters[glueFieldID] = glueID(field)
	parameters[glueOptional] = strconv.FormatBool(field["required"] != true)
	parameters[glueIsCurrent] = "true"
	c.Parameters = parameters
	return c
}

func glueID(field map[string]any) string { return fmt.Sprintf("%.0f", field["id"]) }

func fieldsOfStruct(of map[string]any) (fields []map[string]any) {
	list, _ := of["fields"].([]any)
	for _, element := range list {
		if field, ok := element.(map[string]any); ok {
			fields = append(fields, field)
		}
	}
	return fields
}

// hiveType returns Hive's name for an Iceberg type that an export can have.
func hiveType(of any) string {
	nested, _ := of.(map[string]any)
	switch nested["type"] {
	case "list":
		return "array<" + hiveType(nested["element"]) + ">"
	case "map":
		return "map<" + hiveType(nested["key"]) + "," + hiveType(nested["value"]) + ">"
	case "struct":
		var fields []string
		for _, field := range fieldsOfStruct(nested) {
			fields = append(fields, fmt.Sprint(field["name"], ":", hiveType(field["type"])))
		}
		return "struct<" + strings.Join(fields, ",") + ">"
	}

	switch of {
	case "long":
		return "bigint"
	case "timestamptz":
		return "timestamp"
	case "uuid":
		return "string"
	}
	return strings.ReplaceAll(fmt.Sprint(of), " ", "") // the others differ only by the space in decimal(10, 2)
}

// glueText shortens a text to limit units of UTF-16, and replaces the characters that Glue rejects,
// such as the end of a line.
func glueText(text string, limit int) string {
	var out strings.Builder
	for _, r := range text {
		limit -= utf16.RuneLen(r)
		if limit < 0 {
			break
		}
		if r < ' ' || r == 0xfffe || r == 0xffff {
			r = ' '
		}
		out.WriteRune(r)
	}
	return out.String()
}
