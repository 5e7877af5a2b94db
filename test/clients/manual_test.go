//go:build external

package clients

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"nyala/test/clients/internal/driver"
	"nyala/test/clients/internal/install"
	"nyala/test/internal/rig"
)

// block is a code block of the manual. It has a file if the reader is told to save it.
type block struct{ language, text, file string }

type page []block

func readPage(t *testing.T, name string) (p page) {
	saved := regexp.MustCompile("(?i)save\\s+this\\s+as\\s+`(.*?)`")
	for _, m := range regexp.MustCompile("(?s)(.*?)```(\\w*)\n(.*?)```").FindAllStringSubmatch(readFile(t, name), -1) {
		b := block{language: m[2], text: m[3]}
		if file := saved.FindStringSubmatch(m[1]); file != nil {
			b.file = file[1]
		}
		p = append(p, b)
	}
	return p
}

// find returns the first block in a language that contains a text.
func (p page) find(t *testing.T, language, text string) block {
	i := slices.IndexFunc(p, func(b block) bool { return b.language == language && strings.Contains(b.text, text) })
	if i < 0 {
		t.Fatalf("the page has no %s block with %q", language, text)
	}
	return p[i]
}

// secured returns a program of the page with its client for production.
func (p page) secured(t *testing.T, b block, nodes []string) string {
	language := b.language
	client := withNodes(p.find(t, language, "NYALA_TOKEN").text, nodes)
	program := regexp.MustCompile(`(?m)^.*127\.0\.0\.1.*\n`).ReplaceAllLiteralString(b.text, client)
	switch {
	case language == "python":
		return "import os\n" + program
	case strings.Contains(program, `"os"`):
		return program
	}
	return strings.Replace(program, "import (", "import (\n\t\"os\"", 1)
}

func withNodes(text string, nodes []string) string {
	return strings.NewReplacer("n1:7481", nodes[0], "n2:7481", nodes[1], "n3:7481", nodes[2]).Replace(text)
}

func pageLanguages() []string {
	return slices.DeleteFunc(driver.Languages(), func(name string) bool { return name == "asyncio" })
}

func usersTable(t *testing.T) string {
	_, text, _ := strings.Cut(readPage(t, "../../docs/query/clients.md").find(t, "sh", "nyala apply").text, "<<'EOF'\n")
	text, _, _ = strings.Cut(text, "EOF")
	return text
}

// printed returns the lines that a program's comments promise.
func printed(program string) (lines []string) {
	for _, m := range regexp.MustCompile(`(?m) prints (.*)$`).FindAllStringSubmatch(program, -1) {
		lines = append(lines, m[1])
	}
	return lines
}

// output runs a command, and returns its standard output.
func output(cmd *exec.Cmd) (string, error) {
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s: %w\n%s%s", cmd, err, out, &stderr)
	}
	return string(out), nil
}

func prints(cmd *exec.Cmd, program string) error {
	out, err := output(cmd)
	return cmp.Or(err, endsWith(out, strings.Join(printed(program), "\n")+"\n"))
}

func endsWith(out, want string) error {
	if want == "\n" || !strings.HasSuffix(out, want) {
		return fmt.Errorf("got\n%s\nwant it to end with\n%s", out, want)
	}
	return nil
}

// terminal is a reader's shell, in a new folder beside a clone.
type terminal struct {
	t   *testing.T
	dir string
	env []string
}

func (s *site) newTerminal(t *testing.T, node string) terminal {
	dir := filepath.Join(filepath.Dir(install.Clone(t)), "service")
	s.save(filepath.Join(dir, ".curlrc"), "fail-with-body\nsilent\nshow-error\n")
	return terminal{t, dir, append(os.Environ(), "PATH="+filepath.Dir(s.Binary)+":"+os.Getenv("PATH"), "NYALA_SERVER="+node,
		"CURL_HOME="+dir, "JAVA_TOOL_OPTIONS="+os.Getenv("JAVA_TOOL_OPTIONS")+" "+install.QuickJava)}
}

func (r terminal) command(script string) *exec.Cmd {
	cmd := exec.CommandContext(r.t.Context(), "sh", "-ec", script)
	cmd.Dir, cmd.Env = r.dir, r.env
	return cmd
}

func (r terminal) run(script string) string {
	out, err := output(r.command(script))
	rig.Check(r.t, err)
	return out
}

// example is the installed example of a language's page.
type example struct {
	terminal
	page    page
	program block
	start   string // the last of its commands
}

// startOpenNode runs one node without TLS or tokens until the test ends.
func startOpenNode(t *testing.T, binary, definition string) *rig.Node {
	c := rig.StartCluster(t, rig.Options{Binary: binary, Timeout: time.Minute, Name: "tutorial", Definition: definition})
	c.AwaitReady(t)
	return c.Nodes[0]
}

// followManual does what a reader does after the tutorial: it saves each program and types each
// command, against one open node.
func (s *site) followManual(t *testing.T) (examples []example) {
	node := startOpenNode(t, s.Binary, "tables:"+tables)
	defer node.Kill()
	s.followCommonPage(t, node.HTTP)
	for _, language := range pageLanguages() {
		examples = append(examples, s.followPage(t, language, node.HTTP))
	}
	return examples
}

func (s *site) followCommonPage(t *testing.T, node string) {
	r := s.newTerminal(t, node)
	var out, last string
	for _, b := range readPage(t, "../../docs/query/clients.md") {
		text := strings.ReplaceAll(b.text, "127.0.0.1:7481", node)
		switch b.language {
		case "sh":
			out, last = r.run(text), text
		case "text":
			rig.Check(t, endsWith(out, text))
		default:
			t.Fatalf("no test runs the block in %s:\n%s", cmp.Or(b.language, "no language"), text)
		}
	}
	// The last command has a source, so repeating it must not undo a later write.
	r.run(`echo '{"id": 1, "visits": 9}' | nyala load users - --op update`)
	rig.Check(t, endsWith(r.run(last), out))
	rig.Check(t, endsWith(r.run("nyala get users 1 --columns visits --json"), "{\"visits\":9}\n"))
}

// followPage follows a page up to its example. Each language's own test runs the remaining blocks.
func (s *site) followPage(t *testing.T, language, node string) example {
	e := example{terminal: s.newTerminal(t, node), page: readPage(t, "../../docs/query/"+language+".md")}
	for _, b := range e.page {
		text := strings.ReplaceAll(b.text, "127.0.0.1:7481", node)
		switch {
		case b.file != "":
			s.save(filepath.Join(e.dir, b.file), text)
			if b.language == language {
				e.program = b
			}
		case b.language == "sh" && e.program.file == "":
			e.run(text)
		case b.language == "sh":
			rig.Check(t, prints(e.command(text), e.program.text))
			e.start = text[strings.LastIndex(strings.TrimSpace(text), "\n")+1:]
			return e
		}
	}
	t.Fatalf("the page of %s has no example", language)
	return e
}
