package status

import (
	"strings"
	"testing"

	"nyala/connector/api"
)

func TestLostFilesAreOnlyCopiedFromAnotherReplica(t *testing.T) {
	for replicas, want := range map[string]string{
		"vvv": "is copying them from other nodes",
		"v--": "restore that table from a backup",
		"vj-": "restore that table from a backup",
	} {
		s := rackedStatus("---", replicas)
		s.reportNode(&api.Node{ID: "n1", State: api.StateUp, Missing: 1})
		s.conclude()
		if got := strings.Join(s.Reasons, "\n"); !strings.Contains(got, want) {
			t.Errorf("%s: got %q, want %q", replicas, got, want)
		}
	}
}
