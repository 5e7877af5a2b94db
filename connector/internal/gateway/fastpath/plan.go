package fastpath

// A plan: the request to a node, and what becomes of its response.

import (
	"net/url"
	"slices"
	"strings"

	"nyala/connector/internal/gateway/dialect"
	"nyala/store/schema"
)

// Plan is the fast path of one statement with its arguments.
type Plan struct {
	Table   string
	Request url.Values    // the parameters of GET /api/v1/tables/TABLE/select
	Query   dialect.Query // the statement, as DuckDB would have run it

	keys, aggregates []*field // the fields of the response, in this order; those of rows are keys
	zone             *zone    // of the buckets; nil for rows

	// Either the result's columns are fields, or DuckDB finishes a statement in which ownTable stands for the response.
	outputs       []output
	order         []sortField
	offset, limit int // a limit of -1 means none
	finishing     dialect.Statement
	groupsMax     int // of a response that DuckDB finishes; 0 means as many as a node returns

	shape string // of the statement
}

// field is a column of the node's response.
type field struct {
	term   string         // in the node's syntax
	column *schema.Column // of its values, unless they are counts or sums
	typ    dialect.Type   // in DuckDB
	bucket bucket
	name   string // in the table that DuckDB finishes with

	isProperty bool
}

// output is a column of the result.
type output struct {
	dialect.Column
	field *field
}

type sortField struct {
	field                  *field
	descending, nullsFirst bool
}

func (s *selection) newPlan() *Plan {
	return &Plan{Table: s.table.name, Request: url.Values{"schema": {s.table.tag}}, limit: -1, shape: s.shape.text}
}

// NeedsDuckDB reports whether DuckDB finishes the statement.
func (p *Plan) NeedsDuckDB() bool { return p.finishing != nil }

// Columns returns the result's columns as DuckDB would describe them, unless the plan needs DuckDB.
func (p *Plan) Columns() []dialect.Column {
	columns := make([]dialect.Column, len(p.outputs))
	for i, o := range p.outputs {
		columns[i] = o.Column
	}
	return columns
}

// String describes the request for users, with a line for each parameter.
func (p *Plan) String() string {
	lines := []string{"Table: " + p.Table}
	for _, name := range strings.Fields("columns where group_by aggregate time_zone order sort limit") {
		if values := p.Request[name]; len(values) > 0 {
			lines = append(lines, "  "+name+": "+strings.Join(values, ", "))
		}
	}
	return strings.Join(lines, "\n")
}

func (p *Plan) fields() []*field { return slices.Concat(p.keys, p.aggregates) }

// add returns the field of a list that has the same term as another, which it appends if there is none.
func add(fields *[]*field, f *field) *field {
	for _, known := range *fields {
		if known.term == f.term {
			return known
		}
	}
	*fields = append(*fields, f)
	return f
}

func termsOf(fields []*field) (terms []string) {
	for _, f := range fields {
		terms = append(terms, f.term)
	}
	return terms
}
