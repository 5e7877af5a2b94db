//go:build external

package clients

import (
	"crypto/tls"
	"encoding/json"
	"maps"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"nyala/test/clients/internal/install"
	"nyala/test/foreign"
	"nyala/test/internal/rig"
)

// programs are those of testdata in one language, built with one version of the client.
type programs struct {
	*site
	commands map[string][]string
}

// checkRelease runs the same programs with the clients of the last release, and with today's.
func (s *site) checkRelease(t *testing.T) {
	old := t.TempDir()
	rig.ExtractLastRelease(t, old, "clients", "docs/query")
	s.save(s.path("access", "texts.json"), drawTexts())
	for _, language := range pageLanguages() {
		extension := map[string]string{"go": ".go", "python": ".py"}[language]
		if extension == "" {
			continue
		}
		t.Run(language, func(t *testing.T) {
			manual := readPage(t, filepath.Join(old, "docs/query", language+".md"))
			sources := map[string]string{
				"manual": manual.secured(t, manual.find(t, language, " prints "), s.Addresses()),
				"checks": readFile(t, "testdata/checks/main"+extension),
				"repeat": readFile(t, "testdata/repeat"+extension),
			}
			build := s.buildGo
			runs := []string{"checks values", "checks texts", "checks calls", "repeat"}
			if language == "python" {
				build = s.buildPython
				sources["extras"] = readFile(t, "testdata/extras.py")
				runs = append(runs, "extras")
			}
			before, now := build(t, old, sources), build(t, install.Clone(t), sources)
			for i, p := range []programs{before, now} {
				t.Run([]string{"old client", "new client"}[i], func(t *testing.T) {
					// The example of that release's manual comes first, because the checks read its users.
					rig.Check(t, prints(p.command(t, "manual", s.Addresses(), "manual"), sources["manual"]))
					for _, args := range runs {
						succeeds(t, p.command(t, "checks", s.Addresses(), args))
					}
					p.checkPuts(t, language)
				})
			}
			t.Run("replay after an upgrade", func(t *testing.T) { checkUpgradedReplay(t, language, before, now) })
		})
	}
}

func (s *site) buildGo(t *testing.T, clone string, sources map[string]string) programs {
	p := programs{s, map[string][]string{}}
	for name, source := range sources {
		dir := t.TempDir()
		s.save(filepath.Join(dir, "main.go"), source)
		install.Run(t, dir, "go", "mod", "init", "service")
		install.Run(t, dir, "go", "mod", "edit", "-require", "nyala/clients/go@v0.0.0", "-replace", "nyala/clients/go="+clone+"/clients/go")
		install.Run(t, dir, "go", "build")
		p.commands[name] = []string{filepath.Join(dir, "service")}
	}
	return p
}

func (s *site) buildPython(t *testing.T, clone string, sources map[string]string) programs {
	python, err := foreign.Python("requirements.txt")
	rig.Check(t, err)
	p, dir := programs{s, map[string][]string{}}, t.TempDir()
	install.Run(t, clone, python, "-m", "pip", "install", "--quiet", "--prefix", dir, "./clients/python[arrow,duckdb]")
	typed, _ := filepath.Glob(dir + "/lib/*/site-packages/nyala/py.typed")
	if len(typed) != 1 {
		t.Fatal("the package lacks py.typed")
	}
	command := []string{"env", "HOME=" + dir, "AWS_EC2_METADATA_DISABLED=true", "PYTHONPATH=" + filepath.Join(typed[0], "../.."), python}
	install.Run(t, dir, append(command, "-c", `import duckdb, importlib, pathlib
for name in "httpfs", "avro", "iceberg":
    folder = pathlib.Path(importlib.import_module("duckdb_extension_" + name).__path__[0])
    duckdb.install_extension(str(next(folder.rglob(name + ".duckdb_extension"))))`)...)
	for name, source := range sources {
		file := filepath.Join(dir, name+".py")
		s.save(file, source)
		p.commands[name] = slices.Concat(command, []string{file})
	}
	return p
}

// command returns the command for a program's name and its arguments.
func (p programs) command(t *testing.T, token string, nodes []string, line string) *exec.Cmd {
	words := strings.Fields(line)
	words = slices.Concat(p.commands[words[0]], words[1:])
	cmd := exec.CommandContext(t.Context(), words[0], words[1:]...)
	cmd.Dir, cmd.Env = p.path("access"), append(os.Environ(), "NYALA_TOKEN="+p.tokens[token], "NODES="+strings.Join(nodes, ","))
	return cmd
}

// checkPuts loses the response to a put. That a resent put is counted twice shows that the count works.
func (p programs) checkPuts(t *testing.T, language string) {
	for mode, want := range map[string]int{"plain": 1, "resend": 2} {
		var writes atomic.Int64
		c := p.newConsumer()
		nodes := p.proxies(t, tls.RequireAndVerifyClientCert, func(r *http.Request, _ *httptest.ResponseRecorder) bool {
			c.consume(t)
			return r.Method != http.MethodPost || writes.Add(1) > 1
		})
		succeeds(t, p.command(t, "writer", nodes, "checks put "+mode))
		if got := c.counts[event{language, -1}]; got != want {
			t.Errorf("%s: the row was applied %d times, want %d", mode, got, want)
		}
	}
}

// checkUpgradedReplay lets the new client complete a batch of the old one.
func checkUpgradedReplay(t *testing.T, language string, before, now programs) {
	c := now.newConsumer()
	nodes := now.proxies(t, tls.RequireAndVerifyClientCert, func(_ *http.Request, got *httptest.ResponseRecorder) bool {
		markUnfinished(got)
		c.consume(t)
		return true
	})
	succeeds(t, before.command(t, "writer", nodes, "checks write 30 100"))
	succeeds(t, now.command(t, "writer", nodes, "checks write 70 200"))
	c.checkOnce(t, language, 200)
}

// drawTexts returns distinct texts, as JSON, of everything that a condition could misread.
func drawTexts() string {
	pieces := []string{"", "id", "text", "TEXT", "texts.id", "null", "'", "''", `"`, "`", `\`, `\'`, "‘", "’", "“", "”", "«", "?", "%", "%27",
		"+", " ", "\n", "\x00", "\u200b", ";", ",", "(", ")", "*", " or ", " != ", "id > 0", "::value", "&limit=0", "#", "NaN", "😀"}
	texts, random := map[string]bool{}, rand.New(rand.NewPCG(1, 1))
	for _, piece := range pieces {
		texts[piece] = true
	}
	for len(texts) < 200 {
		text := ""
		for range 2 + random.IntN(6) {
			text += pieces[random.IntN(len(pieces))]
		}
		texts[text] = true
	}
	encoded, _ := json.Marshal(slices.Sorted(maps.Keys(texts)))
	return string(encoded)
}
