package login

// Settings whose files may be replaced at any time.

import (
	"log/slog"
	"sync"
)

// rotating holds the last valid settings of a section. It is safe for concurrent use.
type rotating[T any] struct {
	reread func() (*T, error)
	logger *slog.Logger
	mu     struct {
		sync.Mutex
		valid *T
		err   error // of the last reread
	}
}

func newRotating[T any](loaded *T, reread func() (*T, error), logger *slog.Logger) *rotating[T] {
	r := &rotating[T]{reread: reread, logger: logger}
	r.mu.valid = loaded
	return r
}

// get returns the current settings, or the last valid ones. A repeated error is logged once.
func (r *rotating[T]) get() *T {
	current, err := r.reread()
	if before := r.err(); err != nil && (before == nil || before.Error() != err.Error()) {
		r.logger.Warn("credentials not reloaded", "error", err)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.mu.err = err; err == nil {
		r.mu.valid = current
	}
	return r.mu.valid
}

func (r *rotating[T]) err() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.mu.err
}
