package raftlog

import (
	"errors"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// While a node restarts, every group on every other node logs several times a second that it is
// unreachable.
func TestRepeatedWarningsAreLoggedAtDebug(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out strings.Builder
		logger := slog.New(slog.NewTextHandler(&out, &slog.HandlerOptions{Level: slog.LevelInfo}))
		all := &repeatedWarnings{}
		for range 100 {
			for group := range 40 {
				l := newHCLogger(logger.With("group", group), all)
				l.Error("failed to heartbeat to", "peer", "n2", "error", errors.New("unreachable"))
				l.With("peer", "n2").Named("x").Error("failed to appendEntries to")
			}
			time.Sleep(100 * time.Millisecond)
		}
		if n := strings.Count(out.String(), "\n"); n != 2 {
			t.Errorf("got %d lines, want one of each message:\n%.500s", n, out.String())
		}
		out.Reset()
		time.Sleep(warningPause)
		newHCLogger(logger, all).Error("failed to heartbeat to", "peer", "n2")
		if got := out.String(); !strings.Contains(got, "level=WARN") || !strings.Contains(got, "alike_since_last=3999") {
			t.Errorf("got %q, want a warning that counts what it stands for", got)
		}
	})
}
