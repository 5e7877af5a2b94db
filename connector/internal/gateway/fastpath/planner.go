package fastpath

// From a statement's tokens to its plan.

import (
	"errors"
	"regexp"
	"strings"
	"time"

	"nyala/connector/api"
	"nyala/connector/internal/aggregate"
	"nyala/connector/internal/gateway/dialect"
)

// StatementBytesMax bounds a statement, whose tree takes hundreds of times its memory.
const StatementBytesMax = 16 << 10

// ErrTooLong is the reason for a longer one.
var ErrTooLong = errors.New("it is longer than 16 KiB")

// Planner plans the statements of all sessions. The zero value is ready to use. It is safe for concurrent use.
type Planner struct{ memory memory }

// Source has what planning needs from a session.
type Source struct {
	dialect.Options // its Describe is called only for the types of expressions

	// Schema requests the current columns of a table of the schema main.
	Schema func(table string) (api.TableSchema, error)
	// Parse returns the result of json_serialize_sql for a text in DuckDB's dialect.
	Parse func(sql string) (string, error)
	// Value runs a query without tables in DuckDB, in the session's time zone, and returns its only value.
	Value func(sql string) (string, error)
}

// Plan returns the plan for a statement, or why only DuckDB can run it. Unless needsCurrent is set, the
// plan may rest on a remembered schema, and the node may reject it for that.
func (p *Planner) Plan(statement dialect.Statement, source Source, needsCurrent bool) (*Plan, error) {
	s := &selection{memory: &p.memory, source: source, needsCurrent: needsCurrent}
	plan, err := s.plan(statement)

	// The statement may name a column that is newer than the remembered schema.
	if err != nil && s.table != nil && !s.isCurrent {
		if current, _ := s.currentTable(s.table.name); current != nil && current.tag != s.table.tag {
			return p.Plan(statement, source, true)
		}
	}
	return plan, err
}

// avoidFor is how long a shape goes straight to DuckDB after it has had too many groups. The node's attempt may take as
// long as DuckDB's run, so each refresh should not repeat it.
const avoidFor = time.Minute

// NoteFailure tells the planner why a plan had no result.
func (p *Planner) NoteFailure(plan *Plan, err error) {
	if errors.Is(err, aggregate.ErrTooManyGroups) {
		p.memory.put("avoid "+plan.shape, time.Now().Add(avoidFor), 0)
	}
}

// selection is the SELECT that reads a statement's table, while its plan is made.
type selection struct {
	memory       *memory
	source       Source
	needsCurrent bool

	table     *table
	isCurrent bool // its schema has just been requested
	shape     shape
	root      tree // the statement's query

	node       tree
	qualifiers []string // the longest name of the table before that of a column
	computed   int      // constants that DuckDB has computed
}

var errOneTable = errors.New("it does not read exactly one table of the schema main")

func (s *selection) plan(statement dialect.Statement) (*Plan, error) {
	options := s.source.Options
	options.Describe, options.DescribeTable = s.describeExpression, s.describeTable
	query, err := statement.Adapt(options)
	switch {
	case err != nil:
		return nil, err
	case query.Doubt != nil:
		return nil, query.Doubt
	case s.table == nil:
		return nil, errOneTable
	}

	if err := s.parse(query.SQL); err != nil {
		return nil, err
	}
	if until, _ := s.memory.get("avoid " + s.shape.text).(time.Time); time.Now().Before(until) {
		return nil, errors.New("it had too many groups less than a minute ago")
	}
	if err := s.findSelect(); err != nil {
		return nil, err
	}
	plan, err := s.planSelect()
	if err != nil {
		return nil, err
	}

	// The conditions come last, because DuckDB may have to compute their constants.
	if plan.Request["where"], err = s.conditions(); err != nil {
		return nil, err
	}
	plan.Query = query
	return plan, nil
}

func (s *selection) describeExpression(sql string) ([]dialect.Column, error) {
	return remembered(s.memory, "type "+sql, func() ([]dialect.Column, int, error) {
		columns, err := s.source.Describe(sql)
		return columns, 0, err
	})
}

// builtIn matches the names that DuckDB may find among its own views first.
var builtIn = regexp.MustCompile(`^(?i:duckdb|sqlite|pragma|pg)_`)

// describeTable returns the columns of the statement's first table, and ends the adaptation at any other.
func (s *selection) describeTable(name []string) (_ []dialect.Column, err error) {
	if s.table != nil || len(name) == 0 {
		return nil, errOneTable
	}
	own := name[len(name)-1]
	prefix := strings.Join(name[:len(name)-1], ".")
	isInMain := prefix == "" || prefix == "main" || prefix == "nyala.main"
	if !isInMain || !plainKey.MatchString(own) || builtIn.MatchString(own) {
		return nil, errOneTable
	}

	s.table, _ = s.memory.get("table " + own).(*table)
	if s.table == nil || s.needsCurrent {
		s.table, err = s.currentTable(own)
		s.isCurrent = true
	}
	if err != nil {
		return nil, err
	}
	return s.table.described, nil
}

func (s *selection) currentTable(name string) (*table, error) {
	listed, err := s.source.Schema(name)
	if err != nil {
		return nil, err
	}
	t, err := newTable(name, listed)
	if err == nil {
		s.memory.put("table "+name, t, t.size())
	}
	return t, err
}

// treeFactor is about how much more memory a tree takes than its JSON.
const treeFactor = 6

func (s *selection) parse(sql string) (err error) {
	if len(sql) > 4*StatementBytesMax { // with its arguments and the adaptations
		return ErrTooLong
	}
	if strings.Contains(strings.ToLower(sql), ownPrefix) {
		return errors.New("it has a name that starts with " + ownPrefix)
	}
	if s.shape, err = shapeOf(sql); err != nil {
		return err
	}

	s.root, err = remembered(s.memory, "tree "+s.shape.text, func() (tree, int, error) {
		serialized, err := s.source.Parse(s.shape.text)
		if err != nil {
			return nil, 0, err
		}
		root, _ := parseTree(serialized) // that it has none is remembered too
		return root, treeFactor * len(serialized), nil
	})
	if err == nil && s.root == nil {
		return errNotParsed
	}
	return err
}
