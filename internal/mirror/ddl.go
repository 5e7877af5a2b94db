package mirror

// The statements of MySQL, MariaDB and TiDB that change rows without an event for each.
//
// This is not a parser of SQL. The source has accepted the statement, so the first words of each
// clause suffice, and a grammar would reject the dialects that it does not know.

import (
	"regexp"
	"slices"
	"strings"
)

// ChangesOfDDL lists the effects of a statement. database is that of its unqualified names.
func ChangesOfDDL(sql, database string) (changes []Change) {
	clauses, database := withoutPrefix(clausesOf(sql), database)
	first := &clauses[0]
	add := func(kind Kind, c *clause) { changes = append(changes, Change{Kind: kind, Table: c.table(database)}) }
	switch {
	case first.take("DROP DATABASE", "DROP SCHEMA", "CREATE OR REPLACE DATABASE"):
		return []Change{{Kind: DroppedDatabase, Table: first.name()}}
	case first.take("CREATE OR REPLACE TABLE"):
		add(DroppedTable, first)
	case first.take("DROP TABLE", "DROP TABLES"):
		for _, c := range clauses {
			add(DroppedTable, &c)
		}
	case first.take("RENAME TABLE", "RENAME TABLES"):
		for _, c := range clauses {
			add(RenamedTable, &c)
			c.skipPast("TO")
			add(RenamedTable, &c)
		}
	case first.take("ALTER"):
		first.take("ONLINE", "OFFLINE")
		ignores := first.take("IGNORE") // it deletes the rows that violate a new key
		if !first.take("TABLE") {
			return nil
		}
		table := first.table(database)
		for _, c := range clauses {
			if ignores && c.has("UNIQUE", "ADD PRIMARY") {
				changes = append(changes, Change{Kind: ReplacedRows, Table: table})
			}
			changes = append(changes, c.alteration(table, database)...)
		}
	}
	return changes
}

// withoutPrefix removes "USE database;" and MariaDB's "SET STATEMENT ... FOR" from the start of a statement.
func withoutPrefix(clauses []clause, database string) ([]clause, string) {
	if clauses[0].take("USE") {
		database = clauses[0].name()
		clauses[0].take(";")
	}
	if clauses[0].take("SET STATEMENT") {
		for !clauses[0].skipPast("FOR") && len(clauses) > 1 {
			clauses = clauses[1:]
		}
	}
	return clauses, database
}

// alteration lists the effects of one clause of ALTER TABLE.
func (c *clause) alteration(table, database string) (changes []Change) {
	switch {
	case c.take("DROP PARTITION", "TRUNCATE PARTITION", "FIRST PARTITION", "DISCARD", "IMPORT"):
		return []Change{{Kind: ReplacedRows, Table: table}}
	case c.has("EXCHANGE PARTITION", "CONVERT PARTITION", "CONVERT TABLE"):
		c.skipPast("TABLE")
		return []Change{{Kind: ReplacedRows, Table: table}, {Kind: ReplacedRows, Table: c.table(database)}}
	case c.take("RENAME COLUMN", "CHANGE COLUMN", "CHANGE"):
		from := c.name()
		c.take("TO")
		if from != c.name() {
			return []Change{{Kind: RenamedColumn, Table: table, Columns: from}}
		}
	case c.take("RENAME INDEX", "RENAME KEY"):
	case c.take("RENAME TO", "RENAME AS", "RENAME"):
		return []Change{{Kind: RenamedTable, Table: table}, {Kind: RenamedTable, Table: c.table(database)}}
	case c.take("ADD COLUMN", "ADD"):
		columns := []clause{*c}
		if len(*c) > 0 && (*c)[0].inner != nil {
			columns = (*c)[0].inner
		}
		for _, column := range columns {
			kind := ReaddedColumn
			if column.fillsColumn() {
				kind = FilledColumn
			}
			if column.isColumn() {
				changes = append(changes, Change{Kind: kind, Table: table, Columns: column.name()})
			}
		}
	case c.take("DROP COLUMN", "DROP"):
		if c.isColumn() {
			return []Change{{Kind: DroppedColumn, Table: table, Columns: c.name()}}
		}
	}
	return changes
}

// isColumn reports whether what follows ADD or DROP is a column.
func (c clause) isColumn() bool {
	return !c.take("INDEX", "KEY", "UNIQUE", "PRIMARY", "FOREIGN", "CONSTRAINT", "CHECK", "FULLTEXT", "SPATIAL", "PARTITION",
		"SYSTEM VERSIONING", "PERIOD FOR")
}

// fillsColumn reports whether an added column is not null in the existing rows.
func (c clause) fillsColumn() bool {
	c.name()
	return c.has("NOT NULL", "AUTO_INCREMENT", "SERIAL", "AS", "PRIMARY") || (c.has("DEFAULT") && !c.has("DEFAULT NULL"))
}

// token is a word, a quoted text with its quotes, a sign, or all that is in parentheses.
type token struct {
	text  string
	inner []clause
}

// clause is the tokens between two commas.
type clause []token

// tokenPattern captures all but comments. The content of /*! */ is executed, so it is not a comment.
var tokenPattern = regexp.MustCompile(`(?s)/\*M?!\d*|\*/|/\*.*?\*/|(?:--\s|#)[^\n]*|` +
	"((?:`[^`]*`)+|" + `(?:'(?:[^'\\]|\\.)*')+|(?:"(?:[^"\\]|\\.)*")+|[\w$[:^ascii:]]+|\S)`)

// statementBytesMax bounds the memory for tokens. A statement on 4,096 columns is shorter.
const statementBytesMax = 512 << 10

// clausesOf returns at least one clause. It is empty unless the statement is DDL.
func clausesOf(sql string) []clause {
	levels := [][]clause{{nil}} // one more than there are open parentheses
	add := func(t token) {
		level := levels[len(levels)-1]
		level[len(level)-1] = append(level[len(level)-1], t)
	}
	sql = sql[:min(len(sql), statementBytesMax)]
	if !ddlWord.MatchString(sql) { // Canal may also send the text of each INSERT
		return levels[0]
	}
	for _, match := range tokenPattern.FindAllStringSubmatch(sql, -1) {
		switch text, top := match[1], len(levels)-1; {
		case text == "":
		case text == "(":
			levels = append(levels, []clause{nil})
		case text == ")" && top > 0:
			inner := levels[top]
			levels = levels[:top]
			add(token{inner: inner})
		case text == ",":
			levels[top] = append(levels[top], nil)
		default:
			add(token{text: text})
		}
	}
	return levels[0]
}

var ddlWord = regexp.MustCompile(`(?i)^\s*([/#-]|alter|create|drop|rename|set|use)`)

// take removes the first of some phrases with which the clause starts, and reports whether there is one.
func (c *clause) take(phrases ...string) bool {
	is := func(t token, word string) bool { return strings.EqualFold(t.text, word) }
	for _, phrase := range phrases {
		if words := strings.Fields(phrase); len(*c) >= len(words) && slices.EqualFunc((*c)[:len(words)], words, is) {
			*c = (*c)[len(words):]
			return true
		}
	}
	return false
}

// skipPast is take for a phrase anywhere in the clause.
func (c *clause) skipPast(phrases ...string) bool {
	for ; len(*c) > 0; *c = (*c)[1:] {
		if c.take(phrases...) {
			return true
		}
	}
	return false
}

func (c clause) has(phrases ...string) bool { return c.skipPast(phrases...) }

// name removes an identifier, and returns it without its quotes.
func (c *clause) name() string {
	c.take("IF EXISTS", "IF NOT EXISTS")
	if len(*c) == 0 {
		return ""
	}
	text := (*c)[0].text
	*c = (*c)[1:]
	if len(text) > 1 && (text[0] == '`' || text[0] == '"') {
		return strings.ReplaceAll(text[1:len(text)-1], text[:1]+text[:1], text[:1])
	}
	return text
}

// table removes a table's name and its lock timeout, and returns the name with its database.
func (c *clause) table(database string) string {
	name := c.name()
	if c.take(".") {
		database, name = name, c.name()
	}
	if !c.take("NOWAIT") && c.take("WAIT") {
		c.name()
	}
	return database + "." + name
}
