//go:build foreign

package clients

import (
	"encoding/json"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

func TestClients(t *testing.T) {
	s := startSite(t)
	t.Run("after the tutorial", s.followManual)
	t.Run("manual", s.checkManual) // the calls read its rows
	s.save(s.path("access", "texts.json"), drawTexts())
	for _, language := range languages {
		for _, name := range []string{"values", "texts", "calls"} {
			t.Run(language+" "+name, func(t *testing.T) { succeeds(t, s.program(language, "checks", "checks", s.addresses, name)) })
		}
	}
	t.Run("python faults", func(t *testing.T) { succeeds(t, s.program("python", "checks", "checks", s.addresses, "faults")) })
	t.Run("exactly once", s.checkWriters)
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

// checkManual runs the examples while each node in turn is killed, and again while it is down.
func (s *site) checkManual(t *testing.T) {
	run := func(language string, duckDB bool) {
		want := printed(securedProgram(t, language))
		out, err := s.program(language, "manual", "manual", nil).CombinedOutput()
		if language == "python" && !duckDB { // the last line's connection does not fail over
			want, err = want[:len(want)-1], nil
		}
		if err != nil || len(want) < 2 || !strings.HasPrefix(string(out), strings.Join(want, "\n")+"\n") {
			t.Errorf("%s: got %v\n%s\nwant %q", language, err, out, want)
		}
	}
	run("go", false)
	if t.Failed() {
		return
	}
	time.Sleep(time.Second) // DuckDB sees the rows from the next second on
	for _, n := range s.nodes {
		var all sync.WaitGroup
		killed := make(chan struct{})
		for _, language := range languages {
			all.Go(func() {
				for {
					select {
					case <-killed:
						run(language, true)
						return
					default:
						run(language, false)
					}
				}
			})
		}
		time.Sleep(700 * time.Millisecond)
		n.Kill()
		close(killed)
		all.Wait()
		check(t, s.start(n))
	}
}
