package raftlog

// Adapts hashicorp/raft's logger to slog.

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
)

// hcLogger forwards hashicorp/raft's log lines to slog, one level lower: raft logs a failed
// append as an error, although it is normal in a cluster. All groups of a node share warnings,
// because each logs the same message about a restarting peer several times a second.
type hcLogger struct {
	hclog.Logger // a null logger, for the methods that raft does not call

	l        *slog.Logger
	warnings *repeatedWarnings
}

func newHCLogger(l *slog.Logger, w *repeatedWarnings) hclog.Logger {
	return &hcLogger{hclog.NewNullLogger(), l, w}
}

// warningPause is how long a repeated warning is suppressed.
const warningPause = time.Minute

// repeatedWarnings rate-limits identical warnings. The suppressed ones become debug lines.
type repeatedWarnings struct {
	mu   sync.Mutex
	last map[string]lastWarning // by message; raft has a few dozen
}

// lastWarning is when a message was last logged, and how many repeats were suppressed since.
type lastWarning struct {
	at       time.Time
	heldBack int
}

// admit reports whether to log a warning, and how many repeats were suppressed before it.
func (w *repeatedWarnings) admit(message string) (ok bool, heldBack int) {
	now := time.Now()
	w.mu.Lock()
	defer w.mu.Unlock()
	last, known := w.last[message]
	if known && now.Sub(last.at) < warningPause {
		last.heldBack++
		w.last[message] = last
		return false, 0
	}
	if w.last == nil {
		w.last = map[string]lastWarning{}
	}
	w.last[message] = lastWarning{at: now}
	return true, last.heldBack
}

func (h *hcLogger) Log(level hclog.Level, msg string, args ...any) {
	to := slogLevel(level)
	heldBack := 0
	if to == slog.LevelWarn {
		var ok bool
		ok, heldBack = h.warnings.admit(msg)
		if !ok {
			to = slog.LevelDebug
		}
	}
	if !h.l.Enabled(context.Background(), to) {
		return
	}
	for i, a := range args {
		if f, ok := a.(hclog.Format); ok && len(f) > 0 {
			if format, ok := f[0].(string); ok {
				args[i] = fmt.Sprintf(format, f[1:]...)
			}
		}
	}
	if heldBack > 0 {
		args = append(slices.Clip(args), "alike_since_last", heldBack)
	}
	h.l.Log(context.Background(), to, "raft: "+msg, args...)
}

// slogLevel lowers raft's levels. Peers, groups and the log themselves log what an operator needs
// to know.
func slogLevel(level hclog.Level) slog.Level {
	if level == hclog.Error {
		return slog.LevelWarn
	}
	return slog.LevelDebug
}

func (h *hcLogger) Trace(msg string, args ...any) { h.Log(hclog.Trace, msg, args...) }
func (h *hcLogger) Debug(msg string, args ...any) { h.Log(hclog.Debug, msg, args...) }
func (h *hcLogger) Info(msg string, args ...any)  { h.Log(hclog.Info, msg, args...) }
func (h *hcLogger) Warn(msg string, args ...any)  { h.Log(hclog.Warn, msg, args...) }
func (h *hcLogger) Error(msg string, args ...any) { h.Log(hclog.Error, msg, args...) }

func (h *hcLogger) With(args ...any) hclog.Logger { return newHCLogger(h.l.With(args...), h.warnings) }
func (h *hcLogger) Named(string) hclog.Logger     { return h }
