package configs

// The adapter for the YAML library. It converts to one node type and rejects unsupported YAML.

import (
	"errors"
	"fmt"
	"strings"
	"unicode/utf8"

	yaml "github.com/goccy/go-yaml"
	"github.com/goccy/go-yaml/ast"
	"github.com/goccy/go-yaml/lexer"
	"github.com/goccy/go-yaml/parser"
	"github.com/goccy/go-yaml/token"
)

// kind is the type of a YAML node.
type kind int

const (
	kindText   kind = iota
	kindNumber      // unquoted
	kindBool        // unquoted
	kindNull        // nothing, ~ or null
	kindList
	kindMapping
	kindRejected // an error was reported; report nothing more about it
)

// node is a value in the file, with its position. The rest of the package sees YAML only through
// it.
type node struct {
	kind    kind
	at      place
	text    string // of a scalar, with quotes and escapes removed
	quoted  bool   // or a block scalar
	entries []entry
	items   []*node
}

// entry is a key and its value in a mapping, in file order. Keys may repeat.
type entry struct {
	key   *node
	value *node
}

// parseYAML returns the text's only document, or nil after reporting an error. An empty document is
// a node of kindNull.
func parseYAML(src *source, text string, report func(place, problem)) *node {
	file, err := parseProtected(text)
	if costly, ok := errors.AsType[shapeError](err); ok {
		report(converter{src: src}.place(costly.at, ""), costly.problem)
		return nil
	}
	if err != nil {
		at, p := syntaxFault(src, err)
		report(at, p)
		return nil
	}
	c := converter{src: src, report: report}
	var root *node
	for _, document := range file.Docs {
		switch {
		case document.Body == nil || document.Body.Type() == ast.CommentType:
		case root != nil:
			at := c.place(document.Start, "")
			c.report(at, problem{message: "got a second document, want one per file",
				hint: "remove this line, and combine the two documents"})
			return nil
		default:
			root = c.node(document.Body)
		}
	}
	if root == nil {
		root = &node{kind: kindNull, at: place{file: src.name, line: 1, column: 1, width: 1}}
	}
	return root
}

// parseProtected recovers from the panics that malformed input can cause in the YAML library.
func parseProtected(text string) (file *ast.File, err error) {
	defer func() {
		if r := recover(); r != nil {
			file, err = nil, fmt.Errorf("the YAML parser failed: %v", r)
		}
	}()
	tokens := lexer.Tokenize(text)
	if at, p := checkShape(tokens); at != nil {
		return nil, shapeError{p, at}
	}
	return parser.Parse(tokens, 0, parser.AllowDuplicateMapKey())
}

// shapeError is a finding of checkShape.
type shapeError struct {
	problem
	at *token.Token
}

// converter turns the library's tree into ours.
type converter struct {
	src    *source
	report func(place, problem)
}

func (c converter) node(n ast.Node) *node {
	switch n := n.(type) {
	case *ast.MappingNode:
		m := &node{kind: kindMapping, at: c.place(n.GetToken(), "")}
		for _, value := range n.Values {
			m.entries = append(m.entries, c.entry(value))
		}
		if !n.IsFlowStyle && len(m.entries) > 0 {
			m.at = m.entries[0].key.at
		}
		return m
	case *ast.MappingValueNode:
		e := c.entry(n)
		return &node{kind: kindMapping, at: e.key.at, entries: []entry{e}}
	case *ast.SequenceNode:
		l := &node{kind: kindList, at: c.place(n.GetToken(), "")}
		for _, value := range n.Values {
			l.items = append(l.items, c.node(value))
		}
		return l
	case *ast.LiteralNode:
		return &node{kind: kindText, at: c.place(n.GetToken(), ""), text: unmask(n.Value.Value), quoted: true}
	case *ast.NullNode:
		at := c.place(n.GetToken(), n.GetToken().Value)
		return &node{kind: kindNull, at: at}
	case *ast.StringNode:
		return c.scalar(kindText, n)
	case *ast.BoolNode:
		return c.scalar(kindBool, n)
	case *ast.IntegerNode, *ast.FloatNode, *ast.InfinityNode, *ast.NanNode:
		return c.scalar(kindNumber, n)
	}
	return c.reject(n)
}

func (c converter) scalar(k kind, n ast.Node) *node {
	tk := n.GetToken()
	quoted := tk.Type == token.SingleQuoteType || tk.Type == token.DoubleQuoteType
	plain := tk.Value
	if quoted {
		plain = ""
	}
	return &node{kind: k, at: c.place(tk, plain), text: unmask(tk.Value), quoted: quoted}
}

func (c converter) entry(n *ast.MappingValueNode) entry {
	e := entry{key: c.key(n.Key)}
	if n.Value == nil {
		e.value = &node{kind: kindNull}
	} else {
		e.value = c.node(n.Value)
	}
	// An absent value has no position of its own, so errors point to its key.
	if e.value.kind == kindNull && (e.value.at.line != e.key.at.line || n.Value.GetToken().Type == token.ImplicitNullType) {
		e.value.at = e.key.at
	}
	return e
}

func (c converter) key(n ast.MapKeyNode) *node {
	switch n.(type) {
	case nil:
		return &node{kind: kindRejected}
	case *ast.StringNode, *ast.BoolNode, *ast.IntegerNode, *ast.FloatNode, *ast.InfinityNode, *ast.NanNode, *ast.NullNode:
		return c.scalar(kindText, n)
	}
	return c.reject(n)
}

// reject reports a YAML feature that a configuration may not use.
func (c converter) reject(n ast.Node) *node {
	what := "a YAML feature"
	hint := ""
	switch n.(type) {
	case *ast.AnchorNode:
		what, hint = "an anchor (&)", "write the value where it is used; text that begins with & needs quotes"
	case *ast.AliasNode:
		what, hint = "an alias (*)", "repeat the value here; text that begins with * needs quotes"
	case *ast.MergeKeyNode:
		what, hint = "a merge key (<<)", "repeat the keys here"
	case *ast.TagNode:
		what, hint = "a tag (!)", "text that begins with ! needs quotes"
	case *ast.MappingKeyNode:
		what, hint = "a complex key (?)", "write key: value"
	case *ast.DirectiveNode:
		what = "a directive (%)"
	}
	at := c.place(n.GetToken(), "")
	c.report(at, problem{message: "got " + what + ", which is not supported", hint: hint})
	return &node{kind: kindRejected, at: at}
}

// place returns a token's position. text is the still-masked value of an unquoted token, or "".
func (c converter) place(tk *token.Token, text string) place {
	at := place{file: c.src.name, line: 1, column: 1, width: 1}
	if tk == nil || tk.Position == nil {
		return at
	}
	at.line = min(max(1, tk.Position.Line), len(c.src.lines))
	line := c.src.lines[at.line-1]
	at.column = min(max(1, tk.Position.Column), len(line)+1)
	at = c.realPlace(at, text)
	at.width = tokenWidth(c.src.lines[at.line-1][at.column-1:], text)
	return at
}

// realPlace corrects the position of unquoted text by searching for its first word. The library
// counts trailing spaces as if they preceded the text, and may report multi-line text at its last
// line.
func (c converter) realPlace(at place, text string) place {
	words := strings.Fields(unmask(text))
	line := c.src.lines[at.line-1]
	if len(words) == 0 || strings.HasPrefix(string(line[at.column-1:min(len(line), at.column-1+len(words[0]))]), words[0]) {
		return at
	}
	rest := string(line[at.column-1:])
	end := min(len(line), at.column-1+utf8.RuneCountInString(words[0]))
	for i := at.line; i > 0; i-- {
		before := string(c.src.lines[i-1][:end])
		if start := strings.LastIndex(before, words[0]); start >= 0 {
			at.line, at.column = i, utf8.RuneCountInString(before[:start])+1
			return at
		}
		if start := strings.Index(rest, words[0]); i == at.line && start >= 0 {
			at.column += utf8.RuneCountInString(rest[:start])
			return at
		}
		if i > 1 {
			end = len(c.src.lines[i-2])
		}
	}
	return at
}

// tokenWidth returns the number of characters that a token occupies in rest, the remainder of its
// line.
func tokenWidth(rest []rune, text string) int {
	if len(rest) == 0 {
		return 1
	}
	if quote := rest[0]; quote == '"' || quote == '\'' {
		for i := 1; i < len(rest); i++ {
			switch {
			case quote == '"' && rest[i] == '\\':
				i++
			case rest[i] == quote && quote == '\'' && i+1 < len(rest) && rest[i+1] == quote:
				i++
			case rest[i] == quote:
				return i + 1
			}
		}
		return len(rest)
	}
	width := max(1, utf8.RuneCountInString(text))
	if width > len(rest) { // multi-line text
		return max(1, len([]rune(strings.TrimRight(string(rest), " \t"))))
	}
	return width
}

// syntaxFaults maps the YAML library's error messages to clearer ones. Messages that are not listed
// are passed through.
var syntaxFaults = map[string]problem{
	"non-map value is specified":                         {`want "key: value" here`, "a colon needs a space after it"},
	"sequence end token ']' not found":                   {"this [ is never closed", ""},
	"could not find flow mapping end token '}'":          {"this { is never closed", ""},
	"could not find '[' character corresponding to ']'":  {"this ] has no matching [", ""},
	"could not find '{' character corresponding to '}'":  {"this } has no matching {", ""},
	"could not find end character of double-quoted text": {"this double quote is never closed", ""},
	"could not find end character of single-quoted text": {"this single quote is never closed",
		"inside single quotes, write '' for a quote"},
	"block sequence entries are not allowed in this context": {"a list's first element must start on its own line", ""},
	"value is not allowed in this context": {"this line's indentation matches none of the lines above it",
		""},
	"value is not allowed in this context. map key-value is pre-defined": {"this line is indented deeper than the line above, which " +
		"already has a value", ""},
	"found an invalid key for this map":                            {"a key must be a plain name", ""},
	"found a tab character where an indentation space is expected": {"got a tab, want spaces", "YAML cannot be indented with tabs"},
	"found character '\t' that cannot start any token":             {"got a tab, want spaces", "YAML cannot be indented with tabs"},
	"unexpected scalar value type":                                 {"want a value here", ""},
}

// syntaxFault converts the library's error to a problem with a position.
func syntaxFault(src *source, err error) (place, problem) {
	c := converter{src: src}
	var syntax yaml.Error
	if !errors.As(err, &syntax) || syntax.GetToken() == nil {
		return place{file: src.name}, problem{message: "invalid YAML: " + unmask(err.Error())}
	}
	message := unmask(syntax.GetMessage())
	at := c.place(syntax.GetToken(), "")
	p, known := syntaxFaults[message]
	switch {
	case message == "mapping value is not allowed in this context":
		at, p = c.secondColon(at)
	case message == "',' or ']' must be specified", message == "',' or '}' must be specified":
		p = c.notClosed(at)
	case fencePattern.MatchString(string(src.lines[at.line-1])):
		p = problem{"got a Markdown code fence", "remove everything that is not part of the configuration"}
	case strings.HasPrefix(message, "found invalid tag character"):
		p = problem{"got a tag (!), which is not supported", "text that begins with ! needs quotes"}
	case strings.HasSuffix(message, "is a reserved character"):
		p = problem{message: fmt.Sprintf("a value cannot begin with %s", string(src.lines[at.line-1][at.column-1:][:1])),
			hint: "put it in quotes"}
	case strings.HasPrefix(message, "found unknown escape character"):
		p = problem{message: "got " + strings.TrimPrefix(message, "found "),
			hint: `in double quotes write \\ for a backslash, or use single quotes`}
	case !known:
		p = problem{message: "invalid YAML: " + message}
	}
	switch line := string(src.lines[at.line-1]); {
	case p.hint != "":
	case strings.Contains(line, "${") && !referencePattern.MatchString(line):
		p.hint = "the reference ${ in this line is not closed"
	}
	if i, strange := strangeSign(src.lines[at.line-1]); strange.message != "" {
		at.column, at.width, p = i+1, 1, strange
	}
	// The parser stops at the first error, so this is the only one that the user sees.
	p.hint = strings.TrimPrefix(p.hint+"; nothing else could be checked", "; ")
	return at, p
}

// notClosed explains a position inside [ ] or { } where a comma or a closing bracket is expected.
func (c converter) notClosed(at place) problem {
	type bracket struct {
		r    rune
		line int
	}
	var open []bracket
	for i, line := range c.src.lines[:at.line] {
		if i == at.line-1 {
			line = line[:at.column-1]
		}
		for j, r := range line {
			if r == '#' && (j == 0 || line[j-1] == ' ') {
				break // a comment
			}
			// Quoted brackets are not skipped. They are rare, and at worst the message names the
			// wrong line.
			if r == '[' || r == '{' {
				open = append(open, bracket{r, i + 1})
			} else if (r == ']' || r == '}') && len(open) > 0 {
				open = open[:len(open)-1]
			}
		}
	}
	if len(open) == 0 {
		return problem{"a bracket is not closed, or a comma is missing before this", ""}
	}
	last := open[len(open)-1]
	return problem{fmt.Sprintf("the %c on line %d is not closed, or a comma is missing before this", last.r, last.line), ""}
}

// secondColon explains a value that contains ": ", either on its own line or on the next line,
// which continues the value if it is indented deeper. The library reports only the value's
// position.
func (c converter) secondColon(at place) (place, problem) {
	line := c.src.lines[at.line-1]
	value := string(line[at.column-1:])
	if i := strings.Index(value, ": "); i >= 0 || strings.HasSuffix(value, ":") {
		if i < 0 {
			i = len(value) - 1
		}
		at.column += utf8.RuneCountInString(value[:i])
		return at, problem{message: "got a second colon on one line", hint: "put the value in quotes, or the second key on its own line"}
	}
	for i := at.line; i < len(c.src.lines); i++ {
		text := string(c.src.lines[i])
		if trimmed := strings.TrimLeft(text, " "); trimmed != "" && trimmed[0] != '#' {
			at.line, at.column = i+1, len(text)-len(trimmed)+1
			return at, syntaxFaults["value is not allowed in this context. map key-value is pre-defined"]
		}
	}
	return at, problem{message: "got a colon at the end of a value", hint: "put the value in quotes"}
}
