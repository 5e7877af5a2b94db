package repo

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// imperative matches what precedes a verb that tells the reader to act.
const imperative = `(^|[:;,.] |\(|\b(and|or|so|then|first) )`

// advisesOnRows matches the words that advise an action on rows.
var advisesOnRows = regexp.MustCompile(`(?i)` + strings.Join([]string{
	`nyala (connector seek|dead-letters (replay|delete)|delete|load|restore|unsafe)\b`,
	`--(rebuild|overwrite|purge|decimal-comma)\b`,
	imperative + `(seek|replay|rebuild|purge|load) (again|and|back|only|a|an|it|its|the|them|that|these|those)\b`,
	imperative + `delete (them|these|those|(the|its|old|or) [\w' ]*(rows?|dead letters))\b`,
	imperative + `(restore (a backup|the table|that table)|widen)\b`,
	imperative + `(change|correct|fix|set) [^:;.]*\b(type|unit)\b`,
	`\bthen (seek|replay)\b`,
	`\b(into|fill|use|needs) (a new|an empty|another) table\b`,
	`\b(write|send) the (rows|records|same request) again\b`,
	`\brecord the gap\b`,
}, "|"))

// mentionsRows decides whether the remedy of a finding is about rows, whatever it advises.
var mentionsRows = regexp.MustCompile(`(?i)\b(rows?|records?|columns?|values?|dead letters?|producer|version)\b`)

// formatVerb matches what a message leaves open. A message has %s instead of each.
var formatVerb = regexp.MustCompile(`%[-+#0-9.*\[\]]*[a-zA-Z]`)

// helpFields are the names of the help texts of commands and routes.
var helpFields = []string{"Use", "Short", "Long", "Example", "Flags", "Summary", "Details"}

const notARemedy = "//nyala:noremedy "

// message is a string in the product's code, or a concatenation of strings.
type message struct {
	at       token.Position
	text     string
	isRemedy bool
}

// joined returns the text of a string or a concatenation, and whether it has a literal.
func joined(e ast.Expr) (text string, hasLiteral bool) {
	switch e := e.(type) {
	case *ast.BasicLit:
		if e.Kind == token.STRING {
			text, _ = strconv.Unquote(e.Value)
			return formatVerb.ReplaceAllString(text, "%s"), true
		}
	case *ast.BinaryExpr:
		if e.Op == token.ADD {
			left, inLeft := joined(e.X)
			right, inRight := joined(e.Y)
			return left + right, inLeft || inRight
		}
	}
	return "%s", false
}

// lastName returns the name of a variable, a field or a function, without what precedes its dot.
func lastName(e ast.Expr) string {
	switch e := e.(type) {
	case *ast.Ident:
		return e.Name
	case *ast.SelectorExpr:
		return e.Sel.Name
	case *ast.CallExpr:
		return lastName(e.Fun)
	}
	return ""
}

// nameOf returns the name under which a node has a child: that of a field, a variable or a function, or
// Flags for an argument that defines a flag.
func nameOf(n, child ast.Node) string {
	isChild := func(e ast.Expr) bool { return e == child }
	switch n := n.(type) {
	case *ast.KeyValueExpr:
		return lastName(n.Key)
	case *ast.AssignStmt:
		if i := slices.IndexFunc(n.Rhs, isChild); i >= 0 {
			return lastName(n.Lhs[i])
		}
	case *ast.ValueSpec:
		if i := slices.IndexFunc(n.Values, isChild); i >= 0 {
			return n.Names[i].Name
		}
	case *ast.CallExpr:
		method, isMethod := n.Fun.(*ast.SelectorExpr)
		if isMethod && (lastName(method.X) == "Flags" || strings.HasSuffix(method.Sel.Name, "Var")) {
			return "Flags"
		}
	case *ast.FuncDecl:
		return n.Name.Name
	}
	return ""
}

// roleOf reports whether the string at the end of a path through the syntax tree is a help text, or has
// the name of a remedy.
func roleOf(path []ast.Node) (isHelp, namedRemedy bool) {
	for i := range len(path) - 1 {
		name := nameOf(path[i], path[i+1])
		isHelp = isHelp || slices.Contains(helpFields, name)
		namedRemedy = namedRemedy || strings.Contains(strings.ToLower(name), "remedy")
	}
	return isHelp, namedRemedy
}

// messagesOf returns the messages of a file of the product, and complains of exemptions without effect.
func messagesOf(f sourceFile, set *token.FileSet) (messages []message, problems []string) {
	exemptions := map[int]bool{} // by line; true once it is used
	for _, group := range f.Comments {
		for _, c := range group.List {
			if strings.HasPrefix(c.Text, notARemedy) {
				exemptions[set.Position(c.Pos()).Line] = false
			}
		}
	}

	ast.PreorderStack(f.File, nil, func(n ast.Node, parents []ast.Node) bool {
		e, _ := n.(ast.Expr)
		text, isString := joined(e)
		if !isString || !strings.Contains(text, " ") {
			return true
		}
		if sum, ok := parents[len(parents)-1].(*ast.BinaryExpr); ok && sum.Op == token.ADD {
			return true // a part of the last message
		}
		isHelp, namedRemedy := roleOf(append(slices.Clip(parents), n))
		if isHelp || strings.HasSuffix(text, "?") { // a question asks for a confirmation
			return true
		}
		m := message{set.Position(n.Pos()), text, advisesOnRows.MatchString(text) || (namedRemedy && mentionsRows.MatchString(text))}
		if _, exempt := exemptions[m.at.Line-1]; exempt && m.isRemedy {
			m.isRemedy, exemptions[m.at.Line-1] = false, true
		}
		messages = append(messages, m)
		return true
	})

	for line, used := range exemptions {
		if !used {
			problems = append(problems, fmt.Sprintf("%s:%d: the next line has no remedy: remove the comment", f.name, line))
		}
	}
	return messages, problems
}

// quotesOf returns the quotes that a test passes to package remedytest.
func quotesOf(f sourceFile, set *token.FileSet) (quotes []message) {
	firstQuote := map[string]int{"Follow": 2, "FollowStatus": 1} // among the arguments
	ast.Inspect(f.File, func(n ast.Node) bool {
		call, ok := n.(*ast.CallExpr)
		if !ok {
			return true
		}
		if fun, ok := call.Fun.(*ast.SelectorExpr); ok && lastName(fun.X) == "remedytest" && firstQuote[fun.Sel.Name] > 0 {
			for _, arg := range call.Args[firstQuote[fun.Sel.Name]:] {
				text, _ := joined(arg)
				quotes = append(quotes, message{at: set.Position(arg.Pos()), text: text})
			}
		}
		return true
	})
	return quotes
}

// quotedBy returns the messages that a quote may stand for. A message that equals the quote hides the
// longer ones, and a remedy hides the other messages.
func quotedBy(quote string, messages []message) (found []message) {
	for _, matches := range []func(message) bool{
		func(m message) bool { return m.isRemedy && m.text == quote },
		func(m message) bool { return m.isRemedy && strings.Contains(m.text, quote) },
		func(m message) bool { return strings.Contains(m.text, quote) },
	} {
		for _, m := range messages {
			if matches(m) {
				found = append(found, m)
			}
		}
		if len(found) > 0 {
			break
		}
	}
	return found
}

// untestedRemedies returns the remedies about rows that no test follows, and the errors in quotes and
// exemptions.
func untestedRemedies(files []sourceFile, set *token.FileSet) (untested []message, problems []string) {
	var messages, quotes []message
	for _, f := range files {
		top := topFolder(f.dir())
		if f.test {
			quotes = append(quotes, quotesOf(f, set)...)
		} else if top != "test" && top != "tools" && !slices.Contains(harnesses, f.dir()) {
			found, wrong := messagesOf(f, set)
			messages, problems = append(messages, found...), append(problems, wrong...)
		}
	}

	tested := map[token.Position]bool{}
	for _, quote := range quotes {
		found := quotedBy(quote.text, messages)
		if len(found) == 1 {
			tested[found[0].at] = true
			continue
		}
		problem := fmt.Sprintf("%s: the quote %q is in %d strings of the product, want 1", quote.at, quote.text, len(found))
		for _, m := range found[:min(len(found), 5)] {
			problem += "\n\t" + m.at.String()
		}
		problems = append(problems, problem)
	}
	return slices.DeleteFunc(messages, func(m message) bool { return !m.isRemedy || tested[m.at] }), problems
}

//nyala:slow
func TestEachRemedyIsFollowedByATest(t *testing.T) {
	untested, problems := untestedRemedies(sourceFiles(t))
	for _, problem := range problems {
		t.Error(problem)
	}
	for _, m := range untested {
		t.Errorf("%s: no test follows the remedy %q: see \"Remedies\" in docs/internals/testing.md", m.at, m.text)
	}
}

func TestUntestedRemediesAreFound(t *testing.T) {
	const seek = `Errorf("offset %d is lost: run nyala " + "connector seek " + name + " --to earliest")`
	for _, c := range []struct{ product, test, want string }{
		{seek, ``, "untested: offset %s is lost: run nyala connector seek %s --to earliest"},
		{seek, `remedytest.Follow(c, text, "seek %s --to earliest")`, ""},
		{seek, `remedytest.FollowStatus(c, "is lost: run")`, ""},
		{seek, `strings.Contains(text, "is lost: run")`, "untested"},
		{seek, `remedytest.FollowStatus(c, "is gone: run")`, "is in 0 strings"},
		{seek + "\n" + seek, `remedytest.FollowStatus(c, "is lost: run")`, "is in 2 strings"},
		{`f("fill a new table", "wait, or fill a new table")`, `remedytest.FollowStatus(c, "fill a new table")`, "untested: wait, or"},
		{`_ = Finding{Remedy: Sprintf("send the rows again")}`, ``, "untested"},
		{`f.Text, f.Remedy = "the rows are late", "check the network"`, ``, ""},
		{`_ = Command{Example: "nyala load events a.csv"}; c.Flags().Bool("yes", false, "as for nyala load")`, ``, ""},
		{notARemedy + "it names a writer\n" + `f("nyala delete")`, ``, ""},
		{notARemedy + "it names a writer\n" + `f("a writer")`, ``, "remove the comment"},
	} {
		set := token.NewFileSet()
		var files []sourceFile
		for name, body := range map[string]string{"ingest/a.go": c.product, "ingest/a_test.go": c.test} {
			parsed, err := parser.ParseFile(set, name, "package a\nfunc _() {\n"+body+"\n}", parser.ParseComments)
			if err != nil {
				t.Fatal(err)
			}
			files = append(files, sourceFile{name, strings.HasSuffix(name, "_test.go"), parsed})
		}

		untested, problems := untestedRemedies(files, set)
		for _, m := range untested {
			problems = append(problems, "untested: "+m.text)
		}
		if got := strings.Join(problems, "\n"); !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%s with the test %s: got %q, want %q", c.product, c.test, got, c.want)
		}
	}
}
