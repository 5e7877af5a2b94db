package control

// A node's current failures, for its status and for GET /ready.

import (
	"log/slog"
	"maps"
	"strings"
	"sync"
)

// Faults holds the last error of each failing component of a node, such as "tablet 12" or
// "connector app". It is safe for concurrent use.
type Faults struct {
	logger *slog.Logger
	mu     sync.Mutex
	errors map[string]string // by component
}

// NewFaults returns an empty list that logs each fault once.
func NewFaults(logger *slog.Logger) *Faults {
	return &Faults{logger: logger, errors: map[string]string{}}
}

// Set records a component's error. A nil error clears it.
func (f *Faults) Set(what string, err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if err == nil {
		delete(f.errors, what)
		return
	}
	if text := err.Error(); f.errors[what] != text {
		f.errors[what] = text
		f.logger.Error("cannot run", "what", what, "error", err)
	}
}

// Clear clears the faults of all components whose names start with the prefix.
func (f *Faults) Clear(prefix string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	maps.DeleteFunc(f.errors, func(what, _ string) bool { return strings.HasPrefix(what, prefix) })
}

// Get returns a component's fault, or "".
func (f *Faults) Get(what string) string {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.errors[what]
}

// All returns a copy of all faults.
func (f *Faults) All() map[string]string {
	f.mu.Lock()
	defer f.mu.Unlock()
	return maps.Clone(f.errors)
}
