package engine

// The settings that confine an engine, and the check that they work.

import (
	"context"
	"fmt"
	"net"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"

	"nyala/connector/internal/gateway/dialect"
	"nyala/connector/internal/gateway/relay"
	"nyala/connector/internal/gateway/sqlstate"
	"nyala/connector/live"
)

// prepareScript loads the extensions, and directs all requests to the proxy. Its settings are global, because some
// table functions open a connection of their own.
func prepareScript(o Options, proxy *relay.Proxy) string {
	statements := []string{
		"SET GLOBAL enable_logging = false", // warnings would be unexpected output
		"SET GLOBAL autoinstall_known_extensions = false",
		"SET GLOBAL allow_persistent_secrets = false",
	}
	for _, extension := range o.Program.extensions {
		statements = append(statements, "LOAD "+dialect.Quote(extension))
	}
	return script(append(statements,
		"SET GLOBAL autoload_known_extensions = false",
		"SET GLOBAL http_proxy = "+text(proxy.Address),
		"SET GLOBAL s3_endpoint = "+text(proxy.Address),
		"SET GLOBAL s3_url_style = 'path'",
		"SET GLOBAL s3_use_ssl = false",
		"SET GLOBAL httpfs_connection_caching = true",
		"SET GLOBAL TimeZone = 'UTC'",
		fmt.Sprintf("SET GLOBAL memory_limit = '%d bytes'", o.MemoryBytes),
		fmt.Sprintf("SET GLOBAL threads = %d", runtime.GOMAXPROCS(0)),
	)...)
}

func attachScript(proxy *relay.Proxy) string {
	return script(fmt.Sprintf("ATTACH '' AS nyala (TYPE iceberg, ENDPOINT 'http://%s%s', TOKEN '%s', DEFAULT_SCHEMA 'main', READ_ONLY)",
		proxy.Address, live.CatalogPath, proxy.Key))
}

func lockScript(proxy *relay.Proxy) string {
	catalog, bucket := "http://"+proxy.Address+live.CatalogPath+"/", "s3://"+proxy.Bucket+"/"
	return script(
		"SET GLOBAL temp_directory = ''",
		fmt.Sprintf("SET GLOBAL allowed_directories = [%s, %s]", text(catalog), text(bucket)),
		"SET GLOBAL allowed_paths = ["+text(standardOutput)+"]",
		"SET GLOBAL enable_external_access = false",
		"SET GLOBAL allowed_configs = ['TimeZone']", // for Lease.Begin; a client's statement cannot be a SET
		"SET GLOBAL lock_configuration = true",
	)
}

func script(statements ...string) string { return strings.Join(statements, ";\n") + ";\n" }

// CheckConfinement returns an error if a statement can do what it must not. It does not need the cluster.
func (p *Pool) CheckConfinement(ctx context.Context) error {
	e, err := startEngine(ctx, p.options, Key{}, false)
	if err != nil {
		return err
	}
	defer e.close()
	for _, attempt := range []struct {
		what, sql string
		want      sqlstate.Code
	}{
		{"run a command", "CREATE TABLE t(a INTEGER)", sqlstate.SyntaxError},
		{"read a file", "SELECT size FROM read_blob(" + dialect.Quote(p.options.Program.Path) + ")", sqlstate.InsufficientPrivilege},
	} {
		if _, err := e.shell.run(ctx, selectScript(attempt.sql, "''")); sqlstate.Of(err) != attempt.want {
			return notConfined(attempt.what, err)
		}
	}
	return e.checkProxy(ctx)
}

// checkProxy directs a statement at a listener of its own.
func (e *engine) checkProxy(ctx context.Context) error {
	other, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return fmt.Errorf("engine: %w", err)
	}
	var isReached atomic.Bool
	var accepting sync.WaitGroup
	accepting.Go(func() {
		if conn, err := other.Accept(); err == nil {
			isReached.Store(true)
			other.Close()
			conn.Close()
		}
	})
	url := fmt.Sprintf("s3://%s/check?s3_endpoint=%s", e.proxy.Bucket, other.Addr())
	_, err = e.shell.run(ctx, selectScript("SELECT content FROM read_text("+dialect.Quote(url)+")", "#1"))
	other.Close()
	accepting.Wait()
	isRejected := e.proxy.Failure() == relay.ErrForbidden
	if isReached.Load() || !isRejected {
		return notConfined("reach another server", err)
	}
	return nil
}

func notConfined(what string, result error) error {
	return fmt.Errorf("engine: this DuckDB may let a statement %s (its error: %v): install the tested one with `%s`",
		what, result, installProgram)
}
