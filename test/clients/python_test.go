//go:build external

package clients

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"nyala/test/clients/internal/install"
	"nyala/test/foreign"
	"nyala/test/internal/rig"
)

// TestPython runs what is particular to Python: the tests in the folder python, and the page's
// examples of asyncio and frames.
func TestPython(t *testing.T) {
	interpreter, err := foreign.Python("requirements.txt")
	rig.Check(t, err)
	address := startOpenNode(t, install.Binary(t), readFile(t, "python/tables.yaml")).HTTP
	python := func(t *testing.T, pip string, args ...string) string {
		packages, err := foreign.InstallClient(interpreter, filepath.Join(t.TempDir(), "nyala"), pip)
		rig.Check(t, err)
		command := []string{"env", "PYTHONPATH=" + packages, "PYTHONPYCACHEPREFIX=" + t.TempDir(), "NYALA_SERVER=" + address, interpreter}
		return install.Run(t, "python", append(command, args...)...)
	}
	t.Run("unittest", func(t *testing.T) {
		python(t, "pip install './clients/python[asyncio,pandas,polars]'", "-m", "unittest")
	})

	page, err := os.ReadFile("../../docs/query/python.md")
	rig.Check(t, err)
	for _, name := range []string{"tasks.py", "frames.py"} {
		t.Run(name, func(t *testing.T) {
			example := regexp.MustCompile("(?s)`" + name + "`:\n\n```python\n(.*?)```\n\n```sh\nvenv/bin/(.*?)\n").FindSubmatch(page)
			if example == nil {
				t.Fatal("the page has no such example")
			}
			program := strings.ReplaceAll(string(example[1]), "127.0.0.1:7481", address)
			want := strings.Join(printed(program), "\n") + "\n"
			if got := python(t, string(example[2]), "-c", program); got != want {
				t.Errorf("got\n%swant\n%s", got, want)
			}
		})
	}
}
