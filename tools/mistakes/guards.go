package mistakes

// Mutations that disable the guards against operator errors, each with the test that must then
// fail.

import (
	"fmt"
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
)

// guard is a mutation and the test that detects it. The guards_*.go files list them by topic.
type guard struct {
	rule
	pkg     string // the test is in or below this directory, a slash-separated path from the repository's root
	test    string // a -run pattern without anchors, such as TestOffsetJump
	finding string // a regular expression for the test's first failure message
}

var guards = slices.Concat(accessGuards(), clockGuards(), definitionGuards(), identityGuards(), ingestGuards(), limitGuards(),
	backupGuards(), cellGuards(), columnGuards(), envelopeGuards(), eraseGuards(), groupGuards(), jobGuards(), keyGuards(),
	healthGuards(), diskGuards(), totalGuards(), verdictGuards(), replacementGuards(),
	nestedGuards(), putGuards(), roundTripGuards(), readGuards(), rebuildGuards(), seekGuards(), tabletGuards(), unrecoverableGuards(),
	forgottenTopicGuards(), failedLogGuards(),
	rereadGuards(), oldRecordGuards(), storageGuards(), telemetryGuards(), expiryGuards(), positionGuards(), trackingGuards(),
	gatewayGuards(), duckDBGuards(), coldGuards(), bucketGuards(), lakeGuards(), nullGuards())

// guardRules returns the mutations of the guards.
func guardRules() (list []rule) {
	for _, g := range guards {
		list = append(list, g.rule)
	}
	return list
}

var testFunction = regexp.MustCompile(`(?m)^func (Test\w+)\(`)

// testPackages returns the package of each guard's test, by mutation. Each test must be in exactly
// one package.
func testPackages(root string) (map[string]string, error) {
	tests := map[string][]string{} // by package
	files := os.DirFS(root)
	err := fs.WalkDir(files, ".", func(name string, d fs.DirEntry, err error) error {
		if err == nil && d.IsDir() && (name == ".git" || name == "bin") {
			return fs.SkipDir
		}
		if err != nil || !strings.HasSuffix(name, "_test.go") {
			return err
		}
		text, err := fs.ReadFile(files, name)
		for _, m := range testFunction.FindAllSubmatch(text, -1) {
			tests[path.Dir(name)] = append(tests[path.Dir(name)], string(m[1]))
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	packages := map[string]string{}
	for _, g := range guards {
		function, _, _ := strings.Cut(g.test, "/")
		wanted := regexp.MustCompile("^" + function + "$")
		var found []string
		for pkg, names := range tests {
			if strings.HasPrefix(pkg+"/", g.pkg+"/") && slices.ContainsFunc(names, wanted.MatchString) {
				found = append(found, pkg)
			}
		}
		if len(found) != 1 {
			return nil, fmt.Errorf("mistakes: guard %q: got %s in the packages %v, want it in one below %s",
				g.mutation, function, found, g.pkg)
		}
		packages[g.mutation] = found[0]
	}
	return packages, nil
}
