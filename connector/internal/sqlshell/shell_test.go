package sqlshell

import (
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"nyala/connector/api"
	"nyala/connector/live"
)

// newShell returns a shell whose program is a script, and whose node has the table events with the json column props.
func newShell(t *testing.T, script string) (_ *Shell, stdout *strings.Builder) {
	responses := map[string]string{
		live.CatalogPath + "/v1/config":                 `{}`,
		live.CatalogPath + "/v1/namespaces/main/tables": `{"identifiers": [{"name": "events"}]}`,
		"/api/v1/tables/events":                         `{"schema": {"columns": [{"name": "props", "type": "json"}]}}`,
	}
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		io.WriteString(w, responses[r.URL.Path])
	}))
	t.Cleanup(node.Close)

	program := filepath.Join(t.TempDir(), "duckdb")
	if err := os.WriteFile(program, []byte("#!/bin/sh\n"+script+"\n"), 0o700); err != nil {
		t.Fatal(err)
	}
	stdout = new(strings.Builder)
	client := &api.Client{Server: node.Listener.Addr().String(), HTTP: node.Client()}
	return &Shell{Program: program, Client: client, Format: "table", Stdout: stdout, Stderr: io.Discard}, stdout
}

func TestQueryGetsViewsAndKeepsItsTokenOutOfTheArguments(t *testing.T) {
	s, stdout := newShell(t, `printf '%s\n' "$@" "token: $NYALA_TOKEN"`)
	s.Query = new("from events")
	s.Client.Token = "abc123"
	if err := s.Run(t.Context()); err != nil {
		t.Fatal(err)
	}

	arguments, token, _ := strings.Cut(stdout.String(), "token: ")
	if token != "abc123\n" || strings.Contains(arguments, "abc123") {
		t.Errorf("got %q, want the token only in the environment", stdout)
	}
	if !strings.Contains(arguments, `CREATE TEMP VIEW "events"`) || !strings.HasSuffix(arguments, "-bail\n-c\nfrom events\n") {
		t.Errorf("got the arguments %q, want a view and the query", arguments)
	}
}

func TestScriptReachesDuckDB(t *testing.T) {
	const script = "from events;\n"
	for _, format := range []string{"table", "csv"} {
		s, stdout := newShell(t, "cat")
		s.Format = format
		s.Stdin = strings.NewReader(script)
		if err := s.Run(t.Context()); err != nil || stdout.String() != script {
			t.Errorf("%s: got %q, %v", format, stdout, err)
		}
	}
}

func TestErrorsOfTheUserDifferFromThoseOfDuckDB(t *testing.T) {
	s, _ := newShell(t, "exit 1")
	s.Query = new("from events")
	if err := s.Run(t.Context()); !errors.Is(err, ErrReported) {
		t.Errorf("a query that fails: got %v", err)
	}

	s.Query = new("select max(props.revenue) from events")
	if err := s.Run(t.Context()); !errors.As(err, new(UsageError)) {
		t.Errorf("a comparison of JSON: got %v", err)
	}
}

func TestChecksOfTheGatewayAreWarnings(t *testing.T) {
	const statement = "from events at (timestamp => now());\n"
	for _, query := range []*string{new(statement), nil} {
		s, _ := newShell(t, "cat")
		var stderr strings.Builder
		s.Query, s.Stdin, s.Stderr = query, strings.NewReader(statement), &lockedWriter{to: &stderr}
		if err := s.Run(t.Context()); err != nil || !strings.Contains(stderr.String(), "warning: AT (TIMESTAMP)") {
			t.Errorf("got %q, %v", &stderr, err)
		}
	}
}

// lockedWriter stands for a file, to which DuckDB and the checks can write at once.
type lockedWriter struct {
	mu sync.Mutex
	to io.Writer
}

func (w *lockedWriter) Write(b []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.to.Write(b)
}

func TestRunEndsWithDuckDBWhileTheScriptIsOpen(t *testing.T) {
	s, _ := newShell(t, "read line")
	in, out := io.Pipe()
	defer out.Close()
	go io.WriteString(out, ".quit\n")
	s.Stdin = in
	if err := s.Run(t.Context()); err != nil {
		t.Error(err)
	}
}

func TestRejectedStatementOfAScriptIsAnError(t *testing.T) {
	for _, format := range []string{"table", "csv"} {
		s, stdout := newShell(t, "cat")
		s.Format = format
		s.Stdin = strings.NewReader("select $$it's$$, max(props.revenue) from events where name <> 'b';\n")
		if err := s.Run(t.Context()); !errors.As(err, new(UsageError)) || stdout.Len() > 0 {
			t.Errorf("%s: got %q, %v", format, stdout, err)
		}
	}
}
