package repo

import (
	"os"
	"path"
	"regexp"
	"strings"
	"testing"
)

const sentenceField = `\.(reason|text|message|remedy|headline)`

// sentenceMatch is the check prose of tools/internal/lint for JavaScript: a search in a field with a
// sentence, or for several words.
var sentenceMatch = regexp.MustCompile(sentenceField + `\??\.(includes|startsWith|endsWith|match|indexOf|search)\(|` +
	`\.(test|exec)\([^()]*` + sentenceField + `\b|\.(includes|startsWith|endsWith)\(["\x60][^"\x60]*[a-z]:? [a-z]`)

func TestStyleOfTheConsolesDecisions(t *testing.T) {
	for _, code := range []string{`p.reason?.includes(word)`, `/^node/.exec(p.text)`, `r.startsWith("paused: disk")`} {
		if !sentenceMatch.MatchString(code) {
			t.Errorf("the rule misses %s", code)
		}
	}
	walk(t, false, func(name string) {
		if !within(name, "connector") || path.Ext(name) != ".js" || strings.Contains(name, "/uplot/") {
			return
		}
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		for _, found := range sentenceMatch.FindAll(text, -1) {
			t.Errorf("%s: %s decides by a sentence: use a code of the status", name, found)
		}
	})
}
