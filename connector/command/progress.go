package command

import (
	"cmp"
	"fmt"
	"sync"
	"time"

	"nyala/connector/api"
	"nyala/connector/internal/progress"
)

// The progress of a job on stderr.

const (
	drawInterval = 100 * time.Millisecond
	logInterval  = 30 * time.Second
)

// progressLine shows a job's progress. A terminal has one line that changes. Anything else gets a
// line for each step, and another every logInterval. It is safe for concurrent use.
type progressLine struct {
	p *program

	mu    sync.Mutex
	step  string
	shown time.Time
}

func (l *progressLine) show(step string, at *api.Progress) {
	l.mu.Lock()
	defer l.mu.Unlock()
	terminal, age := isTerminal(l.p.stderr), time.Since(l.shown)
	if step == l.step && (age < drawInterval || !terminal && age < logInterval) {
		return
	}
	l.step, l.shown = step, time.Now()
	if text := progress.Line(step, at); terminal {
		l.p.showProgress("%.*s", cmp.Or(widthOf(l.p.stderr), 80)-1, text) // a wrapped line could not be replaced
	} else {
		fmt.Fprintln(l.p.stderr, text)
	}
}

func (l *progressLine) end() { l.p.showProgress("") }
