package repo

import (
	"bytes"
	"net/url"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	link    = regexp.MustCompile(`\]\(([^)\s]+)\)`)
	heading = regexp.MustCompile("(?m)^#+ (.+)$")
	fenced  = regexp.MustCompile("(?ms)^ *```.*?^ *```")
	// namedPage is a page's path from the root of the repository, with an optional anchor.
	namedPage = regexp.MustCompile(`\bdocs/[\w/-]+\.md(#[\w-]+)?`)
)

// eachText visits the repository's text files.
func eachText(t *testing.T, visit func(name, text string)) {
	t.Helper()
	walk(t, true, func(name string) {
		if name == "nyala" || strings.Contains(name, "node_modules/") { // built or installed here
			return
		}
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		if !bytes.Contains(text, []byte{0}) {
			visit(name, string(text))
		}
	})
}

// linksOf returns the targets of a page's links within the repository, as paths from its root.
func linksOf(name, text string) (targets []string) {
	for _, m := range link.FindAllStringSubmatch(text, -1) {
		if u, err := url.Parse(m[1]); err != nil || u.Scheme != "" {
			continue // another site's
		}
		if strings.HasPrefix(m[1], "#") {
			targets = append(targets, name+m[1])
		} else {
			targets = append(targets, path.Join(path.Dir(name), m[1]))
		}
	}
	return targets
}

// The links of the pages lead to files and headings that exist. So do the paths of pages in all
// other files, such as messages, comments, scripts and charts.
func TestLinksLeadSomewhere(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	checked := 0
	eachText(t, func(name, text string) {
		var targets []string
		if path.Ext(name) == ".md" {
			targets = linksOf(name, text)
		}
		for line := range strings.Lines(text) {
			if strings.Contains(line, "docs/") { // the pattern alone takes seconds
				targets = append(targets, namedPage.FindAllString(line, -1)...)
			}
		}
		for _, target := range slices.Compact(slices.Sorted(slices.Values(targets))) {
			checked++
			file, anchor, _ := strings.Cut(target, "#")
			if _, err := os.Stat(file); err != nil {
				t.Errorf("%s: refers to %s, which does not exist", name, target)
			} else if content, _ := os.ReadFile(file); anchor != "" && !slices.Contains(anchors(string(content)), anchor) {
				t.Errorf("%s: refers to %s: there is no such heading", name, target)
			}
		}
	})
	if checked < 200 {
		t.Errorf("found only %d links", checked)
	}
}

// anchors returns the anchors that web pages of repositories generate for a page's headings. A
// comment in a code block is not a heading.
func anchors(text string) (all []string) {
	for _, m := range heading.FindAllStringSubmatch(fenced.ReplaceAllString(text, ""), -1) {
		all = append(all, strings.Map(func(r rune) rune {
			switch {
			case r == ' ':
				return '-'
			case r == '-' || r == '_' || r >= '0' && r <= '9' || r >= 'a' && r <= 'z':
				return r
			}
			return -1
		}, strings.ToLower(m[1])))
	}
	return all
}

func TestAnchors(t *testing.T) {
	got := anchors("# A node's disk\n```sh\n# a comment\n```\n### tables[].range\n")
	if want := []string{"a-nodes-disk", "tablesrange"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// eachPage visits the README and the pages of the manual.
func eachPage(t *testing.T, visit func(name, text string)) {
	t.Helper()
	walk(t, false, func(name string) {
		if name != "README.md" && (!strings.HasPrefix(name, "docs/") || path.Ext(name) != ".md") {
			return
		}
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		visit(name, string(text))
	})
}

func TestIndexLinksToEveryPage(t *testing.T) {
	const index = "docs/README.md"
	text, err := os.ReadFile(index)
	if err != nil {
		t.Fatal(err)
	}
	linked := map[string]bool{index: true, "README.md": true}
	for _, target := range linksOf(index, string(text)) {
		file, _, _ := strings.Cut(target, "#")
		linked[file] = true
	}
	eachPage(t, func(name, _ string) {
		if !linked[name] {
			t.Errorf("%s does not link to %s", index, name)
		}
	})
}

// history matches a data format, and the numbers and commits of the earlier releases.
var history = regexp.MustCompile(`(?i)\bdata\s+formats?\b|\b(9e26a73|bf2ae78|0fa6045|73880af|a2db805|7014cd6)|[\s(]0\.[1-6]\.0\b`)

// A page describes the current release, so that a reader need not know the older ones.
func TestHistoryStaysOnTheUpgradePages(t *testing.T) {
	upgradePages := []string{"docs/operate/upgrade.md", "docs/operate/release-notes.md", "docs/reference/older-releases.md"}
	eachPage(t, func(name, text string) {
		isGenerated := strings.HasPrefix(text, "*Generated from ")
		if slices.Contains(upgradePages, name) || strings.HasPrefix(name, "docs/internals/") || isGenerated {
			return
		}
		for _, at := range history.FindAllStringIndex(text, -1) {
			t.Errorf("%s:%d: %q belongs in one of %v", name, 1+strings.Count(text[:at[0]], "\n"), text[at[0]:at[1]], upgradePages)
		}
	})
}
