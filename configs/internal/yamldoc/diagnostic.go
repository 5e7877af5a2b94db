package yamldoc

// Errors in a document, before and after they have a position.

import "fmt"

// Diagnostic is an error or a warning as the user sees it.
type Diagnostic struct {
	File    string // or the flag that set the value, such as "--memory"
	Line    int    // 1-based; 0 if the error has no position, as for a missing file or a flag
	Column  int    // 1-based, in characters; 0 if Line is 0
	Message string // the setting, what was found and what was expected
	Hint    string // a suggestion such as `did you mean "events"?`, or ""
	Excerpt string // the source line and a line with a caret; "" without a position
	Missing string // the required key that is absent, if that is the error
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
