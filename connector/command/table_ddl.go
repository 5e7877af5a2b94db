package command

// nyala table describe --ddl.

import (
	"fmt"
	"slices"
	"strings"

	"nyala/configs"
	"nyala/connector/api"
	"nyala/connector/internal/ddl"
)

// ddlOptions are the flags that ask for SQL statements.
type ddlOptions struct{ engine, export string }

// check validates the flags before any request is sent.
func (o *ddlOptions) check(wantsDDL bool) error {
	o.engine = strings.ToLower(strings.TrimSpace(o.engine))
	switch {
	case wantsDDL && !slices.Contains(ddl.Engines, ddl.Engine(o.engine)):
		return usageError("--ddl %q: want hive, spark, impala or athena", o.engine)
	case !wantsDDL && o.export != "":
		return usageError("--export applies only to --ddl")
	}
	return nil
}

// printDDL prints the statements that declare a Parquet export of a table.
func (p *program) printDDL(d *api.TableDetail, o ddlOptions) error {
	export, err := chooseParquetExport(d, o.export)
	if err != nil {
		return err
	}
	columns, err := api.ParseColumns(d.Schema.Columns)
	if err != nil {
		return fmt.Errorf("table %s: %w", d.Name, err)
	}
	declared, err := ddl.Declare(ddl.Engine(o.engine), d.Name, columns, export)
	if err != nil {
		return usageError("the export to %s cannot be declared for %s: %v", export.To, o.engine, err)
	}

	if _, err := fmt.Fprintf(p.stdout, "%s;\n", strings.Join(declared.Statements, ";\n\n")); err != nil {
		return err
	}
	for _, note := range declared.Notes {
		fmt.Fprintln(p.stderr, "Note:", note)
	}
	return nil
}

// chooseParquetExport returns the export to a destination, or the table's only one if to is "".
func chooseParquetExport(d *api.TableDetail, to string) (api.ParquetExport, error) {
	exports := d.ParquetExports
	if len(exports) == 0 {
		return api.ParquetExport{}, usageError("table %s has no export with format: parquet, or your token may not read the table. "+
			"Add such an export with nyala apply; an Iceberg export needs no declaration", d.Name)
	}
	if to == "" && len(exports) == 1 {
		return exports[0], nil
	}

	// Accept the spellings that the configuration accepts, such as s3a:// and a slash at the end.
	wanted, err := configs.ParseDestination(to)
	if err != nil {
		return api.ParquetExport{}, usageError("--export: %v", err)
	}
	wanted = strings.TrimRight(wanted, "/")

	var all []string
	for _, e := range exports {
		if wanted == e.To || wanted == e.Location {
			return e, nil
		}
		all = append(all, e.To)
	}
	if to == "" {
		return api.ParquetExport{}, usageError("table %s has several exports with format: parquet: pass --export with one of %s",
			d.Name, strings.Join(all, ", "))
	}
	return api.ParquetExport{}, usageError("--export %s: want one of the table's exports with format: parquet: %s",
		wanted, strings.Join(all, ", "))
}
