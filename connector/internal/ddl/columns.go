package ddl

// The exported columns, and their types in SQL.

import (
	"fmt"
	"slices"
	"strings"

	"nyala/connector/api"
	"nyala/store/schema"
)

// exportedColumns returns the columns in the order in which the files have them.
func exportedColumns(all []schema.Column, export api.ParquetExport) ([]schema.Column, error) {
	columns := all
	if len(export.Columns) > 0 {
		columns = nil
	}
	for _, name := range export.Columns {
		at := slices.IndexFunc(all, func(c schema.Column) bool { return c.Name == name })
		if at < 0 {
			return nil, fmt.Errorf("the table has no column %s: correct the export's columns", name)
		}
		columns = append(columns, all[at])
	}

	if name := firstWith(columns, schema.UUID); name != "" && !export.TextUUID {
		return nil, fmt.Errorf("column %s has Parquet's UUID type, which this engine lacks: add uuid: text to the export", name)
	}
	return columns, nil
}

// firstWith returns the name of the first column that holds a kind at any depth, or "".
func firstWith(columns []schema.Column, kind schema.Kind) string {
	for i := range columns {
		if columns[i].Holds(kind) {
			return columns[i].Name
		}
	}
	return ""
}

// typeOf returns the type of a column as the files have it.
func typeOf(engine Engine, c *schema.Column) string {
	switch c.Type.Kind {
	case schema.Bool:
		return "BOOLEAN"
	case schema.Int8:
		return "TINYINT"
	case schema.Int16:
		return "SMALLINT"
	case schema.Int32:
		return "INT"
	case schema.Int64:
		return "BIGINT"
	case schema.Float32:
		return "FLOAT"
	case schema.Float64:
		return "DOUBLE"
	case schema.Decimal:
		return fmt.Sprintf("DECIMAL(%d,%d)", c.Type.Precision, c.Type.Scale)
	case schema.Date:
		return "DATE"
	case schema.Timestamp:
		return "TIMESTAMP"
	case schema.List:
		return "ARRAY<" + typeOf(engine, c.Element()) + ">"
	case schema.Map:
		return "MAP<STRING," + typeOf(engine, c.Element()) + ">"
	case schema.Struct:
		var fields []string
		for i := range c.Fields {
			fields = append(fields, quoteName(c.Fields[i].Name)+":"+typeOf(engine, &c.Fields[i]))
		}
		return "STRUCT<" + strings.Join(fields, ",") + ">"
	case schema.Binary:
		if engine != Impala { // only its newest versions have BINARY, and its strings may have any bytes
			return "BINARY"
		}
	case schema.String, schema.JSON, schema.UUID:
	}
	return "STRING"
}
