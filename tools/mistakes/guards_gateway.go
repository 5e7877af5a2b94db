package mistakes

// Guards of the SQL gateway.

const (
	gatewayPackage = "connector/internal/gateway"
	// duckDBTests need the tag foreign, so their mutations run apart from the others.
	duckDBTests = "test/interop/postgres"
)

func gatewayGuards() []guard {
	const never, omitted = `($code && !$broken)`, "if !$broken {\n$code\n}"
	one := func(name, file, code, with, test, finding string) guard {
		return guard{rule{name, []edit{{gatewayPackage + "/" + file, code, with}}}, gatewayPackage, test, finding}
	}
	const proxy, proxyTest = "relay/proxy.go", "TestProxyForwardsOnlyReadsOfTables"
	return []guard{
		one("the engines' proxy forwards writes", proxy, `!isRead`, never, proxyTest, "has forwarded"),
		one("the engines' proxy accepts any host", proxy, `r.Host != p.Address`, never, proxyTest, "has forwarded"),
		one("the engines' proxy accepts dots in a path", proxy, `path.Clean(r.URL.Path) != r.URL.Path`, never, proxyTest, "has forwarded"),
		one("the engines' proxy lends its token", proxy, `!hasKey`, never, proxyTest, "has forwarded"),
		one("the engines' proxy forwards any route", proxy, `!strings.HasPrefix(r.URL.Path, live.CatalogPath+"/")`, never,
			proxyTest, "has forwarded"),
		one("the engines' proxy completes a short file", proxy, `sqlstate.Of(err) == sqlstate.IOError`, never, proxyTest, "a short file"),
		one("a statement reads any cold bytes", "relay/cold.go", `limit == 0`, `($code || $broken)`, "TestEachStatementHasItsOwnColdBytes",
			"over the limit"),
		one("a statement reads each table at its own instant", "relay/snapshot.go", `s == nil`, `($code || $broken)`,
			"TestStatementReadsAllTablesAtOneInstant", "other instants"),
		one("a connection goes back in time", "relay/snapshot.go", `max(t.mu.latest, listed.Instant)`,
			`map[bool]int64{false: $code, true: listed.Instant}[$broken]`, "TestConnectionNeverReadsAnOlderInstant", "an older instant"),
		one("a transaction reads another table by the same name", "relay/snapshot.go", `!isSameTable`, never,
			"TestTransactionKeepsItsInstantOrFails", "a replaced table"),
		one("the fast path goes back in time", "relay/select.go", `instant < t.mu.latest`, never,
			"TestConnectionNeverGoesBackBetweenThePaths", "the node has read an older instant"),
		one("DuckDB goes back behind the fast path", "relay/select.go", `t.mu.latest = max(t.mu.latest, instant)`, omitted,
			"TestConnectionNeverGoesBackBetweenThePaths", "DuckDB has read an older instant"),
		one("the fast path reads another table by the same name", "relay/select.go", `s.locations[path] != location`, never,
			"TestTransactionSelectsItsInstantAndItsTable", "a replaced table"),
		one("the gateway fails over to another cluster", "relay/cluster.go", `s.bucket != c.mu.bucket`, never,
			"TestWrongNodesGetNoRequest", "a wrong node"),
		one("the gateway passes tokens on in plain text", "relay/cluster.go", `!node.TLS`, never, "TestWrongNodesGetNoRequest", "a wrong node"),
		one("the gateway skips unexpected output", "engine/shell.go", `!isRow`, never, "TestOnlyTheMarkerCompletesAResult", "wrong end"),
		one("the spool's file has plain rows", "spool/spool.go", `pages, err := s.store.write(s.sealed)`,
			"if $broken {\ncopy(s.sealed, data)\n}\n$code", "TestFileRevealsNoRows", "a row"),
		one("a paused cursor repeats rows", "spool/spool.go", `b.offset = b.size - unread`, omitted, "TestSpoolsReturnTheirBlocksInOrder",
			"wrong bytes"),
		one("the gateway requests a password in plain text", "login.go", `return errNeedsTLS`, omitted,
			"TestPasswordIsNeverRequestedInPlainText", "Cleartext"),
		one("the gateway accepts any number of sessions", "server.go", `len(s.mu.sessions) >= sessionsMax`, never,
			"TestLimitsOfConnections", "53300"),
		one("a session holds any number of bytes", "statement.go", `size > heldBytesMax`, never, "TestLimitsOfConnections", "too many"),
	}
}

func duckDBGuards() []guard {
	const never, omitted = `($code && !$broken)`, "if !$broken {\n$code\n}"
	one := func(name, file, code, with, test, finding string) guard {
		return guard{rule{name, []edit{{gatewayPackage + "/" + file, code, with}}}, duckDBTests, test, finding}
	}
	instead := func(text string) string { return "map[bool]string{false: $code, true: " + text + "}[$broken]" }
	const confine, limits, rights = "engine/confine.go", "TestLimitsOfMemoryAndSize", "TestRightsApplyToEachStatement"
	return []guard{
		// The gateway's own check finds these two, and the gateway exits.
		one("an engine may use files", confine, `"SET GLOBAL enable_external_access = false"`, instead(`""`),
			"TestStatementsCannotReadFiles", "gateway"),
		one("an engine has no proxy", confine, `"SET GLOBAL http_proxy = "+text(proxy.Address)`, instead(`""`),
			"TestStatementsCannotReachOtherServers", "gateway"),

		one("an engine's settings are not locked", confine, `"SET GLOBAL lock_configuration = true"`, instead(`""`),
			"TestStatementsCannotWriteOrRunCommands", "lock_configuration|has written"),
		one("a client's text reaches DuckDB's shell", "engine/lease.go", `selectScript("DESCRIBE "+sql, "column_name, column_type")`,
			instead(`printScript("column_name, column_type FROM query('DESCRIBE " + sql + "')")`),
			"TestStatementsCannotWriteOrRunCommands", "has written"),
		one("an engine has the gateway's environment", "engine/shell.go", `cmd.Env, cmd.Stdout, cmd.Stderr = environment, childOutput, childOutput`,
			"$code\nif $broken {\ncmd.Env = nil\n}", "TestStatementsCannotReadFiles", "environment"),
		one("an engine is reused with changed settings", "engine/engine.go", `fmt.Sprint(rows) == e.settings`, `($code || $broken)`,
			"TestStatementsLeaveNoSettingsBehind", "has changed"),
		one("an engine is reused with a seed", "engine/engine.go", `e.shell.marker != "" || e.isSeeded`,
			`(e.shell.marker != "" || (e.isSeeded && !$broken))`, "TestNoStatePassesToTheNextConnection", "random numbers"),
		one("the fast path describes a table without the right", "fast.go", `!slices.Contains(rights.Readable, plan.Table)`, never,
			"TestFastPathChecksRightsAndLimits", "Path: node"),
		one("tokens share an engine", "engine/pool.go", `e.key == key`, `($code || $broken)`, rights, "salaries"),
		one("a token is checked only at the login", "cursor.go", `rights, err := c.checkToken(cur.ctx)`,
			"$code\nif $broken && err != nil {\nrights.Readable, err = []string{\"events\"}, nil\n}", rights, "28P01"),
		one("a cursor outlives its token", "cursor.go", `!cur.isPaused`, `($code || $broken)`, rights, "a cursor of a revoked token"),
		one("the gateway uses a node's key", "certificate.go", `mayBeOfNode(pair, c.options.ClusterCAs)`, never,
			"TestGatewayRejectsUnsafeSetUps", "a node's certificate"),
		one("an engine's size is not watched", "engine/lease.go", `privateBytes(process.PID()) > limit`, never,
			limits, "53200"),
		one("a result has any size", "portal.go", `cur.bytes+size > limit`, never, limits, "max-result"),
		one("a statement has any time", "cursor.go", `timeout := c.settings.timeout()`, "$code\nif $broken {\ntimeout = time.Hour\n}",
			"TestTimeLimits", "57014"),
		one("DuckDB's shell streams a result", "engine/lease.go", `selectScript(sql, strings.Join(values, ", "))`,
			instead(`"SELECT concat_ws(',', '', " + strings.Join(values, ", ") + ") FROM query(" + text(sql) + ");"`),
			"TestShortResultsNeverLookComplete", "late"),
		one("an engine outlives the loss of a file", "relay/proxy.go", `return nil
	}
	return p.mu.failure`, "return nil\n}\nif $broken {\nreturn nil\n}\nreturn p.mu.failure",
			"TestStatementRestartsWhenAFileIsGone", "timeout|not available"),
		one("each statement of a transaction has its own instant", "transaction.go", `t.snapshot == nil`, `($code || $broken)`,
			"TestRepeatableReadKeepsItsInstantOrFails", "want"),
		one("a prepared statement returns other columns", "portal.go", `return errColumnsChanged`, omitted,
			"TestPreparedStatementRejectsChangedColumns", "a new column"),
		one("engines are children of pip's script", "engine/program.go",
			`p.Path, err = os.Readlink(path.Join("/proc", path.Base(path.Dir(value)), "exe"))`, omitted,
			"TestEnginesEndWithTheirStatements", "left behind"),
	}
}
