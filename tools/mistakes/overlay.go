package mistakes

// The mutated copies of source files.

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// rule is one rule of the design, named after the bug that its mutation injects.
type rule struct {
	mutation string
	edits    []edit
}

// edit replaces text that occurs exactly once in a file. In the replacement, $code stands for the
// old text, and $broken is true in a process where the mutation is enabled. Edits apply in order,
// so several may target the same text if each keeps it.
type edit struct {
	file string // slash-separated path from the repository's root
	code string
	with string
}

// environment is the variable that lists the numbers of the enabled mutations.
const environment = "NYALA_BROKEN_RULES"

// switches is the template of the file that is added to each mutated package.
const switches = `package %s

import (
	"os"
	"strconv"
	"strings"
)

var ruleBroken = func() (broken [%d]bool) {
	for _, s := range strings.Fields(os.Getenv("` + environment + `")) {
		n, err := strconv.Atoi(s)
		if err != nil {
			panic(err)
		}
		broken[n] = true
	}
	return broken
}()
`

var packageClause = regexp.MustCompile(`(?m)^package (\w+)`)

// Changed returns the mutated content of all files, by slash-separated path from root. The error
// lists every edit whose code does not occur exactly once.
func Changed(root string) (map[string]string, error) {
	files := map[string]string{}
	var errs []error
	for n, r := range rules {
		for _, e := range r.edits {
			text, ok := files[e.file]
			if !ok {
				b, err := os.ReadFile(filepath.Join(root, filepath.FromSlash(e.file)))
				if err != nil {
					errs = append(errs, fmt.Errorf("mistakes: rule %q: %w", r.mutation, err))
					continue
				}
				text = string(b)
			}
			if found := strings.Count(text, e.code); found != 1 {
				errs = append(errs, fmt.Errorf("mistakes: rule %q: got this code %d times in %s, want it once; update the mutation in "+
					"tools/mistakes to match the code:\n%s",
					r.mutation, found, e.file, e.code))
				continue
			}
			with := strings.NewReplacer("$code", e.code, "$broken", fmt.Sprintf("ruleBroken[%d]", n)).Replace(e.with)
			files[e.file] = strings.Replace(text, e.code, with, 1)
		}
	}
	for name, text := range files {
		files[path.Join(path.Dir(name), "rules_broken.go")] = fmt.Sprintf(switches, packageClause.FindStringSubmatch(text)[1], len(rules))
	}
	return files, errors.Join(errs...)
}

// Overlay writes the mutated files to dir, and returns the file for the go command's -overlay flag.
func Overlay(root, dir string) (string, error) {
	files, err := Changed(root)
	if err != nil {
		return "", err
	}
	replace := map[string]string{}
	for name, text := range files {
		to := filepath.Join(dir, strings.ReplaceAll(name, "/", "_"))
		if err := os.WriteFile(to, []byte(text), 0o644); err != nil {
			return "", err
		}
		replace[filepath.Join(root, filepath.FromSlash(name))] = to
	}
	list, err := json.Marshal(map[string]any{"Replace": replace})
	if err != nil {
		return "", err
	}
	file := filepath.Join(dir, "overlay.json")
	return file, os.WriteFile(file, list, 0o644)
}

// Switch returns the environment entry that enables the named mutations.
func Switch(mistakes ...string) (string, error) {
	var on []string
	for _, m := range mistakes {
		n := slices.IndexFunc(rules, func(r rule) bool { return r.mutation == m })
		if n < 0 {
			return "", fmt.Errorf("mistakes: no mutation is named %q", m)
		}
		on = append(on, fmt.Sprint(n))
	}
	return environment + "=" + strings.Join(on, " "), nil
}
