package rig

// Building nyala from the working tree or from the last release.

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
)

// lastCommit is the commit of the last release, 0.7.0. What earlier releases have stored is in the
// fixtures of test/releases, so no test builds them.
const lastCommit = "12525192"

// Invariants is the build flag that enables the expensive checks of package assert.
const Invariants = "-ldflags=-X=nyala/offsets/assert.invariants=on"

// Binary builds the working tree for a test, and returns the path of a program that is named nyala.
func Binary(t testing.TB, buildFlags ...string) string {
	t.Helper()
	binary, err := Build(t.TempDir(), buildFlags...)
	Check(t, err)
	return binary
}

// building makes parallel tests build in turn. The later ones then find the packages in the build
// cache, whereas builds that run at once would each compile all of them.
var building sync.Mutex

// Build builds the working tree in a directory.
func Build(dir string, buildFlags ...string) (binary string, err error) {
	building.Lock()
	defer building.Unlock()

	binary = filepath.Join(dir, "nyala")
	_, err = runIn("", "go", slices.Concat([]string{"build", "-o", binary}, buildFlags, []string{"nyala"})...)
	return binary, err
}

// LastRelease returns the binary of the last release. It is built once, and kept in the user's cache
// folder.
func LastRelease(t testing.TB) string {
	t.Helper()
	building.Lock()
	defer building.Unlock()

	dir := filepath.Join(Must(os.UserCacheDir()), "nyala", "releases", lastCommit)
	binary := filepath.Join(dir, "nyala")
	if _, err := os.Stat(binary); err == nil {
		return binary
	}

	Check(t, os.MkdirAll(dir, 0o755))
	source := Must(os.MkdirTemp(dir, "source-"))
	defer os.RemoveAll(source)
	ExtractLastRelease(t, source)

	// With -trimpath, the build cache has the packages that the release shares with other builds.
	_, err := runIn(source, "go", "build", "-buildvcs=false", "-trimpath", "-o", "built", ".")
	Check(t, err)
	Check(t, os.Rename(filepath.Join(source, "built"), binary)) // so that no other process finds half of it
	return binary
}

// ExtractLastRelease writes some paths of the last release to a folder, or all of its files.
func ExtractLastRelease(t testing.TB, dir string, paths ...string) {
	t.Helper()
	root, err := runIn("", "git", "rev-parse", "--show-toplevel")
	Check(t, err)

	archive := filepath.Join(t.TempDir(), "source.tar")
	if _, err := runIn(root, "git", append([]string{"archive", "--output", archive, lastCommit}, paths...)...); err != nil {
		t.Fatalf("if the repository's history lacks the release, run git fetch --unshallow: %v", err)
	}
	Exec(t, dir, "tar", "-xf", archive)
}

// runIn runs a system command in a directory and returns its output.
func runIn(dir, name string, args ...string) (string, error) {
	cmd := exec.Command(name, args...)
	cmd.Dir, cmd.Env = dir, append(os.Environ(), "CGO_ENABLED=0")
	out, err := cmd.CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("rig: %s: %w\n%s", cmd, err, out)
	}
	return strings.TrimSpace(string(out)), nil
}
