package demo

// Screen output: permanent lines and one status line.

import (
	"fmt"
	"io"
	"os"
	"sync"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/mattn/go-isatty"
	"golang.org/x/term"
)

// screen prints permanent lines and, on a terminal, one status line below them that is updated in
// place. Elsewhere, each update is a new line.
type screen struct {
	out      io.Writer
	terminal bool
	colour   bool
	mu       struct {
		sync.Mutex
		status string // the status line, or ""
	}
}

func newScreen(out io.Writer) *screen {
	s := &screen{out: out}
	if f, ok := out.(*os.File); ok {
		s.terminal = isatty.IsTerminal(f.Fd())
	}
	s.colour = s.terminal && os.Getenv("NO_COLOR") == "" && os.Getenv("TERM") != "dumb"
	return s
}

// Text colors and weights.
const (
	bold  = "1"
	red   = "31"
	green = "32"
)

// in returns text with a color or weight, if the screen supports them.
func (s *screen) in(look, text string) string {
	if !s.colour {
		return text
	}
	return "\x1b[" + look + "m" + text + "\x1b[0m"
}

// printf prints a permanent line. Errors are ignored, because the demo can run without output.
func (s *screen) printf(format string, args ...any) {
	s.mu.Lock()
	defer s.mu.Unlock()
	text := fmt.Sprintf(format, args...)
	if s.mu.status == "" {
		_, _ = fmt.Fprintln(s.out, text)
		return
	}
	_, _ = fmt.Fprintf(s.out, "\r\x1b[K%s\n%s", text, s.mu.status)
}

// show updates the status line.
func (s *screen) show(line string) {
	if !s.terminal {
		s.printf("%s", line)
		return
	}
	line = s.fit(line)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.mu.status = line
	_, _ = fmt.Fprintf(s.out, "\r\x1b[K%s", line)
}

// fit truncates a line to the terminal's width, because a wrapped line cannot be cleared.
func (s *screen) fit(line string) string {
	f, ok := s.out.(*os.File)
	if !ok {
		return line
	}
	width, _, err := term.GetSize(int(f.Fd()))
	if runes := []rune(line); err == nil && width > 1 && len(runes) >= width {
		return string(runes[:width-1])
	}
	return line
}

// keep turns the status line into a permanent line.
func (s *screen) keep() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.mu.status != "" {
		s.mu.status = ""
		_, _ = fmt.Fprintln(s.out)
	}
}

// clear erases the status line.
func (s *screen) clear() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.mu.status != "" {
		s.mu.status = ""
		_, _ = fmt.Fprint(s.out, "\r\x1b[K")
	}
}

// count writes a number as people do: 1,234,567.
func count(n int64) string { return humanize.Comma(n) }

// size writes a number of bytes with its unit.
func size(n int64) string { return humanize.IBytes(uint64(n)) }

// seconds formats a duration in seconds with one decimal, or in milliseconds if it is short.
func seconds(d time.Duration) string {
	if d < time.Second {
		return fmt.Sprintf("%d ms", d.Milliseconds())
	}
	return fmt.Sprintf("%.1f s", d.Seconds())
}

// clock formats an elapsed time as 1:02 or 1:02:03.
func clock(d time.Duration) string {
	n := int(d.Seconds())
	if n < 3600 {
		return fmt.Sprintf("%d:%02d", n/60, n%60)
	}
	return fmt.Sprintf("%d:%02d:%02d", n/3600, n/60%60, n%60)
}
