package command

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
)

var (
	codeBlock = regexp.MustCompile("(?ms)^ *```(\\w*)\n(.*?)^ *```")
	examples  = regexp.MustCompile(`(?m)^Examples:\n(?:.+\n)+`)
	quoted    = regexp.MustCompile(`"[^"\n]*"|'[^'\n]*'`)
	comment   = regexp.MustCompile(`(?m)(^|\s)#.*`)
	// invocation matches nyala where a shell expects a program: at the start of a line or a pipe, or
	// after variables, sudo or a container's exec. It captures the arguments.
	invocation = regexp.MustCompile(`(?m)(?:^|[|;&(]|\$ | -- |\bexec(?: -\w+)* [\w-]+ |\bsudo (?:-u \w+ )?) *(?:\w+=\S* +)*(?:[\w./]*/)?` +
		`nyala +([a-z-][^\n|;&()<>]*)`)
)

// invocationsIn returns the arguments of each command line in a page's code blocks.
func invocationsIn(page string) (all [][]string) {
	for _, block := range codeBlock.FindAllStringSubmatch(page, -1) {
		text := strings.ReplaceAll(block[2], "\\\n", " ")
		if strings.Contains(text, "\nUsage:\n") { // a help text, whose sentences may also start with nyala
			text = examples.FindString(text)
		}
		text = quoted.ReplaceAllStringFunc(text, func(s string) string {
			if strings.Contains(s, "$(") {
				return s
			}
			return "TEXT"
		})
		for _, m := range invocation.FindAllStringSubmatch(comment.ReplaceAllString(text, ""), -1) {
			all = append(all, strings.Fields(m[1]))
		}
	}
	return all
}

// unknownInPage returns the words of a page's command lines that are not commands or flags.
func unknownInPage(root *cobra.Command, page string) (unknown []string) {
	for _, words := range invocationsIn(page) {
		for i := range words {
			words[i] = strings.TrimRight(words[i], ".:") // unknownIn would take these for the end of a sentence
		}
		if word := unknownIn(root, "$", slices.DeleteFunc(words, func(w string) bool { return w == "" })); word != "" {
			unknown = append(unknown, word)
		}
	}
	return unknown
}

func TestManualNamesRealCommands(t *testing.T) {
	root := newRoot(&program{}, tools)
	root.InitDefaultVersionFlag()
	for line, want := range map[string]string{
		"nyala scan t --where 'a = 1; --x' --columns a,b --limit 1 # --y": "",
		"$ nyala version\nnyala 0.4.0":                                    "",
		"sudo -u nyala nyala status | jq --raw-output .":                  "",
		"nyala scan t --where \"a = 1\" \\\n  --colums a":                 "--colums",
		"nyala export t --to . --incrmental":                              "--incrmental",
		"cat a | A=1 ./nyala aply -":                                      "aply",
		`T="$(nyala token new a)"`:                                        "new",
		"kubectl exec n-0 -- nyala stats":                                 "stats",
	} {
		if got := strings.Join(unknownInPage(root, "```sh\n"+line+"\n```\n"), " "); got != want {
			t.Errorf("%s: got %q, want %q", line, got, want)
		}
	}
	pages, err := filepath.Glob("../../docs/*/*.md")
	if err != nil {
		t.Fatal(err)
	}
	lines := 0
	for _, name := range append(pages, "../../README.md") {
		page, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		lines += len(invocationsIn(string(page)))
		if unknown := unknownInPage(root, string(page)); unknown != nil {
			t.Errorf("%s: nyala has no command or flag %s", name, strings.Join(unknown, ", "))
		}
	}
	if lines < 150 {
		t.Errorf("found only %d command lines", lines)
	}
}
