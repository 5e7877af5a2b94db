//go:build foreign

package engines

import (
	"os"
	"testing"
)

// TestLoadEqualsPyarrow loads files for each writer, encoding and type, and compares the table with
// what pyarrow reads from them. load.py defines the matrix.
func TestLoadEqualsPyarrow(t *testing.T) {
	tables, err := python(t, "requirements.txt", "-B", "load.py", "tables").Output()
	check(t, err)
	c := startCluster(t, string(tables))
	c.awaitCount("loaded", 0)
	self, err := os.Executable()
	check(t, err)
	out, err := python(t, "requirements.txt", "-B", "load.py", "compare", self, c.servers[0], t.TempDir()).CombinedOutput()
	t.Logf("%s", out)
	if err != nil {
		t.Error(err)
	}
}
