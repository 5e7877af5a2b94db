package command

import (
	"io"
	"testing"
)

//nyala:slow
func TestRunExitsWhileStderrBlocks(t *testing.T) {
	r, stalled := io.Pipe()
	defer r.Close()
	if got := Main([]string{"run"}, nil, stalled, stalled, func(string) (string, bool) { return "", false }, Tools{}); got != exitUsage {
		t.Errorf("got the exit status %d, want %d", got, exitUsage)
	}
}
