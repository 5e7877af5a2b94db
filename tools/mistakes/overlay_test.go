//go:build mistakes

package mistakes

import (
	"os/exec"
	"path/filepath"
	"testing"
)

// TestMutationsCompile notices a rename that breaks a mutation, without the time that running the
// mutations takes.
func TestMutationsCompile(t *testing.T) {
	root, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}
	overlay, err := Overlay(root, t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command("go", "build", "-tags", "invariants", "-overlay", overlay, "./connector/internal/clustertest")
	cmd.Dir = root
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("a mutation does not compile; update it in tools/mistakes: %v\n%s", err, out)
	}
}
