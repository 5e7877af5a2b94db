package command

// Output to terminals. Everything that a command prints there is escaped, because rows, names and
// errors contain users' text. The program's own escape sequences take the way of unescaped.

import (
	"fmt"
	"io"

	"nyala/connector/internal/inert"
)

// escaping returns w, or a writer that escapes control characters if w is a terminal.
func escaping(w io.Writer) io.Writer {
	if isTerminal(w) {
		return &inert.Terminal{Raw: w}
	}
	return w
}

// unescaped undoes escaping. What is written there must not contain users' text.
func unescaped(w io.Writer) io.Writer {
	if t, ok := w.(*inert.Terminal); ok {
		return t.Raw
	}
	return w
}

// showProgress replaces the last line of stderr, if that is a terminal. An empty format clears it.
func (p *program) showProgress(format string, args ...any) {
	if isTerminal(p.stderr) {
		fmt.Fprint(unescaped(p.stderr), "\r\x1b[K")
		fmt.Fprintf(p.stderr, format, args...)
	}
}
