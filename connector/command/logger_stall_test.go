package command

import (
	"io"
	"testing"
)

func TestRunExitsWhileStderrBlocks(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	r, stalled := io.Pipe()
	defer r.Close()
	if got := Main([]string{"run"}, nil, stalled, stalled, func(string) (string, bool) { return "", false }, Tools{}); got != exitUsage {
		t.Errorf("got the exit status %d, want %d", got, exitUsage)
	}
}
