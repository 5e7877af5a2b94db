//go:build foreign

package clients

import (
	"cmp"
	"context"
	"net/http"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"
	"time"

	"nyala/connector/api"
	"nyala/internal/launch"
)

// block is a code block of the manual.
type block struct{ language, text string }

func manual(t *testing.T) (page string, all []block) {
	text, err := os.ReadFile("../../docs/query/clients.md")
	check(t, err)
	for _, m := range regexp.MustCompile("(?s)```(\\w*)\n(.*?)```").FindAllStringSubmatch(string(text), -1) {
		all = append(all, block{m[1], m[2]})
	}
	return string(text), all
}

// find returns the first submatch of a pattern in the manual.
func find(t *testing.T, pattern string) string {
	page, _ := manual(t)
	m := regexp.MustCompile(pattern).FindStringSubmatch(page)
	if m == nil {
		t.Fatalf("the manual has no %s", pattern)
	}
	return m[1]
}

// secured reports whether a block replaces the line that creates a program's client.
func (b block) secured() bool { return strings.Contains(b.text, "NYALA_TOKEN") }

// pythonExtras uses the extras, which the manual names without an example.
const pythonExtras = `
print(users.arrow(columns=["id"]).num_rows)  # prints 1002
print(client.duckdb().sql("select name from users where id = 2").fetchone())  # prints ("O'Neil",)
`

// securedProgram returns the manual's program in a language, with its client for production.
func securedProgram(t *testing.T, language string) (program string) {
	_, all := manual(t)
	for _, b := range all {
		if b.language == language && b.secured() {
			program = regexp.MustCompile(`(?m)^.*127\.0\.0\.1.*\n`).ReplaceAllLiteralString(program, b.text)
		} else if b.language == language {
			program = b.text
		}
	}
	if language == "python" {
		return "import os\n" + program + pythonExtras
	}
	return strings.Replace(program, "import (", "import (\n\t\"os\"", 1)
}

// printed returns the lines that a program's comments promise.
func printed(program string) (lines []string) {
	for _, m := range regexp.MustCompile(`(?m) prints (.*)$`).FindAllStringSubmatch(program, -1) {
		lines = append(lines, m[1])
	}
	return lines
}

// followManual does what a reader does after the tutorial: it saves each program and types each
// command, beside a clone and against one open node.
func (s *site) followManual(t *testing.T) {
	nodes, err := launch.NewNodes(1, 1, t.TempDir())
	check(t, err)
	config, dir := s.path("reader", "nyala.yaml"), s.path("reader", "service")
	s.save(config, nodes.Section("tutorial", 1)+"tables:"+tables)
	s.save(s.path("reader", "service", ".curlrc"), "fail-with-body\nsilent\nshow-error\n")
	check(t, os.CopyFS(s.path("reader", "nyala", "clients"), os.DirFS("../../clients")))
	check(t, nodes[0].Start(s.binary, config))
	defer nodes.Kill()
	check(t, nodes.Await(t.Context(), time.Minute, 50*time.Millisecond, func(ctx context.Context) error {
		return nodes.Ready(ctx, api.Client{HTTP: http.DefaultClient})
	}))
	shell := func(script string) string {
		cmd := exec.CommandContext(t.Context(), "sh", "-ec", script)
		var words strings.Builder
		cmd.Dir, cmd.Stderr = dir, &words
		cmd.Env = append(os.Environ(), "PATH="+s.dir+":"+os.Getenv("PATH"), "NYALA_SERVER="+nodes[0].HTTP, "CURL_HOME="+dir)
		out, err := cmd.Output()
		if err != nil {
			t.Fatalf("%s%v\n%s%s", script, err, out, words.String())
		}
		return string(out)
	}
	expect := func(out, want string) {
		if want == "\n" || !strings.HasSuffix(out, want) {
			t.Errorf("got\n%s\nwant it to end with\n%s", out, want)
		}
	}

	local := strings.NewReplacer("127.0.0.1:7481", nodes[0].HTTP)
	files := map[string]string{"go": find(t, "`(\\w+\\.go)`"), "python": find(t, "`(\\w+\\.py)`")}
	var out, program, last string
	_, all := manual(t)
	for _, b := range all {
		text := local.Replace(b.text)
		switch {
		case b.secured(): // checkManual runs it
		case files[b.language] != "":
			program = text
			s.save(s.path("reader", "service", files[b.language]), program)
		case b.language == "sh":
			out, last = shell(text), text
			if program != "" {
				expect(out, strings.Join(printed(program), "\n")+"\n")
				program = ""
			}
		case b.language == "text":
			expect(out, text)
		default:
			t.Errorf("no test runs the block in %s:\n%s", cmp.Or(b.language, "no language"), text)
		}
	}

	// The last command has a source, so repeating it must not undo a later write.
	shell(`echo '{"id": 1, "visits": 9}' | nyala load users - --op update`)
	expect(shell(last), out)
	expect(shell("nyala get users 1 --columns visits --json; nyala scan users --count"), "{\"visits\":9}\n1002\n")
}
