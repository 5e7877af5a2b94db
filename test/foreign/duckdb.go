package foreign

// DuckDB's command line with its extensions.

import (
	_ "embed"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
)

//go:embed requirements-duckdb.txt
var duckdbRequirements []byte

// DuckDB installs the command line and its extensions once. It returns the variables HOME and PATH with which a program
// finds them.
func DuckDB() (environment []string, _ error) {
	interpreter, err := pythonWith(duckdbRequirements)
	if err != nil {
		return nil, err
	}
	bin := filepath.Dir(interpreter)
	home := filepath.Dir(bin)
	environment = []string{"HOME=" + home, "PATH=" + bin + ":" + os.Getenv("PATH")}
	extensions, _ := filepath.Glob(filepath.Join(home, "lib/*/site-packages/duckdb_extension_*/extensions/*/*.duckdb_extension"))
	installed, _ := filepath.Glob(filepath.Join(home, ".duckdb/extensions/*/*/*.duckdb_extension"))
	if len(installed) == len(extensions) {
		return environment, nil
	}
	for _, file := range extensions {
		cmd := exec.Command(filepath.Join(bin, "duckdb"), "-c", "INSTALL '"+file+"'")
		cmd.Env = environment
		if out, err := cmd.CombinedOutput(); err != nil {
			return nil, fmt.Errorf("foreign: install %s: %w\n%s", file, err, out)
		}
	}
	return environment, nil
}
