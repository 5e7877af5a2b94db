package tutorial

import (
	"cmp"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"nyala/connector/command"
	"nyala/test/foreign"
	"nyala/test/internal/rig"
	"nyala/tools/demo"
)

var (
	docs    = flag.String("tutorial.docs", "../../../docs", "the `directory` of the manual")
	binary  = flag.String("tutorial.nyala", "", "the `path` of an installed nyala (default: this checkout's code)")
	duckdb  = flag.String("tutorial.duckdb", "", "the `path` of DuckDB, to check the results of SQL as well")
	python  = flag.String("tutorial.python", "", "the `path` of a Python that has the client, to run the application")
	install = flag.Bool("tutorial.install", false, "install DuckDB and the Python client with pip, unless their flags are set")
)

// TestMain also acts as nyala, and as a duckdb that prints its arguments.
func TestMain(m *testing.M) {
	switch filepath.Base(os.Args[0]) {
	case "nyala":
		os.Exit(command.Main(os.Args[1:], os.Stdin, os.Stdout, os.Stderr, os.LookupEnv, command.Tools{Demo: demo.Command}))
	case "duckdb":
		fmt.Println(strings.Join(os.Args[1:], "\n"))
	default:
		flag.Parse()
		if !testing.Short() {
			m.Run()
		}
	}
}

func hasDuckDB() bool { return *duckdb != "" || *install }

// installPrograms puts nyala and duckdb on the PATH.
func installPrograms(t *testing.T) {
	self, err := os.Executable()
	rig.Check(t, err)
	programs := map[string]string{"nyala": cmp.Or(*binary, self), "duckdb": cmp.Or(*duckdb, self)}
	if *install && *duckdb == "" {
		programs["duckdb"] = installDuckDB(t)
	}
	dir := t.TempDir()
	for name, path := range programs {
		rig.Check(t, os.Symlink(executable(t, path), filepath.Join(dir, name)))
	}
	prependToPath(t, dir)
}

// installDuckDB returns DuckDB's path. It installs the extensions in a new home directory, so that
// DuckDB does not download them.
func installDuckDB(t *testing.T) string {
	interpreter, err := foreign.Python("requirements.txt")
	rig.Check(t, err)
	bin := filepath.Dir(interpreter)
	path := filepath.Join(bin, "duckdb")
	t.Setenv("HOME", t.TempDir())
	out, err := exec.Command("find", filepath.Dir(bin), "-name", "*.duckdb_extension").Output()
	rig.Check(t, err)
	for extension := range strings.Lines(string(out)) {
		if out, err := exec.Command(path, "-c", "INSTALL '"+strings.TrimSpace(extension)+"'").CombinedOutput(); err != nil {
			t.Fatalf("%s%v\n%s", extension, err, out)
		}
	}
	return path
}

// installPython puts a python3 with the client on the PATH. Call it before installPrograms, because
// pip needs the real home directory.
func installPython(t *testing.T) {
	t.Setenv("PYTHONPATH", "")
	if *python != "" {
		prependToPath(t, filepath.Dir(executable(t, *python)))
		return
	}
	interpreter, err := foreign.Python("requirements.txt")
	rig.Check(t, err)
	client, err := foreign.InstallClient(interpreter, t.TempDir(), "pip install ./clients/python")
	rig.Check(t, err)
	t.Setenv("PYTHONPATH", client)
	prependToPath(t, filepath.Dir(interpreter))
}

// executable returns the absolute path of a program, which must exist. Otherwise the shell would
// silently use another one from the PATH.
func executable(t *testing.T, path string) string {
	path, err := exec.LookPath(path)
	rig.Check(t, err)
	path, err = filepath.Abs(path)
	rig.Check(t, err)
	return path
}

func prependToPath(t *testing.T, dir string) {
	t.Setenv("PATH", dir+string(os.PathListSeparator)+os.Getenv("PATH"))
}
