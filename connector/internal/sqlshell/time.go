package sqlshell

// Fast grouping by time in nyala sql.

import (
	"context"
	"io"
	"os/exec"
	"strings"

	"nyala/connector/internal/utctime"
)

// scriptBytesMax bounds the script that wantsTimeMacros reads.
const scriptBytesMax = 16 << 20

// wantsTimeMacros decides by the complete text of a QUERY or script, because the macros would break a few
// forms. So a pipe gets none: its writer may wait for a result before it writes the rest.
func (s *Shell) wantsTimeMacros() bool {
	if s.Query != nil {
		return utctime.MayHelp(*s.Query)
	}
	if s.ShowsPrompt {
		return true
	}
	file, ok := s.Stdin.(io.ReaderAt)
	if !ok {
		return false
	}
	script, err := io.ReadAll(io.NewSectionReader(file, 0, scriptBytesMax)) // fails for a pipe, and consumes nothing
	return err == nil && len(script) < scriptBytesMax && utctime.MayHelp(string(script))
}

// timeMacros returns DuckDB's arguments for the macros of utctime.
func (s *Shell) timeMacros(ctx context.Context) ([]string, error) {
	if !s.wantsTimeMacros() {
		return nil, nil
	}
	tables, err := s.tableNames(ctx)
	if err != nil {
		return nil, err
	}

	// A program that fails here has no tested version, and reports its problem when it runs the session.
	out, _ := exec.CommandContext(ctx, s.Program, "-no-init", "-version").Output()
	version, _, _ := strings.Cut(string(out), " ")
	if setup := utctime.SetupShell(version, tables); setup != "" {
		// With .echo or .changes in ~/.duckdbrc, each statement would print something.
		return silently("-cmd", setup), nil
	}
	return nil, nil
}
