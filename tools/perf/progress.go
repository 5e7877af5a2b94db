package perf

// The progress display.

import (
	"io"
	"os"
	"time"

	"github.com/mattn/go-isatty"
	"github.com/schollz/progressbar/v3"
)

// progress shows a run's progress on a terminal.
type progress struct {
	out  io.Writer // nil disables the display
	bar  *progressbar.ProgressBar
	name string // prefix of each step's description
	from int64  // added to the argument of at
}

func newProgress(out io.Writer) *progress {
	if f, ok := out.(*os.File); ok && isatty.IsTerminal(f.Fd()) {
		return &progress{out: out}
	}
	return &progress{}
}

// begin starts a step with the given amount of work. 0 means unknown.
func (p *progress) begin(what string, things int64, unit string) {
	p.end()
	if p.out == nil {
		return
	}
	o := []progressbar.Option{progressbar.OptionSetWriter(p.out), progressbar.OptionSetDescription(p.name + what),
		progressbar.OptionThrottle(100 * time.Millisecond), progressbar.OptionClearOnFinish()}
	if things == 0 {
		// An animated spinner is drawn by a goroutine that outlives the bar, and would overwrite
		// the next bar's line.
		things, o = -1, append(o, progressbar.OptionSetSpinnerChangeInterval(0))
	} else {
		o = append(o, progressbar.OptionShowCount(), progressbar.OptionShowIts(), progressbar.OptionSetItsString(unit))
	}
	p.bar = progressbar.NewOptions64(things, o...)
	_ = p.bar.RenderBlank() // a failure to draw the bar is harmless
}

// at sets the amount of work done.
func (p *progress) at(done int64) {
	if p.bar != nil {
		_ = p.bar.Set64(p.from + done)
	}
}

// end removes the bar.
func (p *progress) end() {
	p.from = 0
	if p.bar != nil {
		_ = p.bar.Clear()
		p.bar = nil
	}
}
