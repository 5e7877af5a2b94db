package command

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"nyala/connector/api"
	"nyala/store/batch"
)

// onTerminal runs a command with a pseudoterminal as its output, and returns what the terminal
// received.
func onTerminal(t *testing.T, server string, args ...string) string {
	t.Helper()
	ours, err := os.OpenFile("/dev/ptmx", os.O_RDWR|unix.O_NOCTTY, 0)
	if err != nil {
		t.Skipf("no pseudoterminals: %v", err)
	}
	defer ours.Close()
	n, err := unix.IoctlGetInt(int(ours.Fd()), unix.TIOCGPTN)
	if err != nil || unix.IoctlSetPointerInt(int(ours.Fd()), unix.TIOCSPTLCK, 0) != nil {
		t.Fatalf("cannot unlock the pseudoterminal: %v", err)
	}
	theirs, err := os.OpenFile(fmt.Sprint("/dev/pts/", n), os.O_RDWR|unix.O_NOCTTY, 0)
	if err != nil {
		t.Fatal(err)
	}
	go func() {
		defer theirs.Close()
		args = append(args, "--server", strings.TrimPrefix(server, "http://"))
		Main(args, strings.NewReader(""), theirs, theirs, func(string) (string, bool) { return "", false }, Tools{})
	}()
	out, _ := io.ReadAll(ours) // ends with EIO when the other side is closed
	return string(out)
}

const hostileText = "a\x1b]0;x\a\x7f\u009b\u202ez"

func wantEscaped(t *testing.T, what, out string) {
	t.Helper()
	if strings.ContainsAny(out, "\x1b\a\x7f\u009b\u202e") || !strings.Contains(out, `\u009b\u202ez`) {
		t.Errorf("%s: the terminal got %q", what, out)
	}
}

func TestRowsAreEscapedOnATerminalOnly(t *testing.T) {
	c := newCluster(t)
	b := batch.NewBuilder(c.schema.Columns, 1)
	b.Columns[0].AppendInt(7)
	b.Columns[1].AppendInt(1)
	b.Columns[2].AppendBytes([]byte(hostileText))
	c.rows[""] = []*batch.Batch{new(b.View())}
	for _, format := range []string{"table", "csv", "csv-safe", "ndjson"} {
		wantEscaped(t, format, onTerminal(t, c.URL, "scan", "events", "--format", format))
	}
	c.run("scan", "events", "--format", "csv", "--columns", "url").want(t, exitDone, "url\n"+hostileText+"\n", "")
}

func TestStatusErrorsAndSQLAreEscapedOnATerminal(t *testing.T) {
	server := func(reason string) string {
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if strings.HasPrefix(r.URL.Path, "/api/v1/tables") {
				w.WriteHeader(http.StatusNotFound)
				json.NewEncoder(w).Encode(map[string]any{"error": api.ErrorBody{Code: "table_not_found", Message: reason}})
				return
			}
			json.NewEncoder(w).Encode(api.Status{Reasons: []string{reason}})
		}))
		t.Cleanup(s.Close)
		return s.URL
	}
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "duckdb"), []byte("#!/bin/sh\nprintf '%s\\n' '"+hostileText+"'\n"), 0o700); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", dir)
	hostile := server(hostileText)
	for _, args := range [][]string{{"status"}, {"status", "--json"}, {"scan", "events"}, {"sql", "-- a comment\nselect 1"}} {
		wantEscaped(t, strings.Join(args, " "), onTerminal(t, hostile, args...))
	}
	if out := onTerminal(t, server("a plain reason"), "status"); !strings.Contains(out, "\x1b[31mnot healthy") {
		t.Errorf("got %q, want the verdict in color", out)
	}
}
