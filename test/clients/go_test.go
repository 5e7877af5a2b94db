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
)

// goSignups passes one user to the page's writer, and stops the process before that is flushed.
const goSignups = `
signups := make(chan User)
go func() {
	signups <- User{ID: 7, Name: "last"}
	check(syscall.Kill(os.Getpid(), syscall.SIGTERM))
}()
`

const goEnding = `
user, err = users.Get(ctx, nyala.Key{"id": 7})
check(err)
fmt.Println(user.Name) // prints last
}`

// TestGoPage appends the further blocks of go.md to its example, and runs that.
func TestGoPage(t *testing.T) {
	matches := func(text, pattern string) (all []string) {
		for _, m := range regexp.MustCompile(pattern).FindAllStringSubmatch(text, -1) {
			all = append(all, m[1])
		}
		return all
	}
	page := func(name string) string {
		text, err := os.ReadFile("../../docs/query/" + name)
		check(t, err)
		return string(text)
	}
	nodes, err := launch.NewNodes(1, 1, t.TempDir())
	check(t, err)
	config := filepath.Join(t.TempDir(), "nyala.yaml")
	install.Save(t, config, nodes.Section("go", 1)+matches(page("clients.md"), "(?s)<<'EOF'\n(.*?)EOF")[0])
	check(t, nodes[0].Start(install.Binary(t), config))
	defer nodes.Kill()
	check(t, nodes.Await(t.Context(), time.Minute, 50*time.Millisecond, func(ctx context.Context) error {
		return nodes.Ready(ctx, api.Client{HTTP: http.DefaultClient})
	}))

	blocks := matches(page("go.md"), "(?s)```go\n(.*?)```") // the second is the client for production
	program := strings.TrimSuffix(blocks[0], "}\n") + goSignups + strings.Join(blocks[2:], "") + goEnding
	local := strings.NewReplacer("127.0.0.1:7481", nodes[0].HTTP, "import (", `import ("encoding/json"; "os"; "os/signal"; "syscall"`)
	dir := filepath.Join(install.Clone(t), "..", "service")
	install.Save(t, filepath.Join(dir, "main.go"), local.Replace(program))
	got := install.Run(t, dir, "sh", "-ec", matches(page("go.md"), "(?s)```sh\n(.*?)```")[0])
	if want := strings.Join(matches(program, " prints (.*\n)"), ""); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

// TestGoEqualsEncodingJSON runs the client's comparisons with more seeds than make test has time for.
func TestGoEqualsEncodingJSON(t *testing.T) {
	install.Run(t, "../../clients/go", "go", "test", "-count", "1", "-run", "EncodingJSON", ".", "-seeds", "20000")
}
