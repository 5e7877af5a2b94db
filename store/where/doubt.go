package where

// Values that were probably meant as columns, as in entry_page != exit_page.

import (
	"fmt"
	"slices"
	"strings"

	"nyala/store/schema"
)

// Doubt returns an *Error if a value without quotes is also the name of a column, or a path. The
// condition is valid, and takes that value as text. A caller that deletes or skips rows should reject
// it, and one that reads should warn. Only the direct result of a Bind function has a doubt.
func (c *Condition) Doubt() error {
	if c == nil {
		return nil
	}
	return c.doubt
}

// noteDoubt records the first such value. SQL quotes names with " or `, and so do the clients, so a
// value in the same quotes as its column is doubtful too.
func (b *binder) noteDoubt(column Operand, values []Operand) {
	for _, o := range values {
		quote := b.text[o.At]
		quotedAsName := (quote == '"' || quote == '`') && quote == b.text[column.At] && !o.Literal
		if b.doubt == nil && !o.Null && (o.bare || quotedAsName) && b.isColumn(o.Text) {
			b.doubt = b.fail(o, fmt.Errorf("the value is also the name of a column, but a condition cannot compare two columns: "+
				"write %s if you mean that text, or else use SQL", Quote(o.Text)))
		}
	}
}

func (b *binder) isColumn(text string) bool {
	if startsWithDigit(text) {
		return false
	}
	// Resolve builds an error for each other text, which is too slow for a long list of values.
	root := strings.TrimPrefix(text, b.table+".")
	root = root[:strings.IndexAny(root+".", ".[")]
	if !slices.ContainsFunc(b.s.Columns, func(c schema.Column) bool { return strings.EqualFold(c.Name, root) }) {
		return false
	}
	_, err := Resolve(b.table, b.s, text)
	return err == nil
}
