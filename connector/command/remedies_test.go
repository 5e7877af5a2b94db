package command

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
)

// eachAdvice visits the texts that tell operators what to do: the node's messages, the console, the
// alerts, and the pages that those refer to.
func eachAdvice(t *testing.T, visit func(file, text string)) {
	comments, joints := regexp.MustCompile(`(?m)^\s*//.*$`), regexp.MustCompile(`"\s*\+\s*"`)
	for _, root := range []string{"connector", "ingest", "configs", "packaging/monitoring", "docs/operate"} {
		err := filepath.WalkDir("../../"+root, func(name string, _ fs.DirEntry, err error) error {
			if err != nil || !slices.Contains([]string{".go", ".js", ".yaml", ".md"}, filepath.Ext(name)) ||
				strings.HasSuffix(name, "_test.go") || strings.Contains(name, "testdata") {
				return err
			}
			text, err := os.ReadFile(name)
			visit(name, strings.ReplaceAll(joints.ReplaceAllString(comments.ReplaceAllString(string(text), ""), ""), `\n`, "\n"))
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
}

// mention matches the word before nyala, and the arguments after it.
var mention = regexp.MustCompile("(\\S*) ?\\bnyala((?: [^\\s\"`,;()&|#]+)+)")

// unknownIn returns the first word of a mention that is not a command or one of its flags.
func unknownIn(c *cobra.Command, before string, words []string) string {
	before = before[strings.LastIndex(before, `"`)+1:]
	if slices.Contains([]string{"a", "no", "the", "its", "older", "newer"}, before) { // the program, not a command
		return ""
	}
	if strings.HasSuffix(before, "helm/") { // the chart's directory
		return ""
	}
	for ; c.HasSubCommands() && len(words) > 0 && !strings.ContainsAny(words[0][:1], "-%$"); words = words[1:] {
		word := strings.TrimRight(words[0], ".:")
		i := slices.IndexFunc(c.Commands(), func(sub *cobra.Command) bool { return sub.Name() == word })
		if i >= 0 {
			c = c.Commands()[i]
		} else if c.Flags().HasFlags() && c.HasParent() {
			break // an argument
		} else if c.HasParent() || slices.Contains([]string{"run", "Run"}, before) || strings.HasSuffix(before, "$") {
			return word
		} else {
			return ""
		}
	}
	for _, word := range words {
		flag := regexp.MustCompile(`^--([a-z0-9-]+)`).FindStringSubmatch(word)
		if flag != nil && flag[1] != "help" && c.Flag(flag[1]) == nil {
			return word
		}
		if word == "nyala" || strings.HasSuffix(word, ".") || strings.HasSuffix(word, ":") {
			break
		}
	}
	return ""
}

func TestRemediesNameRealCommands(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	root, mentions := newRoot(&program{}, tools), 0
	for text, want := range map[string]string{
		"connector seek a --to b": "", "connector skip a": "skip", "connector seek a --offset 3": "--offset", "repair": "repair",
	} {
		if got := unknownIn(root, "run", strings.Fields(text)); got != want {
			t.Errorf("nyala %s: got %q, want %q", text, got, want)
		}
	}
	eachAdvice(t, func(file, text string) {
		for _, m := range mention.FindAllStringSubmatch(text, -1) {
			mentions++
			if word := unknownIn(root, m[1], strings.Fields(m[2])); word != "" {
				t.Errorf("%s: %q: there is no %s", file, m[0], word)
			}
		}
	})
	if mentions < 100 {
		t.Errorf("found only %d commands", mentions)
	}
}

func TestRemediesNameRealSections(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	anchor := regexp.MustCompile(`docs/([a-z/-]+\.md)#([a-z-]+)`)
	title := regexp.MustCompile(`"([^"\\]+)\\?" in (?:docs/)?([a-z/-]+\.md)`)
	slug := func(s string) string {
		return strings.ToLower(strings.NewReplacer(" ", "-", ",", "", "`", "").Replace(s))
	}
	checked := 0
	check := func(file, page, section string) {
		checked++
		text, _ := os.ReadFile("../../docs/" + page)
		if !strings.Contains(slug(string(text)), "#-"+slug(section)+"\n") {
			t.Errorf("%s: %s has no section %q", file, page, section)
		}
	}
	eachAdvice(t, func(file, text string) {
		for _, m := range anchor.FindAllStringSubmatch(text, -1) {
			check(file, m[1], m[2])
		}
		for _, m := range title.FindAllStringSubmatch(text, -1) {
			check(file, m[2], m[1])
		}
	})
	if checked < 10 {
		t.Errorf("found only %d sections", checked)
	}
}
