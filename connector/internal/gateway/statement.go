package gateway

// Prepared statements, and the columns that their clients expect.

import (
	"slices"

	"github.com/jackc/pgx/v5/pgproto3"

	"nyala/connector/internal/gateway/dialect"
	"nyala/connector/internal/gateway/pgvalue"
	"nyala/connector/internal/gateway/sqlstate"
)

const (
	heldMax       = 2000     // prepared statements and portals of a session; drivers cache up to 512
	heldBytesMax  = 16 << 20 // of these together
	overheadBytes = 64       // what is counted for a statement, portal, argument or column, besides its text
)

// statement is a prepared statement. No engine knows it, because each execution may borrow another one.
type statement struct {
	text       string // its tokens would take many times the memory
	isQuery    bool
	parameters []uint32 // their types; 0 until the client or describeWithoutArguments has named one
	wrapping   wrapping

	// A driver describes a statement once, and decodes all later results by those columns. So each execution is compared
	// with them. The first description sets these fields.
	columns       []column
	describedWith []dialect.Argument
}

type column struct {
	name string
	pgvalue.Type
}

func newStatement(tokens dialect.Statement, types []uint32) (*statement, error) {
	isQuery, err := classify(tokens)
	return &statement{text: tokens.String(), isQuery: isQuery, parameters: parametersOf(tokens, types)}, err
}

func tokensOf(text string) (dialect.Statement, error) {
	statements, err := split(text)
	if len(statements) == 1 { // a copy would double the memory
		return statements[0], err
	}
	return slices.Concat(statements...), err
}

func (s *statement) size() int {
	size := overheadBytes + len(s.text) + 8*len(s.parameters) + sizeOfArguments(s.describedWith) + s.wrapping.size()
	for _, c := range s.columns {
		size += overheadBytes + len(c.name)
	}
	return size
}

func sizeOfTexts(texts []string) (size int) {
	for _, text := range texts {
		size += overheadBytes + len(text)
	}
	return size
}

func (c *session) statementNamed(name string) (*statement, error) {
	if s := c.statements[name]; s != nil {
		return s, nil
	}
	return nil, sqlstate.Errorf(sqlstate.InvalidStatementName, "prepared statement %.100q does not exist", name)
}

func (c *session) addStatement(name string, s *statement) error {
	if c.statements[name] != nil {
		return sqlstate.Errorf(sqlstate.DuplicateStatement, "prepared statement %.100q already exists", name)
	}
	if err := c.checkHeld(len(name) + s.size()); err != nil {
		return err
	}
	c.statements[name] = s
	return nil
}

func (c *session) closeStatement(name string) { delete(c.statements, name) }

func (c *session) closeStatements() { clear(c.statements) }

// checkHeld returns an error if the session may not hold another statement, portal or description of a size.
func (c *session) checkHeld(size int) error {
	for name, s := range c.statements {
		size += len(name) + s.size()
	}
	for name, p := range c.portals {
		size += len(name) + p.size()
	}
	if size > heldBytesMax || len(c.statements)+len(c.portals) >= heldMax {
		return sqlstate.Errorf(sqlstate.ProgramLimitExceeded,
			"a connection can hold %d prepared statements and portals, of %d MiB together: close some", heldMax, heldBytesMax>>20)
	}
	return nil
}

// recordColumns stores the description that a client gets.
func (c *session) recordColumns(s *statement, columns []column, arguments []dialect.Argument) error {
	described := statement{columns: columns, describedWith: arguments}
	if err := c.checkHeld(described.size()); err != nil {
		return err
	}
	s.columns, s.describedWith = columns, arguments
	return nil
}

func (c *session) describeStatement(name string) error {
	s, err := c.statementNamed(name)
	if err != nil {
		return err
	}
	if s.needsDescription() {
		if err := c.describeWithoutArguments(s); err != nil {
			return err
		}
	}
	columns, err := c.describedColumns(s)
	if err != nil {
		return err
	}
	c.send(&pgproto3.ParameterDescription{ParameterOIDs: s.parameters})
	c.sendColumns(columns, nil)
	return nil
}

func (c *session) sendColumns(columns []column, f formats) {
	if columns == nil {
		c.send(&pgproto3.NoData{})
		return
	}
	fields := make([]pgproto3.FieldDescription, len(columns))
	for i, column := range columns {
		fields[i] = pgproto3.FieldDescription{
			Name: []byte(column.name), DataTypeOID: column.OID, DataTypeSize: column.Size(), TypeModifier: column.Modifier, Format: f.of(i),
		}
	}
	c.send(&pgproto3.RowDescription{Fields: fields})
}
