package ddl

// Declare, and the statements of each engine.

import (
	"fmt"
	"regexp"
	"strings"

	"nyala/connector/api"
	"nyala/store/schema"
)

// Engine is a SQL engine.
type Engine string

// The engines.
const (
	Hive   Engine = "hive"
	Spark  Engine = "spark"
	Impala Engine = "impala"
	Athena Engine = "athena"
)

// Engines lists all of them.
var Engines = []Engine{Hive, Spark, Impala, Athena}

// Declaration declares one table.
type Declaration struct {
	Statements []string // without their semicolons
	Notes      []string // sentences about what else the user must know or do
}

// table is an export that is being declared.
type table struct {
	engine  Engine
	name    string
	export  api.ParquetExport
	columns []schema.Column // those that the files have
	folders folders
}

// notInNames matches what a metastore rejects in the name of a table.
var notInNames = regexp.MustCompile(`[^A-Za-z0-9_]`)

// Declare declares an export of a table with these columns. If the engine cannot read the export, the
// error says how to change the export.
func Declare(engine Engine, name string, columns []schema.Column, export api.ParquetExport) (Declaration, error) {
	t := &table{engine: engine, name: notInNames.ReplaceAllString(name, "_"), export: export}

	var err error
	if t.columns, err = exportedColumns(columns, export); err != nil {
		return Declaration{}, err
	}
	if t.folders, err = foldersOf(engine, export); err != nil {
		return Declaration{}, err
	}

	statements, err := t.statements()
	return Declaration{Statements: statements, Notes: t.notes()}, err
}

// statements returns the statement that creates the table, and the one that finds its partitions. Each
// table is external, so dropping it deletes no file.
func (t *table) statements() ([]string, error) {
	// A partition is a string, so that hr = '05' matches the folder hr=05 in all engines.
	var columns, keys, partitions []string
	for i := range t.columns {
		columns = append(columns, quoteName(t.columns[i].Name)+" "+typeOf(t.engine, &t.columns[i]))
	}
	for _, p := range t.folders.partitions {
		keys = append(keys, quoteName(p.Key))
		partitions = append(partitions, quoteName(p.Key)+" STRING")
	}

	name, location := quoteName(t.name), quoteText(t.folders.location)
	if t.engine == Spark {
		create := fmt.Sprintf("CREATE TABLE %s %s\nUSING parquet\nPARTITIONED BY (%s)\nLOCATION %s",
			name, block(append(columns, partitions...)), strings.Join(keys, ", "), location)
		return []string{create, "MSCK REPAIR TABLE " + name}, nil
	}

	create := fmt.Sprintf("CREATE EXTERNAL TABLE %s %s\nPARTITIONED BY (%s)\nSTORED AS PARQUET\nLOCATION %s",
		name, block(columns), strings.Join(partitions, ", "), location)
	switch t.engine {
	case Hive:
		return []string{create + "\nTBLPROPERTIES ('discover.partitions' = 'true')", "MSCK REPAIR TABLE " + name}, nil
	case Impala:
		return []string{create, "ALTER TABLE " + name + " RECOVER PARTITIONS"}, nil
	}
	properties, err := t.folders.projection()
	return []string{create + "\nTBLPROPERTIES " + block(properties)}, err
}

// block returns a list in parentheses, with a line for each item.
func block(items []string) string { return "(\n  " + strings.Join(items, ",\n  ") + "\n)" }

func quoteName(name string) string { return "`" + strings.ReplaceAll(name, "`", "``") + "`" }

// quoteText returns a string literal. It has octal escapes for what a client would act on even between
// quotes: a semicolon or a line break ends the statement, and a dollar sign begins a variable.
func quoteText(text string) string {
	var out strings.Builder
	for _, r := range text {
		switch {
		case r == '\'' || r == '\\':
			out.WriteString(`\` + string(r))
		case r == ';' || r == '$' || r < ' ':
			fmt.Fprintf(&out, `\%03o`, r)
		default:
			out.WriteRune(r)
		}
	}
	return "'" + out.String() + "'"
}
