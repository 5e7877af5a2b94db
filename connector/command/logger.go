package command

// A node's logger, which writes text or JSON without duplicate keys.

import (
	"context"
	"io"
	"log/slog"
	"slices"
	"strconv"

	"nyala/connector/internal/logqueue"
)

// queuedLogger creates a node's logger. From then on, nothing that the program prints waits for stderr.
func (p *program) queuedLogger(level slog.Leveler, format string) (*slog.Logger, error) {
	direct, err := newLogger(p.stderr, slog.LevelWarn, format)
	if err != nil {
		return nil, err
	}
	p.log = logqueue.New(p.stderr, func(lines int64) { direct.Warn("log lines dropped", "lines", lines) })
	p.stderr = p.log
	return newLogger(p.stderr, level, format)
}

// newLogger creates a logger that writes to w.
func newLogger(w io.Writer, level slog.Leveler, format string) (*slog.Logger, error) {
	o := slog.HandlerOptions{Level: level}
	switch format {
	case "text":
		return slog.New(&uniqueKeys{Handler: slog.NewTextHandler(w, &o)}), nil
	case "json":
		return slog.New(&uniqueKeys{Handler: slog.NewJSONHandler(w, &o)}), nil
	}
	return nil, usageError("--log-format %q: want text or json", format)
}

// uniqueKeys is a slog.Handler that keeps the keys of a line unique, because many JSON parsers
// reject a duplicate key or drop its first value. It omits a duplicate with the same value, and
// adds a number to the key of one with a different value. Callers cannot do this themselves: they
// do not know their logger's keys, and the Kafka and Raft libraries add their own.
type uniqueKeys struct {
	slog.Handler
	have []slog.Attr // the logger's attributes
}

// lineKeys are the keys that the standard handlers add to every line.
var lineKeys = []string{slog.TimeKey, slog.LevelKey, slog.MessageKey}

// WithAttrs implements slog.Handler.
func (h *uniqueKeys) WithAttrs(attrs []slog.Attr) slog.Handler {
	have := slices.Clip(h.have)
	var fresh []slog.Attr
	for _, a := range attrs {
		if a, unique := uniqueKey(a, have); unique {
			have, fresh = append(have, a), append(fresh, a)
		}
	}
	return &uniqueKeys{h.Handler.WithAttrs(fresh), have}
}

// WithGroup implements slog.Handler. A group's keys form a separate object.
func (h *uniqueKeys) WithGroup(name string) slog.Handler {
	return &uniqueKeys{Handler: h.Handler.WithGroup(name)}
}

// Handle implements slog.Handler.
func (h *uniqueKeys) Handle(ctx context.Context, r slog.Record) error {
	out := slog.NewRecord(r.Time, r.Level, r.Message, r.PC)
	have := slices.Clip(h.have)
	r.Attrs(func(a slog.Attr) bool {
		if a, unique := uniqueKey(a, have); unique {
			have = append(have, a)
			out.AddAttrs(a)
		}
		return true
	})
	return h.Handler.Handle(ctx, out)
}

// uniqueKey returns a with a key that no attribute in have uses. fresh is false if have already
// contains the same key and value.
func uniqueKey(a slog.Attr, have []slog.Attr) (_ slog.Attr, fresh bool) {
	key := a.Key
	for n := 2; ; n++ {
		i := slices.IndexFunc(have, func(b slog.Attr) bool { return a.Key == b.Key })
		if i < 0 && !slices.Contains(lineKeys, a.Key) {
			return a, true
		}
		if i >= 0 && have[i].Value.String() == a.Value.String() {
			return a, false
		}
		a.Key = key + "_" + strconv.Itoa(n)
	}
}
