package mistakes

import "testing"

// TestGuardsFindTheirTests fails if a test that must detect a mutation is renamed or deleted.
func TestGuardsFindTheirTests(t *testing.T) {
	if _, err := testPackages("../.."); err != nil {
		t.Error(err)
	}
}
