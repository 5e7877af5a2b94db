package yamldoc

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

// Kind is the type of a YAML node.
type Kind int

const (
	KindText   Kind = iota
	KindNumber      // unquoted
	KindBool        // unquoted
	KindNull        // nothing, ~ or null
	KindList
	KindMapping
	KindRejected // an error was reported; report nothing more about it
)

// Node is a value in the file, with its position. Callers see YAML only through it.
type Node struct {
	Kind    Kind
	At      Position
	Text    string // of a scalar, with quotes and escapes removed
	Quoted  bool   // or a block scalar
	Entries []Entry
	Items   []*Node
}

// Entry is a key and its value in a mapping, in file order. Keys may repeat.
type Entry struct {
	Key   *Node
	Value *Node
}

// parseYAML returns the text's only document, or nil after reporting an error. An empty document is
// a node of KindNull.
func parseYAML(src *Source, text string, report func(Position, Problem)) *Node {
	file, err := parseProtected(src, text)
	if early, ok := errors.AsType[tokenError](err); ok {
		report(early.at, early.Problem)
		return nil
	}
	if err != nil {
		at, p := syntaxError(src, err)
		report(at, p)
		return nil
	}
	c := converter{src: src, report: report}
	var root *Node
	for _, document := range file.Docs {
		switch {
		case document.Body == nil || document.Body.Type() == ast.CommentType:
		case root != nil:
			at := c.position(document.Start, "")
			c.report(at, Problem{Message: "got a second document, want one per file",
				Hint: "remove this line, and combine the two documents"})
			return nil
		default:
			root = c.node(document.Body)
		}
	}
	if root == nil {
		root = &Node{Kind: KindNull, At: Position{File: src.Name, Line: 1, Column: 1, Width: 1}}
	}
	return root
}

// parseProtected recovers from the panics that malformed input can cause in the YAML library.
func parseProtected(src *Source, text string) (file *ast.File, err error) {
	defer func() {
		if r := recover(); r != nil {
			file, err = nil, fmt.Errorf("the YAML parser failed: %v", r)
		}
	}()
	tokens := lexer.Tokenize(text)
	if at, p := checkShape(tokens); at != nil {
		return nil, tokenError{p, converter{src: src}.position(at, "")}
	}
	if at, p := findSpecialSpace(src, tokens); p.Message != "" {
		return nil, tokenError{p, at}
	}
	return parser.Parse(tokens, 0, parser.AllowDuplicateMapKey())
}

// tokenError is a problem that is found before the tokens are parsed.
type tokenError struct {
	Problem
	at Position
}

// converter turns the library's tree into ours.
type converter struct {
	src    *Source
	report func(Position, Problem)
}

func (c converter) node(n ast.Node) *Node {
	switch n := n.(type) {
	case *ast.MappingNode:
		m := &Node{Kind: KindMapping, At: c.position(n.GetToken(), "")}
		for _, value := range n.Values {
			m.Entries = append(m.Entries, c.entry(value))
		}
		if !n.IsFlowStyle && len(m.Entries) > 0 {
			m.At = m.Entries[0].Key.At
		}
		return m
	case *ast.MappingValueNode:
		e := c.entry(n)
		return &Node{Kind: KindMapping, At: e.Key.At, Entries: []Entry{e}}
	case *ast.SequenceNode:
		l := &Node{Kind: KindList, At: c.position(n.GetToken(), "")}
		for _, value := range n.Values {
			l.Items = append(l.Items, c.node(value))
		}
		return l
	case *ast.LiteralNode:
		return &Node{Kind: KindText, At: c.position(n.GetToken(), ""), Text: unmask(n.Value.Value), Quoted: true}
	case *ast.NullNode:
		at := c.position(n.GetToken(), n.GetToken().Value)
		return &Node{Kind: KindNull, At: at}
	case *ast.StringNode:
		return c.scalar(KindText, n)
	case *ast.BoolNode:
		return c.scalar(KindBool, n)
	case *ast.IntegerNode, *ast.FloatNode, *ast.InfinityNode, *ast.NanNode:
		return c.scalar(KindNumber, n)
	}
	return c.reject(n)
}

func (c converter) scalar(k Kind, n ast.Node) *Node {
	tk := n.GetToken()
	quoted := tk.Type == token.SingleQuoteType || tk.Type == token.DoubleQuoteType
	plain := tk.Value
	if quoted {
		plain = ""
	}
	return &Node{Kind: k, At: c.position(tk, plain), Text: unmask(tk.Value), Quoted: quoted}
}

func (c converter) entry(n *ast.MappingValueNode) Entry {
	e := Entry{Key: c.key(n.Key)}
	if n.Value == nil {
		e.Value = &Node{Kind: KindNull}
	} else {
		e.Value = c.node(n.Value)
	}
	// An absent value has no position of its own, so errors point to its key.
	if e.Value.Kind == KindNull && (e.Value.At.Line != e.Key.At.Line || n.Value.GetToken().Type == token.ImplicitNullType) {
		e.Value.At = e.Key.At
	}
	return e
}

func (c converter) key(n ast.MapKeyNode) *Node {
	switch n.(type) {
	case nil:
		return &Node{Kind: KindRejected}
	case *ast.StringNode, *ast.BoolNode, *ast.IntegerNode, *ast.FloatNode, *ast.InfinityNode, *ast.NanNode, *ast.NullNode:
		return c.scalar(KindText, n)
	}
	return c.reject(n)
}

// reject reports a YAML feature that a configuration may not use.
func (c converter) reject(n ast.Node) *Node {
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
	at := c.position(n.GetToken(), "")
	c.report(at, Problem{Message: "got " + what + ", which is not supported", Hint: hint})
	return &Node{Kind: KindRejected, At: at}
}

// position returns a token's position. text is the still-masked value of an unquoted token, or "".
func (c converter) position(tk *token.Token, text string) Position {
	at := Position{File: c.src.Name, Line: 1, Column: 1, Width: 1}
	if tk == nil || tk.Position == nil {
		return at
	}
	at.Line = min(max(1, tk.Position.Line), len(c.src.Lines))
	line := c.src.Lines[at.Line-1]
	at.Column = min(max(1, tk.Position.Column), len(line)+1)
	at = c.correctPosition(at, text)
	at.Width = tokenWidth(c.src.Lines[at.Line-1][at.Column-1:], text)
	return at
}

// correctPosition corrects the position of unquoted text by searching for its first word. The
// library counts trailing spaces as if they preceded the text, and may report multi-line text at
// its last line.
func (c converter) correctPosition(at Position, text string) Position {
	words := strings.Fields(unmask(text))
	line := c.src.Lines[at.Line-1]
	if len(words) == 0 || strings.HasPrefix(string(line[at.Column-1:min(len(line), at.Column-1+len(words[0]))]), words[0]) {
		return at
	}
	rest := string(line[at.Column-1:])
	end := min(len(line), at.Column-1+utf8.RuneCountInString(words[0]))
	for i := at.Line; i > 0; i-- {
		before := string(c.src.Lines[i-1][:end])
		if start := strings.LastIndex(before, words[0]); start >= 0 {
			at.Line, at.Column = i, utf8.RuneCountInString(before[:start])+1
			return at
		}
		if start := strings.Index(rest, words[0]); i == at.Line && start >= 0 {
			at.Column += utf8.RuneCountInString(rest[:start])
			return at
		}
		if i > 1 {
			end = len(c.src.Lines[i-2])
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

// syntaxErrors maps the YAML library's error messages to clearer ones. Messages that are not listed
// are passed through.
var syntaxErrors = map[string]Problem{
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

// syntaxError converts the library's error to a problem with a position.
func syntaxError(src *Source, err error) (Position, Problem) {
	c := converter{src: src}
	var syntax yaml.Error
	if !errors.As(err, &syntax) || syntax.GetToken() == nil {
		return Position{File: src.Name}, Problem{Message: "invalid YAML: " + unmask(err.Error())}
	}
	message := unmask(syntax.GetMessage())
	at := c.position(syntax.GetToken(), "")
	p, known := syntaxErrors[message]
	switch {
	case message == "mapping value is not allowed in this context":
		at, p = c.secondColon(at)
	case message == "',' or ']' must be specified", message == "',' or '}' must be specified":
		p = c.notClosed(at)
	case strings.HasPrefix(message, "found invalid tag character"):
		p = Problem{"got a tag (!), which is not supported", "text that begins with ! needs quotes"}
	case strings.HasSuffix(message, "is a reserved character"):
		p = Problem{Message: fmt.Sprintf("a value cannot begin with %s", string(src.Lines[at.Line-1][at.Column-1:][:1])),
			Hint: "put it in quotes"}
	case strings.HasPrefix(message, "found unknown escape character"):
		p = Problem{Message: "got " + strings.TrimPrefix(message, "found "),
			Hint: `in double quotes write \\ for a backslash, or use single quotes`}
	case !known:
		p = Problem{Message: "invalid YAML: " + message}
	}
	switch line := string(src.Lines[at.Line-1]); {
	case p.Hint != "":
	case strings.Contains(line, "${") && !referencePattern.MatchString(line):
		p.Hint = "the reference ${ in this line is not closed"
	}
	// The parser stops at the first error, so this is the only one that the user sees.
	p.Hint = strings.TrimPrefix(p.Hint+"; nothing else could be checked", "; ")
	return at, p
}

// notClosed explains a position inside [ ] or { } where a comma or a closing bracket is expected.
func (c converter) notClosed(at Position) Problem {
	type bracket struct {
		r    rune
		line int
	}
	var open []bracket
	for i, line := range c.src.Lines[:at.Line] {
		if i == at.Line-1 {
			line = line[:at.Column-1]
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
		return Problem{"a bracket is not closed, or a comma is missing before this", ""}
	}
	last := open[len(open)-1]
	return Problem{fmt.Sprintf("the %c on line %d is not closed, or a comma is missing before this", last.r, last.line), ""}
}

// secondColon explains a value that contains ": ", either on its own line or on the next line,
// which continues the value if it is indented deeper. The library reports only the value's
// position.
func (c converter) secondColon(at Position) (Position, Problem) {
	line := c.src.Lines[at.Line-1]
	value := string(line[at.Column-1:])
	if i := strings.Index(value, ": "); i >= 0 || strings.HasSuffix(value, ":") {
		if i < 0 {
			i = len(value) - 1
		}
		at.Column += utf8.RuneCountInString(value[:i])
		return at, Problem{Message: "got a second colon on one line", Hint: "put the value in quotes, or the second key on its own line"}
	}
	for i := at.Line; i < len(c.src.Lines); i++ {
		text := string(c.src.Lines[i])
		if trimmed := strings.TrimLeft(text, " "); trimmed != "" && trimmed[0] != '#' {
			at.Line, at.Column = i+1, len(text)-len(trimmed)+1
			return at, syntaxErrors["value is not allowed in this context. map key-value is pre-defined"]
		}
	}
	return at, Problem{Message: "got a colon at the end of a value", Hint: "put the value in quotes"}
}
