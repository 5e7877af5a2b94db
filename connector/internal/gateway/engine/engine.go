package engine

// An engine: a confined shell with its proxy.

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"strings"
	"time"

	"nyala/connector/internal/gateway/dialect"
	"nyala/connector/internal/gateway/pgcatalog"
	"nyala/connector/internal/gateway/relay"
)

// An engine is replaced at these limits, because DuckDB accumulates S3 keys, and may cache purged rows.
const (
	statementsMax = 200
	ageMax        = 10 * time.Minute
)

// Key is what the statements of one engine have in common.
type Key struct {
	Token  string
	Tables string // those that the token may read, so that no cache outlives a right
}

type engine struct {
	key     Key
	shell   *shell
	proxy   *relay.Proxy
	started time.Time

	settings   string            // the result of settingsScript at the start
	statements int               // that have borrowed it, and may have read tables
	scripts    map[string]string // what Lease.Prepare has last run, by name
	isSeeded   bool              // a statement may have fixed its random numbers
	idleBytes  int64             // its memory when it was last returned to the pool
}

// settingsScript returns the settings that a table function, such as enable_logging, changes despite the lock.
var settingsScript = printScript(`system.main.current_setting('enable_logging'), system.main.current_setting('logging_storage'),
	system.main.current_setting('enable_profiling'), system.main.current_setting('allow_parser_override_extension')`)

func startEngine(ctx context.Context, o Options, key Key, attaches bool) (*engine, error) {
	proxy, err := o.Cluster.NewProxy(key.Token)
	if err != nil {
		return nil, err
	}
	shell, err := startShell(o.Program.Path, []string{"HOME=" + cmp.Or(os.Getenv("HOME"), "/")})
	if err != nil {
		proxy.Close()
		return nil, err
	}
	e := &engine{key: key, shell: shell, proxy: proxy, started: time.Now(), scripts: map[string]string{}}
	restrictProcess(shell.process.PID())
	script := prepareScript(o, proxy) + o.Setup + "\n"
	if attaches {
		script += attachScript(proxy)
	}
	rows, err := shell.run(ctx, script+lockScript(proxy)+settingsScript)
	if err != nil {
		e.close()
		err = fmt.Errorf("engine: set up DuckDB: %v: restart the gateway if it has changed", err)
		return nil, cmp.Or(context.Cause(ctx), proxy.Failure(), err)
	}
	e.settings = fmt.Sprint(rows)
	return e, nil
}

func (e *engine) close() {
	e.shell.close()
	e.proxy.Close()
}

func (e *engine) isExpired() bool {
	return e.statements >= statementsMax || time.Since(e.started) >= ageMax || e.shell.process.Ended()
}

// reset ends a statement's transaction, and reports whether the engine can run another one.
func (e *engine) reset(ctx context.Context) bool {
	if e.shell.marker != "" || e.isSeeded || e.isExpired() {
		return false
	}
	e.proxy.ClearFailure()
	rows, err := e.shell.run(ctx, "ROLLBACK;\n"+pgcatalog.Reset+settingsScript)
	return err == nil && fmt.Sprint(rows) == e.settings
}

// seeding has setseed, and the functions that run computed SQL.
var seeding = map[string]bool{"setseed": true, "query": true, "query_table": true}

// noteSeed keeps the engine from being used again if a statement may call setseed. Setting another
// seed would be cheaper. But a seed has only 32 bits, so statements would sometimes get the same UUIDs.
func (e *engine) noteSeed(sql string) {
	sql = strings.ToLower(sql)
	if !strings.Contains(sql, "setseed") && !strings.Contains(sql, "query") { // much faster than tokenizing
		return
	}
	tokens, err := dialect.Tokenize(sql)
	e.isSeeded = e.isSeeded || err != nil
	for i, t := range tokens {
		e.isSeeded = e.isSeeded || (tokens.At(i+1).Is("(") && seeding[t.Value()])
	}
}

// selectScript is the only way in which a client's statement reaches an engine. values is a list of expressions of
// type VARCHAR over the statement's columns.
func selectScript(sql, values string) string {
	return printScript(values + " FROM query(" + text(sql) + ")")
}

// printScript prints the rows of a query, which lacks its first word SELECT.
//
// A plain SELECT would be simpler. But DuckDB 1.5's shell does not report an error that follows its
// first megabyte of rows, so a short result would look complete. It also buffers a parallel scan
// without limit. JSON instead of CSV would need several more copies of each 2,048 rows, which is too
// much memory if they are wide.
func printScript(query string) string {
	return fmt.Sprintf("COPY (SELECT NULL, %s) TO '%s' (FORMAT csv, HEADER false, USE_TMP_FILE false);\n", query, standardOutput)
}

const standardOutput = "/dev/fd/1"
