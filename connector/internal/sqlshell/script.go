package sqlshell

// Divides a QUERY or a script as DuckDB's shell does, and checks its statements before DuckDB gets them.

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"iter"
	"slices"
	"strings"

	"nyala/connector/internal/gateway/dialect"
)

// piece is what DuckDB's shell runs at once: a dot command such as .mode, or some statements.
type piece struct {
	text      string
	isCommand bool
	sql       dialect.Statement // the tokens of all its statements, with the semicolons
}

// queryPiece returns the piece for a QUERY.
func queryPiece(query string) (piece, error) {
	if strings.HasPrefix(query, ".") {
		return piece{text: query, isCommand: true}, nil
	}
	sql, err := dialect.Tokenize(query)
	return piece{text: query, sql: sql}, usageErrorOf(err)
}

// usageErrorOf rejects a text that cannot be checked. It leaves an open quote to DuckDB, which shows its position.
func usageErrorOf(tokenizing error) error {
	if tokenizing == nil || errors.Is(tokenizing, dialect.ErrUnterminated) {
		return nil
	}
	return UsageError(tokenizing.Error())
}

// piecesOf iterates over a script, and stops after an error. It never reads beyond the line that ends a
// piece, because the program that writes the script may wait for a result.
func piecesOf(script io.Reader) iter.Seq2[piece, error] {
	return func(yield func(piece, error) bool) {
		lines := bufio.NewReader(script)
		for {
			p, err := nextPiece(lines)
			if err != nil && err != io.EOF {
				yield(piece{}, err)
				return
			}
			if !yield(p, nil) || err == io.EOF {
				return
			}
		}
	}
}

// nextPiece reads up to a line that ends with a statement's semicolon. A line without SQL is a piece of its
// own if no statement has begun. The last piece comes with io.EOF.
func nextPiece(lines *bufio.Reader) (p piece, _ error) {
	var text strings.Builder
	tokenized := 0 // the length of the text whose tokens are in p
	for {
		line, readErr := lines.ReadString('\n')
		isFirst := text.Len() == 0
		if isFirst && (strings.HasPrefix(line, ".") || strings.HasPrefix(line, "#")) { // the shell ignores the latter
			return piece{text: line, isCommand: line[0] == '.'}, readErr
		}

		// Inside a long string or comment, most lines cannot end the piece. Trying each would take quadratic time.
		isInside := tokenized < text.Len()
		text.WriteString(line)
		p.text = text.String()
		if isInside && readErr == nil && !strings.Contains(line, ";") && !strings.Contains(line, "*/") {
			continue
		}

		sql, err := dialect.Tokenize(p.text[tokenized:])
		if rejected := usageErrorOf(err); rejected != nil {
			return piece{}, rejected
		}
		if len(sql) > 0 {
			sql[0].Space = "\n"
		}
		if err == nil {
			p.sql, tokenized = append(p.sql, sql...), len(p.text)
		}
		isComplete := err == nil && (len(p.sql) == 0 || p.sql[len(p.sql)-1].Is(";"))
		if isComplete || readErr != nil {
			return p, readErr
		}
	}
}

// checker examines the pieces of one session, in their order.
type checker struct {
	// named has the tables that the pieces so far have named. They may have created views of them.
	named, unnamed []jsonTable
	warnings       io.Writer
	sawCommand     bool
}

// check rejects a lookup that is certainly compared as JSON, and warns of the others.
//
// What the gateway rejects is only a warning here. Released scripts have such statements, and may apply them
// to a database of their own.
func (c *checker) check(p piece) error {
	c.sawCommand = c.sawCommand || p.isCommand
	if err := p.sql.Check(); err != nil {
		fmt.Fprintln(c.warnings, "warning:", err)
	}

	c.unnamed = slices.DeleteFunc(c.unnamed, func(t jsonTable) bool {
		isNamed := mayName(p.sql, t.name)
		if isNamed {
			c.named = append(c.named, t)
		}
		return isNamed
	})
	for _, l := range comparedLookups(p.sql, c.named) {
		if l.isCertain {
			return UsageError(l.advice())
		}
		fmt.Fprintln(c.warnings, "warning:", l.advice())
	}
	return nil
}

// pass writes each piece of a script once it is checked.
func (c *checker) pass(to io.Writer, script io.Reader) error {
	for p, err := range piecesOf(script) {
		if err == nil {
			err = c.check(p)
		}
		if err != nil {
			return err
		}
		if _, err := io.WriteString(to, p.text); err != nil {
			break // DuckDB has exited, and its status is the outcome
		}
	}
	return nil
}
