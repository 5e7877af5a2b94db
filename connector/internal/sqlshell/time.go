package sqlshell

// Fast grouping by time in nyala sql.
//
// The gateway names a macro of package utctime in each call that suits it. Here that would change the names of
// columns, which DuckDB takes from the text. So a macro shadows its function for the entire session, and
// only if it suits all calls of that function.

import (
	"context"
	"io"
	"maps"
	"os/exec"
	"slices"
	"strings"

	"nyala/connector/internal/gateway/dialect"
	"nyala/connector/internal/utctime"
)

// scriptBytesMax bounds the script that completeSQL reads.
const scriptBytesMax = 16 << 20

// timeMacros returns DuckDB's arguments for the macros of utctime. tables are the live ones.
func (s *Shell) timeMacros(ctx context.Context, query piece, tables []string) []string {
	sql := query.sql
	if s.Query == nil && !s.ShowsPrompt {
		sql = completeSQL(s.Stdin)
	}
	functions := tokensOf(sql).functionsToShadow(tables)
	if len(functions) == 0 {
		return nil
	}

	// A program that fails here has no tested version, and reports its problem when it runs the session.
	out, _ := exec.CommandContext(ctx, s.Program, "-no-init", "-version").Output()
	version, _, _ := strings.Cut(string(out), " ")
	if setup := utctime.SetupShell(version, functions); setup != "" {
		// With .echo or .changes in ~/.duckdbrc, each statement would print something.
		return silently("-cmd", setup)
	}
	return nil
}

// completeSQL returns the tokens of all statements of a script, without consuming it. It returns nil if it
// cannot know them all, as for a pipe, whose writer may wait for a result before it writes the rest.
func completeSQL(script io.Reader) (sql dialect.Statement) {
	file, ok := script.(io.ReaderAt)
	if !ok {
		return nil
	}
	size := 0
	for p, err := range piecesOf(io.NewSectionReader(file, 0, scriptBytesMax)) { // fails for a pipe
		size += len(p.text)
		if err != nil || size == scriptBytesMax || p.readsFile() {
			return nil
		}
		sql = append(sql, p.sql...)
	}
	return sql
}

// readsFile reports whether a piece is .read or .open, which the shell lets a user abbreviate.
func (p piece) readsFile() bool {
	if !p.isCommand {
		return false
	}
	words := strings.Fields(p.text[1:])
	return len(words) > 0 && (strings.HasPrefix("read", words[0]) || strings.HasPrefix("open", words[0]))
}

var (
	// hidingWords bring in calls that the text does not show, or settings under which the macros fail.
	hidingWords = strings.Fields("macro function attach import disable_timestamptz_casts old_implicit_casting")
	// comparisons are the operators by which DuckDB skips files.
	comparisons = strings.Fields("< <= > >= = == <> != between")
)

// nestingMax is how deep the parentheses in a call may be. A macro repeats its arguments, so nested macros
// take exponential time to plan.
const nestingMax = 2

// functionsToShadow returns the functions that a script calls only in ways that suit their macros. tables are
// the live ones.
func (t tokens) functionsToShadow(tables []string) []string {
	suits := map[string]bool{}
	var compared map[string]bool
	for i := range t {
		function := t.lastName(i)
		if function == "extract" {
			function = "date_part"
		}
		if t.at(i+1) != "(" || !utctime.Replaces(function) {
			continue
		}
		if fine, seen := suits[function]; seen && !fine {
			continue
		}

		suits[function] = t.mayRepeatArguments(i)
		if suits[function] && (function == "date_trunc" || function == "datetrunc") {
			if compared == nil {
				compared = t.comparedNames()
			}
			suits[function] = !t.filtersByTruncation(i, compared)
		}
	}

	maps.DeleteFunc(suits, func(_ string, fine bool) bool { return !fine })
	if len(suits) == 0 || !t.showsAllCalls(tables) {
		return nil
	}
	return slices.Sorted(maps.Keys(suits))
}

// showsAllCalls reports whether the text has every call that its statements make, with its arguments. A view of
// ~/.duckdbrc could have others. A parameter, or an alias of a volatile call, hides what an argument is.
func (t tokens) showsAllCalls(tables []string) bool {
	known := map[string]bool{}
	for _, table := range tables {
		known[strings.ToLower(table)] = true
	}
	for i := range t {
		// These are the definitions of WITH, CREATE TABLE and CREATE VIEW.
		if (t.at(i+1) == "as" && t.isAny(i+2, "(", "materialized", "not")) || t.isAny(i-1, "table", "view", "exists") {
			known[t.lastName(i)] = true
		}
	}

	for i, token := range t {
		name, _, _ := strings.Cut(t.lastName(i), "@") // a table's name may end with a time
		isVolatile := t.at(i+1) == "(" && (strings.Contains(name, "random") || strings.Contains(name, "uuid") || name == "nextval")
		isParameter := token.kind == dialect.Parameter || (token.kind == dialect.Symbol && strings.ContainsAny(token.text, "$?"))
		isUnknown := t.isSource(i) && !known[name] && !slices.Contains([]string{"range", "generate_series", "unnest"}, name)
		if isVolatile || isParameter || isUnknown || slices.Contains(hidingWords, token.text) {
			return false
		}
	}
	return true
}

// isSource reports whether token i names a table, a view or a table function that a statement reads.
func (t tokens) isSource(i int) bool {
	switch {
	case t[i].path == nil, t[i].text == "lateral":
		return false
	case t.at(i-1) == "from":
		isOperator := t.at(i-2) == "distinct" || t.isAny(t[i].opener-1, "extract", "substring", "trim", "overlay")
		return !isOperator
	}
	return t.isAny(i-1, "join", "pivot", "unpivot", "summarize") || (t.at(i-1) == "," && t[i].clause == "from")
}

// mayRepeatArguments reports whether the call whose name is token i has only shallow arguments without a
// subquery. They must not be named either, because a built-in function ignores the names, and a macro does not.
func (t tokens) mayRepeatArguments(i int) bool {
	depth := 0
	for k := i + 2; k < t[i+1].closer; k++ {
		switch t.at(k) {
		case "(":
			depth++
		case ")":
			depth--
		}
		isSubquery := t.at(k) == "(" && t.isAny(k+1, "select", "from", "with")
		if depth > nestingMax || isSubquery || t.isAny(k, ":=", "=>") {
			return false
		}
	}
	return t[i+1].closer > 0
}

// filtersByTruncation reports whether the date_trunc at token i has a column as its argument, and is compared
// itself or by its alias. DuckDB skips files by such a condition, but only with the built-in function.
func (t tokens) filtersByTruncation(i int, compared map[string]bool) bool {
	if len(t[i].path) > 1 || t.at(i-1) == "." { // the arguments may stand before the name
		return true
	}
	end := t[i+1].closer
	argument := i + 2
	for argument < end && t.at(argument-1) != "," {
		argument++
	}
	for t.isAny(argument, "(", "cast") {
		argument++
	}
	column := t.lastName(argument)
	if column == "" || !t.isAny(argument+1, ")", "::", "as") {
		return false
	}

	// An alias that is also the column's name means the column.
	call := t.withCasts(expression{i, end})
	alias := t.lastName(call.last + 1)
	if t.at(call.first-1) == ":" {
		alias = t.lastName(call.first - 2)
	} else if t.at(call.last+1) == "as" {
		alias = t.lastName(call.last + 2)
	}
	return t.isBesideComparison(call) || (alias != column && compared[alias])
}

// comparedNames returns the names that stand beside a comparison.
func (t tokens) comparedNames() map[string]bool {
	names := map[string]bool{}
	for i := range t {
		if t[i].path != nil && t.isBesideComparison(t.withCasts(expression{i, i})) {
			names[t.lastName(i)] = true
		}
	}
	return names
}

func (t tokens) isBesideComparison(e expression) bool {
	return t.isAny(e.first-1, comparisons...) || t.isAny(e.last+1, comparisons...) ||
		t.at(e.first-1) == "and" || t.isAny(e.last+1, "not", "is", "in")
}

// withCasts returns e together with the casts and parentheses around it.
func (t tokens) withCasts(e expression) expression {
	for {
		opener := t[e.first].opener
		isEnclosed := opener >= 0 && opener == e.first-1 && t[opener].closer > e.last
		switch {
		case t.at(e.last+1) == "::" && e.last+2 < len(t):
			e.last += 2
		case isEnclosed && t.at(opener-1) == "cast":
			e = expression{opener - 1, t[opener].closer}
		case isEnclosed && t[opener].closer == e.last+1 && !t.namesFunction(opener-1):
			e = expression{opener, t[opener].closer}
		default:
			return e
		}
	}
}
