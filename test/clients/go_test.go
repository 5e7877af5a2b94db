//go:build external

package clients

import (
	"path/filepath"
	"strings"
	"testing"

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
	node := startOpenNode(t, install.Binary(t), usersTable(t))
	manual := readPage(t, "../../docs/query/go.md")
	var blocks []string // the second is the client for production
	for _, b := range manual {
		if b.language == "go" {
			blocks = append(blocks, b.text)
		}
	}
	program := strings.TrimSuffix(blocks[0], "}\n") + goSignups + strings.Join(blocks[2:], "") + goEnding
	local := strings.NewReplacer("127.0.0.1:7481", node.HTTP, "import (", `import ("encoding/json"; "os"; "os/signal"; "syscall"`)
	dir := filepath.Join(install.Clone(t), "..", "service")
	install.Save(t, filepath.Join(dir, "main.go"), local.Replace(program))
	got := install.Run(t, dir, "sh", "-ec", manual.find(t, "sh", "go run").text)
	if want := strings.Join(printed(program), "\n") + "\n"; got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

// TestGoEqualsEncodingJSON runs the client's comparisons with more seeds than make test has time for.
func TestGoEqualsEncodingJSON(t *testing.T) {
	install.Run(t, "../../clients/go", "go", "test", "-count", "1", "-run", "EncodingJSON", ".", "-seeds", "20000")
}
