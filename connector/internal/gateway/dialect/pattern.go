package dialect

// Regular expressions, which DuckDB reads in RE2's syntax.

import (
	"strings"
)

// letterClasses has PostgreSQL's classes of letters. RE2's have only those of ASCII.
var letterClasses = map[string]string{
	`\w`: `\pL\p{Nd}_`, "[:word:]": `\pL\p{Nd}_`, "[:alpha:]": `\pL`, "[:alnum:]": `\pL\p{Nd}`, "[:upper:]": `\p{Lu}`, "[:lower:]": `\p{Ll}`,
}

// pattern translates a constant regular expression.
func (a *adapter) pattern(v *value) *value {
	v = a.coerce(v, Text)
	if v.constant == nil {
		return v
	}

	var translated strings.Builder
	inBrackets := false
	for rest := v.text(); rest != ""; {
		piece := firstPiece(rest, inBrackets)
		rest = rest[len(piece):]

		switch {
		case inBrackets && letterClasses[piece] != "":
			piece = letterClasses[piece]
		case inBrackets:
			inBrackets = piece != "]"
		case piece[0] == '[':
			inBrackets = true
		default:
			piece = a.escapeOutsideBrackets(piece)
		}
		translated.WriteString(piece)
	}
	return a.coerce(quoted(translated.String()), Text)
}

// firstPiece returns an escape, a class such as [:alpha:], the opening of brackets, or a byte.
func firstPiece(pattern string, inBrackets bool) string {
	switch {
	case pattern[0] == '\\':
		return pattern[:min(2, len(pattern))]
	case inBrackets && strings.HasPrefix(pattern, "[:"):
		const classLengthMax = len("[:xdigit:]")
		return pattern[:strings.Index(pattern[:min(classLengthMax, len(pattern))], ":]")+2]
	case !inBrackets && pattern[0] == '[':
		// A closing bracket is an ordinary character at the start.
		rest := strings.TrimPrefix(strings.TrimPrefix(pattern[1:], "^"), "]")
		return pattern[:len(pattern)-len(rest)]
	}
	return pattern[:1]
}

func (a *adapter) escapeOutsideBrackets(piece string) string {
	switch {
	case piece == `\w`:
		return "[" + letterClasses[`\w`] + "]"
	case piece == `\W`:
		return "[^" + letterClasses[`\w`] + "]"
	case piece == `\Z`:
		return `\z`
	case piece == `\b` && a.isEdition2:
		return `\x08`
	case piece == `\B` && a.isEdition2:
		return `\\`
	}
	return piece
}

func (a *adapter) patternCall(c *call) *value {
	if !strings.HasPrefix(c.name, "regexp_") || len(c.arguments) < 2 {
		return nil
	}
	content := a.coerce(c.first(), Text)

	switch {
	case c.name == "regexp_replace" && (len(c.arguments) == 3 || len(c.arguments) == 4):
		return a.replaceMatches(c)
	case c.is(2, "regexp_like"):
		return infix(content.grouped(), "~", a.pattern(c.arguments[1]).grouped(), Boolean).grouped()
	case c.is(2, "regexp_substr"):
		return content.with("(regexp_extract_all("+content.sql+", "+a.pattern(c.arguments[1]).sql+", 0, 's')[1])", Text)
	case c.is(2, "regexp_count"):
		return content.with("len(regexp_extract_all("+content.sql+", "+a.pattern(c.arguments[1]).sql+", 0, 's'))", Bigint).castTo(Integer)
	case c.is(2, "regexp_split_to_array", "regexp_split_to_table"):
		c.arguments = []*value{content, a.pattern(c.arguments[1])}
	case c.name == "regexp_matches" && a.isEdition2:
		return a.reject("regexp_matches is not supported: test for a match with ~, or get it with substring(x FROM pattern)")
	}
	return nil
}

// replacements has the escapes of regexp_replace's third argument that differ.
var replacements = strings.NewReplacer(`\\`, `\\`, `\&`, `\0`)

func (a *adapter) replaceMatches(c *call) *value {
	for i, v := range c.arguments {
		c.arguments[i] = a.coerce(v, Text)
	}
	c.arguments[1] = a.pattern(c.arguments[1])
	if replacement := c.arguments[2]; replacement.constant != nil {
		c.arguments[2] = quoted(replacements.Replace(replacement.text()))
	}

	// Unless a flag says otherwise, a dot also matches a line break.
	if len(c.arguments) == 3 {
		c.arguments = append(c.arguments, quoted(""))
	}
	if flags := c.arguments[3]; flags.constant != nil && a.isEdition2 {
		c.arguments[3] = quoted("s" + flags.text())
	}
	return c.as(c.name, Text)
}
