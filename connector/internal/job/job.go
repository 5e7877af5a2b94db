package job

// What a feature tells the Runner about a job, and what it gets for one attempt.

import (
	"context"
	"fmt"
	"hash/crc32"
	"sync/atomic"
	"time"

	"nyala/connector/catalog"
	"nyala/connector/internal/progress"
)

// Source lists the jobs that a view calls for, whichever node runs them. It must be quick.
type Source func(*catalog.Snapshot) []Spec

// Spec describes a job.
type Spec struct {
	Kind    catalog.JobKind
	Key     string // unique within Kind, and the same on all nodes
	Subject string // for people
	Table   catalog.TableID
	Node    string // that runs it; "" means the catalog's leader
	Config  any    // comparable; a change restarts the job
	Detail  string // progress that the view shows

	// Step does the work, and must be idempotent. It is nil if no node can.
	Step func(context.Context, *Attempt) error
	// Due reports whether a recurring job has work. It must be quick. nil means always.
	Due      func() bool
	Delay    time.Duration // before the first attempt
	Every    time.Duration // pause after a cancelled attempt and, without Due, after a successful one
	Stall    time.Duration // an attempt restarts after this long without Progress.Alive; it then doubles
	RetryMax time.Duration // longest pause after a failure; 0 means 5 s
	AtOnce   int           // an attempt waits while the node runs this many of its Kind; 0 means no limit
	// After attempts have failed for Deadline, the Runner proposes GiveUp with the last error.
	Deadline time.Duration
	GiveUp   func(error) catalog.Command

	// Cancel ends the job permanently. If it is nil, a cancellation ends only the current attempt,
	// unless Required says why that is pointless.
	Cancel   catalog.Command
	Required string
	Quiet    bool   // housekeeping, which is not listed while it has nothing to do
	Work     string // the kind of work as which the status reports failures; "" if the feature does
}

// ID identifies the job for users.
func (s *Spec) ID() string { return string(s.Kind) + "-" + s.Key }

// KeyOf returns a key for a text that is too long to type, such as a location.
func KeyOf(text string) string { return fmt.Sprintf("%08x", crc32.ChecksumIEEE([]byte(text))) }

// Progress is how far an attempt has got. It is safe for concurrent use.
type Progress struct {
	progress.Meter
	Bytes atomic.Int64 // copied in all steps
	alive func()       // postpones the restart of a stalled attempt; may be nil
}

// Copied counts bytes for both the attempt and its current step.
func (p *Progress) Copied(bytes int64) {
	p.Bytes.Add(bytes)
	p.Add(bytes)
}

// Alive reports that the attempt has not stalled.
func (p *Progress) Alive() {
	if p.alive != nil {
		p.alive()
	}
}

// Attempt is one run of a job that the catalog calls for.
type Attempt struct {
	Progress
	// View has everything that was committed before the attempt began, and still calls for the job.
	View *catalog.Snapshot

	runner *Runner
	state  *state
}

// Advanced reports that the attempt has got further than the failed ones, whose error it clears.
func (a *Attempt) Advanced() { a.runner.noteOutcome(a.state, nil) }

// Check returns an error unless the catalog still calls for the job, and no other attempt has begun.
func (a *Attempt) Check(ctx context.Context) error {
	view, err := a.runner.System.Latest(ctx)
	if err != nil {
		return err
	}
	if _, wanted := a.runner.find(view, a.state.id); !wanted {
		return errEnded
	}
	return nil
}
