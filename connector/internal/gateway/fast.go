package gateway

// The fast path of a query, on which a node reads its table. Package fastpath recognizes such queries.

import (
	"cmp"
	"errors"
	"io"
	"slices"
	"strings"

	"nyala/connector/api"
	"nyala/connector/internal/gateway/dialect"
	"nyala/connector/internal/gateway/engine"
	"nyala/connector/internal/gateway/fastpath"
	"nyala/connector/internal/gateway/relay"
)

const fastPathSetting = "nyala.fast_path"

// The paths of a query, as the metrics and the log name them.
const pathNode, pathBoth, pathDuckDB = "node", "node_and_duckdb", "duckdb"

// route is how a query gets its rows.
type route struct {
	path    string // "" until it is known
	request string // to the node, for EXPLAIN
	reason  error  // why DuckDB reads the tables
}

// takeFastPath is describe for a query whose rows or groups it gets from a node. It returns nil if DuckDB must
// run the query, and so has to report any error. expected is the columns that the client knows, or nil.
func (cur *cursor) takeFastPath(arguments []dialect.Argument, expected []column) []column {
	if cur.route.path != "" {
		cur.route.reason = cmp.Or(cur.route.reason, errors.New("it had to start again"))
		return nil
	}

	columns, err := cur.fetch(arguments, expected, false)
	if err == relay.ErrSchemaChanged {
		columns, err = cur.fetch(arguments, expected, true)
	}
	if err == nil {
		return columns
	}

	if cur.route.request != "" && cur.ctx.Err() == nil {
		cur.session.server.metrics.fallbacks.Inc()
	}
	cur.route = route{reason: err}
	cur.dropFetched()
	return nil
}

func (cur *cursor) fetch(arguments []dialect.Argument, expected []column, needsCurrent bool) ([]column, error) {
	plan, err := cur.plan(arguments, needsCurrent)
	if err != nil {
		return nil, err
	}
	cur.release() // no engine waits for a node
	cur.route = routeOf(plan)

	c, rows, finishing := cur.session, cur.newFetched(), ""
	cur.fetched = rows
	err = c.server.cluster.Select(cur.ctx, c.token, cur.snapshot, plan.Table, plan.Request, func(response io.Reader) (err error) {
		if plan.NeedsDuckDB() {
			finishing, err = plan.SQL(response, rows.grow)
			return err
		}
		return plan.Rows(response, rows.add)
	})
	if err != nil {
		c.server.planner.NoteFailure(plan, err)
		cur.dropFetched()
		return nil, err
	}

	columns, err := cur.columnsOfPlan(plan)
	if plan.NeedsDuckDB() {
		cur.dropFetched() // the number of engines bounds that memory from here on
		cur.query.SQL = finishing
	}
	if err == nil && expected != nil && !slices.Equal(columns, expected) {
		return nil, errors.New("its columns are not those that the client was told")
	}
	return columns, err
}

func routeOf(plan *fastpath.Plan) route {
	if plan.NeedsDuckDB() {
		return route{path: pathBoth, request: plan.String()}
	}
	return route{path: pathNode, request: plan.String()}
}

// describeByAnyPath is describe for a query that does not run yet. Most drivers describe each new text first.
func (cur *cursor) describeByAnyPath(arguments []dialect.Argument) ([]column, error) {
	columns, err := cur.describeFastPath(arguments)
	if err == nil {
		return columns, nil
	}
	cur.route = route{reason: err}
	return cur.describe(arguments)
}

// describeFastPath needs the current schema and rights, because no request follows that would check them.
func (cur *cursor) describeFastPath(arguments []dialect.Argument) ([]column, error) {
	plan, err := cur.plan(arguments, true)
	if err != nil {
		return nil, err
	}
	rights, err := cur.session.checkToken(cur.ctx)
	if err != nil {
		return nil, err
	}
	if !slices.Contains(rights.Readable, plan.Table) {
		return nil, errors.New("the token may not read its table")
	}

	cur.route = routeOf(plan)
	return cur.columnsOfPlan(plan)
}

// columnsOfPlan sets the cursor's query. If the plan needs DuckDB, it also begins the transaction for start.
func (cur *cursor) columnsOfPlan(plan *fastpath.Plan) ([]column, error) {
	if !plan.NeedsDuckDB() {
		cur.query = plan.Query
		return cur.clientColumns(plan.Query, plan.Columns())
	}

	if err := cur.needEngine(); err != nil {
		return nil, err
	}
	cur.query = plan.Query
	cur.query.SQL = plan.EmptySQL()
	return cur.columnsOf(cur.query)
}

// plan borrows an engine only if the planner has a question for it.
func (cur *cursor) plan(arguments []dialect.Argument, needsCurrent bool) (*fastpath.Plan, error) {
	c := cur.session
	tokens, err := cur.tokensForFastPath()
	if err != nil {
		return nil, err
	}
	if cur.zone, err = c.settings.zone(); err != nil {
		return nil, err
	}

	source := fastpath.Source{Options: cur.dialectOptions(arguments), Parse: cur.parse, Value: cur.value}
	source.Schema = func(table string) (api.TableSchema, error) { return c.server.cluster.Schema(cur.ctx, c.token, table) }
	source.Describe = func(sql string) ([]dialect.Column, error) {
		if err := cur.needEngine(); err != nil {
			return nil, err
		}
		return cur.describeIfValid(sql)
	}
	return c.server.planner.Plan(tokens, source, needsCurrent)
}

func (cur *cursor) tokensForFastPath() (dialect.Statement, error) {
	settings, text := cur.session.settings.current, cur.statement.text
	switch {
	case settings[fastPathSetting] == "off":
		return nil, errors.New(fastPathSetting + " is off")
	case !strings.HasPrefix(settings["search_path"], "main"):
		return nil, errors.New("search_path does not start with main")
	case len(text) > fastpath.StatementBytesMax:
		return nil, fastpath.ErrTooLong
	}

	tokens, err := queryTokens(text)
	if err != nil {
		return nil, err
	}
	if !slices.ContainsFunc(tokens, func(t dialect.Token) bool { return t.Is("from") }) || tokens.UsesCatalog() {
		return nil, errors.New("it reads no table, or uses PostgreSQL's catalog")
	}
	return tokens, nil
}

func (cur *cursor) hasEngine() bool {
	cur.mu.Lock()
	defer cur.mu.Unlock()
	return cur.mu.lease != nil
}

// needEngine begins a transaction, unless the cursor has one. What DuckDB does on this path is brief.
func (cur *cursor) needEngine() error {
	if cur.hasEngine() {
		return nil
	}
	return cur.begin(true)
}

// ask returns the answer of the cursor's engine to a question.
func (cur *cursor) ask(question func(*engine.Lease, string) (string, error), sql string) (answer string, _ error) {
	if err := cur.needEngine(); err != nil {
		return "", err
	}
	err := cur.withLease(func(lease *engine.Lease) (err error) {
		answer, err = question(lease, sql)
		return err
	})
	return answer, err
}

func (cur *cursor) value(sql string) (string, error) { return cur.ask((*engine.Lease).Value, sql) }

func (cur *cursor) parse(sql string) (string, error) {
	if !cur.hasEngine() {
		if tree, err := cur.session.server.pool.Parse(cur.ctx, cur.session.token, sql); err != engine.ErrNoneIdle {
			return tree, err
		}
	}
	return cur.ask((*engine.Lease).Parse, sql)
}
