package command

// Human-readable formatting of numbers, sizes, times and tables.

import (
	"io"
	"os"
	"strings"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/dustin/go-humanize/english"
	"github.com/jedib0t/go-pretty/v6/table"
	"github.com/jedib0t/go-pretty/v6/text"
	"github.com/mattn/go-isatty"
	"golang.org/x/term"

	"nyala/connector/internal/progress"
	"nyala/internal/inert"
)

// isTerminal reports whether w is a terminal.
func isTerminal(w any) bool {
	if t, ok := w.(*inert.Terminal); ok {
		w = t.Raw
	}
	f, ok := w.(*os.File)
	return ok && (isatty.IsTerminal(f.Fd()) || isatty.IsCygwinTerminal(f.Fd()))
}

// isInteractive reports whether someone watches the command, and can answer a question.
func (p *program) isInteractive() bool { return isTerminal(p.stdin) && isTerminal(p.stdout) }

// widthOf returns the width of the terminal w, or 0 if w is not a terminal.
func widthOf(w io.Writer) int {
	if f, ok := unescaped(w).(*os.File); ok && isTerminal(w) {
		if width, _, err := term.GetSize(int(f.Fd())); err == nil {
			return width
		}
	}
	return 0
}

// count writes a number with a comma every three digits.
func count(n int64) string { return humanize.Comma(n) }

// size prints a number of bytes in a fitting unit, with about three digits.
func size(n int64) string { return progress.Size(n) }

// instant formats microseconds since 1970 in a form that --at accepts.
func instant(micros int64) string {
	return time.UnixMicro(micros).UTC().Format("2006-01-02T15:04:05.000000Z")
}

// plural puts a number before its noun.
func plural[N int | int64](n N, noun string) string { return english.Plural(int(n), noun, "") }

// grid is a text table with a header row, indented by two spaces and with two spaces between
// columns. A column whose name starts with > is right-aligned.
type grid struct{ table.Writer }

func newGrid(names ...string) grid {
	g := grid{table.NewWriter()}
	style := table.StyleDefault
	style.Box = table.BoxStyle{PaddingLeft: "", PaddingRight: "  ", MiddleVertical: ""}
	style.Options = table.OptionsNoBordersAndSeparators
	style.Format = table.FormatOptions{Header: text.FormatDefault, Row: text.FormatDefault, Footer: text.FormatDefault}
	g.SetStyle(style)
	head := table.Row{""}
	var right []table.ColumnConfig
	for i, name := range names {
		plain, found := strings.CutPrefix(name, ">")
		if found {
			right = append(right, table.ColumnConfig{Number: i + 2, Align: text.AlignRight, AlignHeader: text.AlignRight})
		}
		head = append(head, plain)
	}
	g.SetColumnConfigs(right)
	g.AppendHeader(head)
	return g
}

func (g grid) add(cells ...any) { g.AppendRow(append(table.Row{""}, cells...)) }

// write prints the table without trailing spaces.
func (g grid) write(w io.Writer) error {
	var out strings.Builder
	for line := range strings.Lines(g.Render() + "\n") {
		out.WriteString(strings.TrimRight(line, " \n") + "\n")
	}
	_, err := io.WriteString(w, out.String())
	return err
}
