package command

// The progress of a job on stderr.

import (
	"cmp"
	"fmt"
	"sync"
	"time"

	"nyala/connector/api"
	"nyala/connector/internal/progress"
)

const (
	drawInterval = 100 * time.Millisecond
	logInterval  = 30 * time.Second
)

// progressLine shows a job's progress. A terminal has one line that changes. Anything else gets a
// line every logInterval. It is safe for concurrent use.
type progressLine struct {
	p     *program
	steps bool           // also log the start of each step
	meter progress.Meter // for work that the command does itself

	mu    sync.Mutex
	step  string
	shown time.Time
}

func (l *progressLine) show(step string, at *api.Progress) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.shown.IsZero() {
		l.shown = time.Now()
	}
	terminal, age := isTerminal(l.p.stderr), time.Since(l.shown)
	starts := step != l.step && (terminal || l.steps)
	if !starts && (age < drawInterval || !terminal && age < logInterval) {
		return
	}
	l.step, l.shown = step, time.Now()
	text := progress.Line(step, at)
	if terminal {
		l.p.showProgress("%.*s", cmp.Or(widthOf(l.p.stderr), 80)-1, text) // a wrapped line could not be replaced
	} else {
		fmt.Fprintln(l.p.stderr, text)
	}
}

// count shows how far the command itself has got in a step.
func (l *progressLine) count(step string, done, total int64, unit string) {
	if l.meter.Current() != step {
		l.meter.Resume(step, done, total, unit)
	}
	l.meter.Set(done)
	l.show(l.meter.Report())
}

func (l *progressLine) end() { l.p.showProgress("") }
