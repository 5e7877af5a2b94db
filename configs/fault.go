package configs

// Configuration errors and their formatting.

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// Fault is one error in a configuration.
type Fault struct {
	File    string // or the flag that set the value, such as "--memory"
	Line    int    // 1-based; 0 if the error has no position, as for a missing file or a flag
	Column  int    // 1-based, in characters; 0 if Line is 0
	Message string // the setting, what was found and what was expected
	Hint    string // a suggestion such as `did you mean "events"?`, or ""
	Excerpt string // the source line and a line with a caret; "" without a position
	Missing string // the required key that is absent, if that is the error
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

// Faults are all errors in a configuration, sorted by position. Load and Parse return this type.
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

// err returns the reader's errors as Faults, or nil. They are in file order and without duplicates,
// and those without a position come first.
func (r *reader) err() error {
	if len(r.Errors) == 0 {
		return nil
	}
	var faults Faults
	for _, d := range r.Errors {
		faults = append(faults, Fault(d))
	}
	slices.SortStableFunc(faults, func(a, b Fault) int {
		return cmp.Or(cmp.Compare(a.Line, b.Line), cmp.Compare(a.Column, b.Column))
	})
	return slices.Compact(faults)
}
