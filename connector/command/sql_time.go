package command

// Fast grouping by time in nyala sql.

import (
	"context"
	"os"
	"os/exec"
	"strings"

	"nyala/connector/api"
	"nyala/connector/internal/utctime"
	"nyala/connector/live"
)

// timeMacros returns DuckDB's arguments for the macros of utctime. They delay the start, so a QUERY gets
// them only if it may use them.
func timeMacros(ctx context.Context, client *api.Client, duckdb string, statements []string) ([]string, error) {
	if len(statements) > 0 && !utctime.MayHelp(statements[0]) {
		return nil, nil
	}
	var all struct{ Identifiers []struct{ Name string } }
	if err := client.Get(ctx, live.CatalogPath+"/v1/namespaces/main/tables", nil, &all); err != nil {
		return nil, err
	}
	var tables []string
	for _, id := range all.Identifiers {
		tables = append(tables, id.Name)
	}
	// A program that fails here has no tested version, and reports its problem when it runs the session.
	out, _ := exec.CommandContext(ctx, duckdb, "-no-init", "-version").Output()
	version, _, _ := strings.Cut(string(out), " ")
	if setup := utctime.SetupShell(version, tables); setup != "" {
		// With .echo or .changes in ~/.duckdbrc, each statement would print something.
		return []string{"-cmd", ".output " + os.DevNull, "-cmd", setup, "-cmd", ".output"}, nil
	}
	return nil, nil
}
