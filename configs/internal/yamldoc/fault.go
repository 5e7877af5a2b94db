package yamldoc

// Errors in a document, and their formatting.

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// Fault is one error in a document.
type Fault struct {
	File    string // or the flag that set the value, such as "--memory"
	Line    int    // 1-based; 0 if the error has no position, as for a missing file or a flag
	Column  int    // 1-based, in characters; 0 if Line is 0
	Message string // the setting, what was found and what was expected
	Hint    string // a suggestion such as `did you mean "events"?`, or ""
	Excerpt string // the source line and a line with a caret; "" without a position
}

// Error formats the error as one or three lines, without a trailing newline.
func (f Fault) Error() string {
	var b strings.Builder
	b.WriteString(f.File)
	if f.Line > 0 {
		fmt.Fprintf(&b, ":%d:%d", f.Line, f.Column)
	}
	b.WriteString(": " + f.Message)
	if f.Hint != "" {
		b.WriteString("; " + f.Hint)
	}
	if f.Excerpt != "" {
		b.WriteString("\n" + f.Excerpt)
	}
	return b.String()
}

// Faults are all errors in a document, sorted by position.
type Faults []Fault

// Error formats all errors, followed by their count if there are several.
func (f Faults) Error() string {
	var b strings.Builder
	for i, fault := range f {
		if i > 0 {
			b.WriteString("\n\n")
		}
		b.WriteString(fault.Error())
	}
	if len(f) > 1 {
		fmt.Fprintf(&b, "\n\n%d errors", len(f))
	}
	return b.String()
}

// sorted returns the errors in file order, without duplicates. Those without a position come first.
func (f Faults) sorted() Faults {
	slices.SortStableFunc(f, func(a, b Fault) int {
		return cmp.Or(cmp.Compare(a.Line, b.Line), cmp.Compare(a.Column, b.Column))
	})
	return slices.Compact(f)
}

// Problem is an error in a value that has no position yet. The functions that parse values return
// it.
type Problem struct{ Message, Hint string }

// Error returns the message and the hint.
func (p Problem) Error() string {
	if p.Hint == "" {
		return p.Message
	}
	return p.Message + "; " + p.Hint
}

// Got returns a problem of the form "got X, want Y".
func Got(v Value, want string) Problem {
	return Problem{Message: fmt.Sprintf("got %s, want %s", v, want)}
}

// Problemf returns a problem with a formatted message.
func Problemf(format string, args ...any) Problem {
	return Problem{Message: fmt.Sprintf(format, args...)}
}

// WithHint returns the problem with a hint.
func (p Problem) WithHint(hint string) Problem {
	p.Hint = hint
	return p
}
