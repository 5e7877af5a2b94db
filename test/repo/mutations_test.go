package repo

import (
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	mutationHeader = regexp.MustCompile(`^Invariant: .+\nMutation: .+\nTest: (\S+) (Test\w+).*\nMessage: .+\n\n`)
	patchedFile    = regexp.MustCompile(`(?m)^\+\+\+ b/(.+)$`)
	hunk           = regexp.MustCompile(`(?m)^@@.*\n((?:[ +-].*\n)+)`)
	addedLine      = regexp.MustCompile(`(?m)^\+.*\n`)
	lineMark       = regexp.MustCompile(`(?m)^[ -]`)
)

// Only the soak runs the mutations, so this tells whoever changes a line that one of them breaks. Each
// patch changes one file.
func TestMutationsStillApply(t *testing.T) {
	names, err := filepath.Glob("test/mutations/*.patch")
	if err != nil || len(names) == 0 {
		t.Fatalf("found no patches: %v", err)
	}

	for _, name := range names {
		patch := readFile(t, name)
		header := mutationHeader.FindStringSubmatch(patch)
		files := patchedFile.FindAllStringSubmatch(patch, -1)
		if header == nil || len(files) != 1 {
			t.Errorf("%s: want the lines Invariant, Mutation, Test and Message, and then the diff of one file", name)
			continue
		}

		file := files[0][1]
		for _, match := range hunk.FindAllStringSubmatch(patch, -1) {
			lines := lineMark.ReplaceAllString(addedLine.ReplaceAllString(match[1], ""), "")
			if count := strings.Count(readFile(t, file), lines); count != 1 {
				t.Errorf("%s: %s has these lines %d times, want once: see docs/internals/testing.md#mutation-tests\n%s",
					name, file, count, lines)
			}
		}

		pkg, test := header[1], header[2]
		testFiles, _ := filepath.Glob(pkg + "/*_test.go")
		if !slices.ContainsFunc(testFiles, func(file string) bool { return strings.Contains(readFile(t, file), "\nfunc "+test+"(") }) {
			t.Errorf("%s: package %s has no test %s", name, pkg, test)
		}
	}
}
