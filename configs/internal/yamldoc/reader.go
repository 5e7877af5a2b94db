package yamldoc

// Reader, which converts nodes to values and collects the errors.

import (
	"errors"
	"fmt"
	"strings"
	"unicode/utf8"
)

// maxErrors limits the errors that are described, because a suggestion compares a name with all
// others.
const maxErrors = 100

// Reader reads one document, and collects its errors.
//
// Reading never stops at an error. An invalid value is reported once and then treated as unknown,
// so that one error does not cause ten messages.
type Reader struct {
	Source    *Source
	Resolver  Resolver
	Overrides map[string]Value // by key: values that take precedence over the document's
	Errors    []Diagnostic     // in the order in which they were reported
	schema    *Schema
}

// NewReader returns a reader of a source.
func NewReader(src *Source, schema *Schema, references Resolver) *Reader {
	return &Reader{Source: src, Resolver: references, Overrides: map[string]Value{}, schema: schema}
}

// Parse returns the root of the document, or nil after reporting why there is none.
func (r *Reader) Parse() *Node {
	report := func(at Position, p Problem) { r.Report(at, "", p) }
	for _, f := range r.Source.invalid {
		report(f.At, f.Value)
	}
	if len(r.Source.invalid) > 0 {
		return nil // the YAML parser would only add follow-on errors
	}
	return parseYAML(r.Source, r.Source.masked, report)
}

// Report reports an error in an object at a position. object may be empty.
func (r *Reader) Report(at Position, object string, p Problem) {
	if len(r.Errors) >= maxErrors { // the caller removes the duplicates
		r.Errors = append(r.Errors, Diagnostic{File: r.Source.Name, Message: fmt.Sprintf("only the first %d errors are shown", maxErrors)})
		return
	}
	r.Errors = append(r.Errors, r.Describe(at, object, p))
}

// Describe returns a problem as a Diagnostic, with its secrets redacted. It reports nothing.
func (r *Reader) Describe(at Position, object string, p Problem) Diagnostic {
	message := r.Source.redact(r.schema, at, p.Message)
	if object != "" {
		message = object + ": " + message
	}
	f := Diagnostic{File: at.File, Message: message, Hint: r.Source.redact(r.schema, at, p.Hint)}
	if at.Line > 0 {
		f.Line, f.Column, f.Excerpt = at.Line, at.Column, r.Source.excerpt(at)
	}
	return f
}

// Unique returns the entries of a mapping whose keys are names, and reports duplicates.
func (r *Reader) Unique(n *Node, label, what string) []Entry {
	var entries []Entry
	lines := map[string]int{}
	for _, e := range n.Entries {
		if e.Key.Kind == KindRejected {
			continue
		}
		if line, duplicate := lines[e.Key.Text]; duplicate {
			r.Report(e.Key.At, label, Problem{fmt.Sprintf("%s %s is given twice%s", what, Quote(e.Key.Text), FirstOnLine(line, e.Key.At)),
				""})
			continue
		}
		lines[e.Key.Text] = e.Key.At.Line
		entries = append(entries, e)
	}
	return entries
}

// FirstOnLine refers to the line of the first occurrence, unless it is the same line.
func FirstOnLine(line int, at Position) string {
	if line == at.Line {
		return ""
	}
	return fmt.Sprintf(", first on line %d", line)
}

// WrongKind reports a node of the wrong type.
func (r *Reader) WrongKind(n *Node, object, want string) {
	what := ""
	switch n.Kind {
	case KindRejected:
		return
	case KindNull:
		what = "nothing"
	case KindList:
		what = "a list"
	case KindMapping:
		what = "a mapping"
	default:
		what = Value{Text: n.Text, Kind: n.Kind}.String()
	}
	hint := ""
	if n.Kind == KindText && !n.Quoted && strings.HasPrefix(want, "a mapping") && strings.Contains(n.Text, ":") {
		hint = "a colon needs a space after it"
	}
	r.Report(n.At, object, Problem{fmt.Sprintf("got %s, want %s", what, want), hint})
}

// Scalar resolves a scalar node. ok is false if an error was reported.
func (r *Reader) Scalar(n *Node, object, want string, secret bool) (v Value, ok bool) {
	if n.Kind > KindBool {
		if n.Kind != KindNull && secret {
			n = &Node{Kind: n.Kind, At: n.At}
		}
		r.WrongKind(n, object, want)
		return Value{}, false
	}
	v = Value{Kind: n.Kind, Quoted: n.Quoted, Secret: secret, At: n.At}
	if v.Kind == KindText && !v.Quoted && !secret {
		if _, ok = ParseValue(r, v, object, func(Value) (string, error) { return "", CheckUnquoted(n.Text) }); !ok {
			return v, false
		}
	}
	nth := map[string]int{}
	v.Text, v.From, ok = r.Resolver.resolve(n.Text, func(index int, reference string, p Problem) {
		r.Report(r.ReferencePosition(n.At, index, reference, nth), object, p)
	})
	return v, ok
}

// ReferencePosition locates a value's reference in the file. The index alone is not enough, because
// escapes and line breaks shift the characters of a quoted value.
func (r *Reader) ReferencePosition(at Position, index int, reference string, nth map[string]int) Position {
	if at.Line < 1 {
		return at
	}
	skip := nth[reference]
	nth[reference]++
	from := at.Column - 1
	for line := at.Line; line <= len(r.Source.Lines) && line < at.Line+100; line++ {
		text := string(r.Source.Lines[line-1][min(from, len(r.Source.Lines[line-1])):])
		start := 0
		for {
			i := strings.Index(text[start:], reference)
			if i < 0 {
				break
			}
			if skip == 0 {
				column := from + utf8.RuneCountInString(text[:start+i]) + 1
				return Position{File: at.File, Line: line, Column: column, Width: utf8.RuneCountInString(reference)}
			}
			skip--
			start += i + len(reference)
		}
		from = 0
	}
	return at
}

// ParseValue calls parse and reports its error, if any.
func ParseValue[T any](r *Reader, v Value, object string, parse func(Value) (T, error)) (result T, ok bool) {
	result, err := parse(v)
	if err == nil {
		return result, true
	}
	p := Problem{Message: err.Error()}
	errors.As(err, &p) // keeps the hint of a problem
	r.Report(v.At, object, p)
	return result, false
}

// TextOf returns a scalar with its references expanded. It reports no errors.
func (r *Reader) TextOf(n *Node) string {
	if n == nil {
		return ""
	}
	text, _, _ := r.Resolver.resolve(n.Text, func(int, string, Problem) {})
	return text
}

// CheckReferences reports the references in a node's text that cannot be resolved.
func (r *Reader) CheckReferences(n *Node) {
	nth := map[string]int{}
	r.Resolver.resolve(n.Text, func(index int, reference string, p Problem) {
		r.Report(r.ReferencePosition(n.At, index, reference, nth), "", p)
	})
}
