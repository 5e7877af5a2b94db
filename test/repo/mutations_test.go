package repo

import (
	"testing"

	"nyala/tools/mistakes"
)

// TestRulesFindTheirCode tells whoever changes a line that tools/mistakes breaks on purpose: the
// rule is to be changed with it.
func TestRulesFindTheirCode(t *testing.T) {
	if _, err := mistakes.Changed("."); err != nil {
		t.Error(err)
	}
}
