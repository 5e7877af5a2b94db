package status

import (
	"testing"

	"nyala/raftlog"
)

func TestApplyLags(t *testing.T) {
	for _, c := range []struct {
		name        string
		status      raftlog.GroupStatus
		ready, want bool
	}{
		{"a commit in progress", raftlog.GroupStatus{Applied: 9, Handled: 9, Commit: 10}, true, false},
		{"the same during the start", raftlog.GroupStatus{Applied: 9, Handled: 9, Commit: 10}, false, true},
		{"a stuck state machine", raftlog.GroupStatus{Applied: 9, Handled: 138, Commit: 139}, true, true},
		{"only no-ops", raftlog.GroupStatus{Applied: 9, Handled: 200, Commit: 200}, true, false},
	} {
		if got := applyLags(c.status, c.ready); got != c.want {
			t.Errorf("%s: got %v", c.name, got)
		}
	}
}
