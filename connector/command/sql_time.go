package command

// Fast grouping by time in nyala sql.

import (
	"context"
	"io"
	"os"
	"os/exec"
	"strings"

	"nyala/connector/api"
	"nyala/connector/internal/utctime"
	"nyala/connector/live"
)

// scriptBytesMax bounds the script that wantsTimeMacros reads.
const scriptBytesMax = 16 << 20

// wantsTimeMacros decides by the complete text of a QUERY or script, because the macros would break a few
// forms. So a pipe gets none: its writer may wait for a result before it writes the rest.
func (p *program) wantsTimeMacros(statements []string) bool {
	if len(statements) > 0 {
		return utctime.MayHelp(statements[0])
	}
	if isTerminal(p.stdin) {
		return true
	}
	file, ok := p.stdin.(io.ReaderAt)
	if !ok {
		return false
	}
	script, err := io.ReadAll(io.NewSectionReader(file, 0, scriptBytesMax)) // fails for a pipe, and consumes nothing
	return err == nil && len(script) < scriptBytesMax && utctime.MayHelp(string(script))
}

// timeMacros returns DuckDB's arguments for the macros of utctime.
func (p *program) timeMacros(ctx context.Context, client *api.Client, duckdb string, statements []string) ([]string, error) {
	if !p.wantsTimeMacros(statements) {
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
