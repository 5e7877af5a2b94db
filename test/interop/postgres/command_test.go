//go:build external

package postgres

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"nyala/test/internal/rig"
)

func TestSQLCommandReportsLateErrors(t *testing.T) {
	c := startCluster(t, twoTables)
	for _, format := range []string{"table", "csv", "csv-safe", "ndjson"} {
		for _, isScript := range []bool{false, true} {
			cmd := sqlCommand(t, c, "--config", c.Config, "--format", format)
			if isScript {
				cmd.Stdin = strings.NewReader(failsLate + ";\n")
			} else {
				cmd.Args = append(cmd.Args, failsLate)
			}
			if out, err := cmd.CombinedOutput(); err == nil || !strings.Contains(string(out), "Error: late") {
				t.Errorf("a short result looks complete: --format %s: got %d bytes, %v", format, len(out), err)
			}
		}
	}
}

func TestSQLCommandUsesTimeMacrosOnlyInScriptsThatAllowThem(t *testing.T) {
	c, path := startCluster(t, twoTables), filepath.Join(t.TempDir(), "script.sql")
	const query = "select time_bucket(interval 1 day, to_timestamp(0), %sinterval 1 hour), current_setting('search_path');\n"
	for _, name := range []string{"", `"offset" := `} {
		script := fmt.Sprintf(query, name)
		rig.Check(t, os.WriteFile(path, []byte(script), 0o600))
		file := rig.Must(os.Open(path))
		defer file.Close()
		for _, stdin := range []io.Reader{file, strings.NewReader(script)} {
			cmd := sqlCommand(t, c, "--config", c.Config, "--format", "ndjson")
			cmd.Stdin = stdin
			got, wantsMacros := output(t, cmd), name == "" && stdin == file
			if !strings.Contains(got, "1969-12-31 01:00:00") || strings.Contains(got, "nyala_utc") != wantsMacros {
				t.Errorf("%s from a %T: got %s", script, stdin, got)
			}
		}
	}
}
