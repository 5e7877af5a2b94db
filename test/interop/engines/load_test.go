//go:build external

package engines

import (
	"testing"

	"nyala/test/internal/rig"
)

// TestLoadEqualsPyarrow loads files for each writer, encoding and type, and compares the table with
// what pyarrow reads from them. load.py defines the matrix.
func TestLoadEqualsPyarrow(t *testing.T) {
	tables, err := python(t, "requirements.txt", "-B", "load.py", "tables").Output()
	rig.Check(t, err)
	c := startCluster(t, string(tables))
	c.awaitCount("loaded", 0)
	out, err := python(t, "requirements.txt", "-B", "load.py", "compare", c.Binary, c.Nodes[0].HTTP, t.TempDir()).CombinedOutput()
	t.Logf("%s", out)
	if err != nil {
		t.Error(err)
	}
}
