package where

// Row comparisons, such as (a, b) > (7, 114). The parser expands them to tests of single columns.

import "strings"

// tupleMax is the width of a row comparison, whose expansion grows with its square.
const tupleMax = 16

// tupleColumns parses the left side of a row comparison after its opening parenthesis. It consumes
// nothing unless a column and a comma follow.
func (p *parser) tupleColumns() (columns []Operand, err error) {
	for at := p.at; ; {
		column, err := p.left()
		p.space()
		more := err == nil && p.symbol(",")
		switch {
		case !more && columns == nil:
			p.at = at
			return nil, nil
		case err != nil:
			return nil, err
		case len(columns) == tupleMax || p.nested+4 > nestingMax: // the expansion has parentheses of its own
			return nil, p.fail(column.At, "want at most %d columns in a row, within fewer than %d parentheses", tupleMax, nestingMax-4)
		}
		columns = append(columns, column)
		if !more && p.symbol(")") {
			return columns, nil
		} else if !more {
			return nil, p.fail(p.at, "want a comma, or ) at the end of the columns")
		}
	}
}

// tupleTest parses what follows the columns of a row comparison.
func (p *parser) tupleTest(columns []Operand) (*Node, error) {
	p.space()
	at := p.at
	op, negated, _ := p.operator()
	if mirrored[op] != "" {
		return p.tuple(op, columns)
	}
	p.space()
	if op != In || !p.symbol("(") {
		return nil, p.fail(at, "want one of = != < <= > >= in ((..), (..)) after a row of columns, as in: (a, b) > (7, 114)")
	}
	var rows []*Node
	for more := true; more; more = p.symbol(",") {
		row, err := p.tuple(Equal, columns)
		if err != nil {
			return nil, err
		}
		rows = append(rows, row)
		p.space()
	}
	if !p.symbol(")") {
		return nil, p.fail(p.at, "want a comma, or ) at the end of the list")
	}
	if negated {
		return &Node{Op: Not, Args: []*Node{combine(Or, rows)}}, nil
	}
	return combine(Or, rows), nil
}

// tuple parses a row of values, and returns the comparison of the columns with it.
func (p *parser) tuple(op Op, columns []Operand) (*Node, error) {
	p.space()
	at := p.at
	var values []Operand
	if strings.HasPrefix(p.rest(), "(") {
		var err error
		if values, err = p.list(); err != nil {
			return nil, err
		}
	}
	if len(values) != len(columns) {
		return nil, p.fail(at, "want %d values in parentheses, one for each column", len(columns))
	}

	equal := make([]*Node, len(columns))
	for i := range columns {
		equal[i] = comparison(columns[i], Equal, values[i])
		if equal[i].Values[0].Null {
			equal[i].Op = In // unknown, as in SQL, whereas = null means is null
		}
	}

	n := &Node{Op: And, Args: equal, tuple: columns}
	switch op {
	case Equal:
		return n, nil
	case NotEqual:
		return &Node{Op: Not, Args: []*Node{n}}, nil
	}

	// The first column that differs decides: (a, b) <= (1, 2) is a < 1 or (a = 1 and b <= 2). So
	// only the last column may be equal.
	n.Op, n.Args = Or, nil
	for i := range columns {
		decides := op
		if i < len(columns)-1 {
			decides = op[:1] // < or >
		}
		n.Args = append(n.Args, combine(And, append(equal[:i:i], comparison(columns[i], decides, values[i]))))
	}
	return n, nil
}
