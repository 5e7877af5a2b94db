//go:build foreign

package clients

import (
	"context"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"nyala/connector/api"
	"nyala/internal/launch"
	"nyala/test/clients/internal/install"
	"nyala/test/foreign"
)

// TestPython runs what is particular to Python: the tests in the folder python, and the page's
// examples of asyncio and frames.
func TestPython(t *testing.T) {
	interpreter, err := foreign.Python("requirements.txt")
	check(t, err)
	address := startPythonNode(t)
	python := func(t *testing.T, pip string, args ...string) string {
		packages, err := foreign.InstallClient(interpreter, filepath.Join(t.TempDir(), "nyala"), pip)
		check(t, err)
		command := []string{"env", "PYTHONPATH=" + packages, "PYTHONPYCACHEPREFIX=" + t.TempDir(), "NYALA_SERVER=" + address, interpreter}
		return install.Run(t, "python", append(command, args...)...)
	}
	t.Run("unittest", func(t *testing.T) {
		python(t, "pip install './clients/python[asyncio,pandas,polars]'", "-m", "unittest")
	})

	page, err := os.ReadFile("../../docs/query/python.md")
	check(t, err)
	for _, name := range []string{"tasks.py", "frames.py"} {
		t.Run(name, func(t *testing.T) {
			example := regexp.MustCompile("(?s)`" + name + "`:\n\n```python\n(.*?)```\n\n```sh\nvenv/bin/(.*?)\n").FindSubmatch(page)
			if example == nil {
				t.Fatal("the page has no such example")
			}
			program, want := strings.ReplaceAll(string(example[1]), "127.0.0.1:7481", address), ""
			for _, m := range regexp.MustCompile(`# prints (.*\n)`).FindAllStringSubmatch(program, -1) {
				want += m[1]
			}
			if got := python(t, string(example[2]), "-c", program); got != want {
				t.Errorf("got\n%swant\n%s", got, want)
			}
		})
	}
}

func startPythonNode(t *testing.T) (address string) {
	tables, err := os.ReadFile("python/tables.yaml")
	check(t, err)
	nodes, err := launch.NewNodes(1, 1, t.TempDir())
	check(t, err)
	config := filepath.Join(t.TempDir(), "nyala.yaml")
	install.Save(t, config, nodes.Section("python", 1)+string(tables))
	check(t, nodes[0].Start(install.Binary(t), config))
	t.Cleanup(nodes.Kill)
	check(t, nodes.Await(t.Context(), time.Minute, 50*time.Millisecond, func(ctx context.Context) error {
		return nodes.Ready(ctx, api.Client{HTTP: http.DefaultClient})
	}))
	return nodes[0].HTTP
}
