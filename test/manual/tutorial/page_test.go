package tutorial

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// step is a file, a diff, or a block of commands with the output that the page shows for it.
type step struct{ file, content, diff, script, want string }

var fenced = regexp.MustCompile("(?ms)(?:Save this as `([\\w.]+)`:\n\n)?^```(\\w*)\n(.*?)^```$")

func parseSteps(page string) (steps []step, _ error) {
	for _, m := range fenced.FindAllStringSubmatch(page, -1) {
		last := len(steps) - 1
		file, language, body := m[1], m[2], m[3]
		switch {
		case file != "":
			steps = append(steps, step{file: file, content: body})
		case language == "sh":
			steps = append(steps, step{script: body})
		case language == "diff":
			steps = append(steps, step{diff: body})
		case language == "text" && last >= 0 && steps[last].script != "" && steps[last].want == "":
			steps[last].want = body
		default:
			return nil, fmt.Errorf("this block would not be checked:\n%s", m[0])
		}
	}
	return steps, nil
}

// patch applies the hunks of a diff. The old lines of each must occur exactly once.
func patch(text, hunks string) (string, error) {
	text = "\n" + text
	for hunk := range strings.SplitSeq(hunks, "@@\n") {
		before, after := "\n", "\n"
		for line := range strings.Lines(hunk) {
			if line[0] != '+' {
				before += line[1:]
			}
			if line[0] != '-' {
				after += line[1:]
			}
		}
		if n := strings.Count(text, before); n != 1 {
			return "", fmt.Errorf("the lines%soccur %d times, want once, in%s", before, n, text)
		}
		text = strings.Replace(text, before, after, 1)
	}
	return text[1:], nil
}

// hasLines reports whether out has the lines of want, in order.
func hasLines(out, want string) bool {
	rest := normalize(out)
	for _, line := range normalize(want) {
		pattern := regexp.MustCompile("^" + strings.ReplaceAll(regexp.QuoteMeta(line), `\.\.\.`, ".*") + "$")
		i := slices.IndexFunc(rest, pattern.MatchString)
		if i < 0 {
			return false
		}
		rest = rest[i+1:]
	}
	return true
}

func normalize(text string) (lines []string) {
	for line := range strings.Lines(text) {
		line, _, _ = strings.Cut(line, " # ")
		line = strings.Replace(line, " leads ", " votes ", 1) // in nyala node list: any voter may lead the catalog
		lines = append(lines, strings.Join(strings.Fields(line), " "))
	}
	return lines
}

func TestOutputMustHaveTheLinesInOrder(t *testing.T) {
	const out = "id  total\n1   2.5 # a guess\nbackup 12 is complete\n"
	for want, matches := range map[string]bool{
		"id total\n1 2.5\n": true, "backup ... is complete\n": true, "1 2.5\nid total\n": false, "1 2\n": false, "1 2.5\n1 2.5\n": false,
		"backup ... is damaged\n": false,
	} {
		if got := hasLines(out, want); got != matches {
			t.Errorf("%q: got %v, want %v", want, got, matches)
		}
	}
}

func TestDiffMustMatchOnce(t *testing.T) {
	for hunks, want := range map[string]string{"-a\n+x\n@@\n c\n+y\n": "x\nb\nc\ny\nb\n", "-b\n": "", "-z\n": ""} {
		if got, err := patch("a\nb\nc\nb\n", hunks); got != want || (err != nil) != (want == "") {
			t.Errorf("%q: got %q, %v, want %q", hunks, got, err, want)
		}
	}
}
