package utctime

// The statements that prepare a session.

import (
	"embed"
	"slices"
	"strings"
	"text/template"
)

// testedVersion is the only version whose calls are replaced, because the macros depend on details of its binder.
const testedVersion = "v1.5.5"

// Schema has the macros of Setup: one with the name of each function that Replaces reports, and DateCast.
const Schema = "memory.utc"

// DateCast is the macro for a cast to date.
const DateCast = Schema + ".as_date"

// partFunctions take a time, and return a part of it.
var partFunctions = []string{
	"epoch", "second", "minute", "hour", "day", "dayofmonth", "dayofweek", "weekday", "isodow", "dayofyear", "dayname",
	"week", "weekofyear", "yearweek", "month", "monthname", "last_day", "quarter", "year", "isoyear",
}

var functions = append([]string{"date_trunc", "datetrunc", "date_part", "datepart", "strftime", "time_bucket"}, partFunctions...)

// Replaces reports whether Schema has a macro for a function, whose name is in lower case.
func Replaces(function string) bool { return slices.Contains(functions, function) }

// Setup returns statements that a session runs once, and that print nothing. They create Schema.
// duckdbVersion starts with v1.5. Unless it is the tested one, the macros call the built-in functions.
func Setup(duckdbVersion string) string {
	return script{Schema: Schema, IsTested: duckdbVersion == testedVersion, Parts: partFunctions}.render("fast.sql")
}

// SetupShell returns statements after which all calls of some functions use their macros, without naming them.
// The statements print nothing, and must follow USE nyala.main. A version that is not tested gets none.
func SetupShell(duckdbVersion string, shadowed []string) string {
	if duckdbVersion != testedVersion {
		return ""
	}
	return script{Schema: "nyala_utc.fast", IsTested: true, Parts: partFunctions, Shadowed: shadowed}.render("shell.sql")
}

//go:embed *.sql
var templates embed.FS

// script is the input of the templates.
type script struct {
	Schema   string
	IsTested bool
	Parts    []string
	Shadowed []string // the functions of SetupShell
}

// render returns a template's statements.
func (s script) render(name string) string {
	var text strings.Builder
	t := template.New("").Funcs(template.FuncMap{"words": strings.Fields})
	if err := template.Must(t.ParseFS(templates, "*.sql")).ExecuteTemplate(&text, name, s); err != nil {
		panic(err)
	}
	return text.String()
}
