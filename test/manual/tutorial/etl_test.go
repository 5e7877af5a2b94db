package tutorial

import (
	"testing"

	"nyala/test/internal/rig"
)

// TestSwitchOffYourETL follows that page.
func TestSwitchOffYourETL(t *testing.T) {
	if !hasDuckDB() {
		t.Skip("needs Python and DuckDB: run make suite NAME=application")
	}
	installPrograms(t)
	t.Setenv("TZ", "Pacific/Auckland") // where the page's events are on another date

	r := newReader(t, rig.FreePorts(t, len(addresses)), pageTimeout)
	r.follow(r.read("query/etl"))
}
