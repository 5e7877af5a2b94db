package engine

import (
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"nyala/connector/internal/gateway/relay"
	"nyala/connector/internal/gateway/sqlstate"
)

// fakeDuckDB writes a program that responds to lines by some cases of sh, and that knows .print.
func fakeDuckDB(t *testing.T, cases string) string {
	path := filepath.Join(t.TempDir(), "duckdb")
	script := `#!/bin/sh
		[ "$1" != -version ] || { echo "$VERSION (Name) 0123"; exit; }
		while read -r line; do case $line in .print*) echo "${line#* }" ;; ` + cases + " esac; done"
	if err := os.WriteFile(path, []byte(script), 0o700); err != nil {
		t.Fatal(err)
	}
	return path
}

func failsWith(exception string) string { return `echo '{"exception_type":"` + exception + `"}' ;;` }

func TestOnlyTheMarkerCompletesAResult(t *testing.T) {
	for response, want := range map[string]sqlstate.Code{
		`echo ,a ;;`:                           "",
		`echo ,a; exit ;;`:                     sqlstate.InternalError,
		`echo ,a; echo 'a line of a log' ;;`:   sqlstate.InternalError,
		`printf ,a;` + failsWith("Conversion"): sqlstate.InvalidText,
	} {
		s, err := startShell(fakeDuckDB(t, "*) "+response), []string{})
		if err != nil {
			t.Fatal(err)
		}
		if _, err := s.run(t.Context(), "SELECT"); sqlstate.Of(err) != want {
			t.Errorf("wrong end of a result: %s: got %v, want the code %q", response, err, want)
		}
		s.close()
	}
}

func TestUnconfinedDuckDBIsRejected(t *testing.T) {
	noCommands := fmt.Sprintf("*%x*) ", "CREATE") + failsWith("Parser")
	noFiles := fmt.Sprintf("*%x*) ", "read_blob") + failsWith("Permission")
	for cases, want := range map[string]string{"": "run a command", noCommands: "read a file", noCommands + noFiles: "reach another"} {
		o := Options{Program: Program{Path: fakeDuckDB(t, cases)}, Cluster: relay.NewCluster(nil, slog.Default())}
		if err := NewPool(o).CheckConfinement(t.Context()); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestEngineIsReusedOnlyWithItsRightsAndWhileItIsYoung(t *testing.T) {
	p := NewPool(Options{
		Program: Program{Path: fakeDuckDB(t, "")}, Cluster: relay.NewCluster(nil, slog.Default()), Concurrency: 1, MemoryBytes: 1 << 30,
	})
	defer p.Close()
	use := func(tables string) *engine {
		lease, err := p.Borrow(t.Context(), Key{Tables: tables}, false)
		if err != nil {
			t.Fatal(err)
		}
		defer lease.Release()
		return lease.engine
	}
	first := use("a b")
	if use("a") == first || use("a b") != first {
		t.Error("the tables do not choose the engine")
	}
	first.started = first.started.Add(-ageMax)
	if use("a b") == first {
		t.Error("an old engine is reused")
	}
}

func TestFindNamesTheCommandThatInstalls(t *testing.T) {
	withoutExtensions := filepath.Dir(fakeDuckDB(t, "*LOAD*) "+failsWith("IO")))
	for _, c := range []struct{ path, version, want string }{
		{t.TempDir(), "", installProgram}, {withoutExtensions, "v2.0.1", installProgram}, {withoutExtensions, "v1.5.5", installExtensions},
	} {
		t.Setenv("PATH", c.path)
		t.Setenv("VERSION", c.version)
		if _, err := Find(t.Context()); !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("version %q: got %v, want %q", c.version, err, c.want)
		}
	}
}
