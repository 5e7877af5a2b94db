//go:build external

package postgres

// Draws statements from testdata/grammar.txt, whose first lines explain its notation.

import (
	"fmt"
	"math/rand/v2"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5/pgtype"

	"nyala/test/internal/rig"
)

// grammar has the symbols by their names.
type grammar map[string]*symbol

type symbol struct {
	name  string
	role  string   // value, aggregate or selectable if a statement can select it by itself, and otherwise empty
	forms []string // each as often as its weight says
}

// phrase is a form of a symbol, with a phrase for each symbol in that form. It never changes, so trees can share it.
type phrase struct {
	symbol *symbol
	form   string
	parts  []*phrase
	alias  int // selects one of the aliases that are in scope for its columns
}

var (
	symbolHeading = regexp.MustCompile(`^\[(\w+)\] ?(\w*)$`)
	formWeight    = regexp.MustCompile(`^(\d+)x (.*)`)
	wordChoice    = regexp.MustCompile(`<[\w .:@-]+(\|[\w .:@-]*)+>`)
	placeholder   = regexp.MustCompile(`<(\$*)([a-z_]+)(?:@([a-z,]+))?>|<=(\d)>|@([a-z]+)`)
)

func readGrammar(file string) grammar {
	g := grammar{}
	var current *symbol
	for line := range strings.SplitSeq(string(rig.Must(os.ReadFile(file))), "\n") {
		if line == "" || line[0] == '#' {
			continue
		}
		if heading := symbolHeading.FindStringSubmatch(line); heading != nil {
			current = &symbol{name: heading[1], role: heading[2]}
			g[current.name] = current
			continue
		}
		for form := range strings.SplitSeq(line, " ; ") {
			weight := 1
			if m := formWeight.FindStringSubmatch(form); m != nil {
				weight, form = rig.Must(strconv.Atoi(m[1])), m[2]
			}
			current.forms = append(current.forms, slices.Repeat([]string{form}, weight)...)
		}
	}
	return g
}

// draw returns a phrase in which at most depth values are nested. Each of them is a mere column more
// often than the one around it, because most expressions that people write are short.
func (g grammar) draw(random *rand.Rand, name string, depth int) *phrase {
	s := g[name]
	if s == nil {
		panic("the grammar lacks the symbol " + name)
	}
	forms := s.forms
	if s.role == "value" {
		if random.IntN(depth*depth+1) == 0 {
			forms = g[name+"_column"].forms
		}
		depth = max(depth-1, 0)
	}

	form := wordChoice.ReplaceAllStringFunc(forms[random.IntN(len(forms))], func(choice string) string {
		words := strings.Split(choice[1:len(choice)-1], "|")
		return words[random.IntN(len(words))]
	})
	p := &phrase{symbol: s, form: form, alias: random.IntN(2)}
	for _, m := range placeholder.FindAllStringSubmatch(form, -1) {
		if m[2] != "" {
			p.parts = append(p.parts, g.draw(random, m[2], depth))
		}
	}
	return p
}

// statement is what a client sends.
type statement struct {
	sql    string
	values []string // of the parameters
	types  []uint32 // of the parameters; 0 leaves a type to the server
}

func (s statement) String() string {
	if s.values == nil {
		return s.sql
	}
	return fmt.Sprintf("%s -- with %q", s.sql, s.values)
}

func (p *phrase) statement() (s statement) {
	s.sql = p.write(&s, nil)
	return s
}

// write returns the phrase's text, and adds its parameters to the statement.
func (p *phrase) write(s *statement, aliases []string) string {
	var text string
	var written []string // the parts so far
	end := 0
	for _, at := range placeholder.FindAllStringIndex(p.form, -1) {
		text += p.form[end:at[0]]
		end = at[1]
		m := placeholder.FindStringSubmatch(p.form[at[0]:end])
		dollars, scope, repeated, column := m[1], m[3], m[4], m[5]

		var part string
		switch {
		case column != "" && aliases == nil:
			part = column
		case column != "":
			part = aliases[p.alias%len(aliases)] + "." + column
		case repeated != "":
			part = written[repeated[0]-'1']
		case dollars != "":
			s.values = append(s.values, p.parts[len(written)].write(s, nil))
			s.types = append(s.types, map[string]uint32{"$$": pgtype.VarcharOID}[dollars])
			part = fmt.Sprint("$", len(s.values))
		case scope != "":
			part = p.parts[len(written)].write(s, strings.Split(scope, ","))
		default:
			part = p.parts[len(written)].write(s, aliases)
		}
		if m[2] != "" {
			written = append(written, part)
		}

		if m[2] != "comparison" && m[2] != "match" && needsParentheses(text, part, p.form[end:]) {
			part = "(" + part + ")"
		}
		text += part
	}
	return text + p.form[end:]
}

var sqlToken = regexp.MustCompile(`<[a-z_]+>|'[^']*'|\w+|::|[-+*/%^<>=!~|&#@?]+|\S`)

// bindings has PostgreSQL's operators and the words that end them, from the loosest to the tightest.
var bindings = [][]string{
	{"or"}, {"and"}, {"not"}, {"is"}, {"<comparison>", "=", "<>", "!=", "<", "<=", ">", ">="},
	{"between", "in", "like", "ilike", "similar", "overlaps"},
	{"<match>", "~", "~*", "!~", "!~*", "||", "&", "<<", "->", "->>", "#>>", "@>", "?"},
	{"+", "-"}, {"*", "/", "%"}, {"^"}, {"at", "zone"}, {"::"},
}

// binding returns how tightly a token binds, or -1 if it is not an operator.
func binding(token string) int {
	return slices.IndexFunc(bindings, func(operators []string) bool { return slices.Contains(operators, token) })
}

// needsParentheses reports whether a neighbouring operator would take a piece out of an expression.
// Needless parentheses would hide the errors of precedence that an adaptation can make.
func needsParentheses(before, expression, after string) bool {
	left, right := -1, binding(sqlToken.FindString(after))
	if tokens := sqlToken.FindAllString(before, -1); tokens != nil {
		left = binding(tokens[len(tokens)-1])
	}
	return slices.ContainsFunc(outerTokens(expression), func(token string) bool {
		own := binding(token)
		return own >= 0 && (own <= left || own < right)
	})
}

// outerTokens returns the tokens that are not inside parentheses, brackets or a CASE.
func outerTokens(sql string) (tokens []string) {
	depth := 0
	for _, token := range sqlToken.FindAllString(sql, -1) {
		switch {
		case token == "(" || token == "[" || token == "case":
			depth++
		case token == ")" || token == "]" || token == "end":
			depth--
		case depth == 0:
			tokens = append(tokens, token)
		}
	}
	return tokens
}

// alone returns a statement that selects only this phrase, which must have a role.
func (p *phrase) alone() *phrase {
	form := "select id, <item> from samples t"
	if p.symbol.role == "aggregate" {
		form = "select k, <item> from samples t group by k"
	}
	return &phrase{symbol: &symbol{name: "alone"}, form: form, parts: []*phrase{p}}
}

// operands returns the outermost phrases below this one that have a role.
func (p *phrase) operands() (operands []*phrase) {
	for _, part := range p.parts {
		if part.symbol.role != "" {
			operands = append(operands, part)
		} else {
			operands = append(operands, part.operands()...)
		}
	}
	return operands
}

// descendants returns all phrases below this one that have a role, each before its own operands.
func (p *phrase) descendants() (descendants []*phrase) {
	for _, operand := range p.operands() {
		descendants = append(append(descendants, operand), operand.descendants()...)
	}
	return descendants
}

// replace returns a copy in which one descendant is another phrase.
func (p *phrase) replace(old, replacement *phrase) *phrase {
	if p == old {
		return replacement
	}
	if p.parts == nil {
		return p
	}
	changed := *p
	changed.parts = make([]*phrase, len(p.parts))
	for i, part := range p.parts {
		changed.parts[i] = part.replace(old, replacement)
	}
	if slices.Equal(changed.parts, p.parts) {
		return p
	}
	return &changed
}
