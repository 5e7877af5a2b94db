package command

// Output to terminals. Everything that a command prints to a terminal is escaped, because rows,
// names and errors contain user-supplied text. The program writes its own escape sequences through
// unescaped.

import (
	"fmt"
	"io"

	"nyala/internal/inert"
)

// escaping returns w, or a writer that escapes control characters if w is a terminal.
func escaping(w io.Writer) io.Writer {
	if isTerminal(w) {
		return &inert.Terminal{Raw: w}
	}
	return w
}

// unescaped returns the writer underneath escaping. User-supplied text must not be written to it.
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
