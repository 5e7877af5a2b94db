package rig

// Building nyala from the working tree or from a release.

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
)

// The commits of the releases. FifthRelease and NewestRelease have a rolling upgrade to the working
// tree, but only that of NewestRelease is promised.
const (
	FirstRelease  = "9e26a73"
	SecondRelease = "bf2ae78"
	ThirdRelease  = "0fa6045f"
	FourthRelease = "73880af0"
	FifthRelease  = "a2db8059"
	NewestRelease = "7014cd67"
)

// Invariants is the build flag that enables the expensive checks of package assert.
const Invariants = "-ldflags=-X=nyala/offsets/assert.invariants=on"

// Binary builds the working tree for a test, and returns the path of a program that is named nyala.
func Binary(t testing.TB, buildFlags ...string) string {
	t.Helper()
	binary, err := Build(t.TempDir(), buildFlags...)
	Check(t, err)
	return binary
}

// Release is BuildRelease for a test.
func Release(t testing.TB, commit string, patches ...Patch) string {
	t.Helper()
	binary, err := BuildRelease(commit, patches...)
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

// FindRelease returns an error if the repository's history lacks a commit.
func FindRelease(commit string) error {
	if _, err := runIn("", "git", "cat-file", "-e", commit+"^{commit}"); err != nil {
		return fmt.Errorf("the repository's history lacks the release %s: run git fetch --unshallow: %w", commit, err)
	}
	return nil
}

// Patch replaces a text in a source file of a release.
type Patch struct{ File, Old, New string }

// BuildRelease returns the binary of a commit of the repository's history. It is built once, and kept
// in the user's cache folder. A clone that lacks the commit is an error, even if the binary is cached.
func BuildRelease(commit string, patches ...Patch) (binary string, err error) {
	if err := FindRelease(commit); err != nil {
		return "", err
	}
	cache, err := os.UserCacheDir()
	if err != nil {
		return "", err
	}
	dir := filepath.Join(cache, "nyala", "releases", commit)
	binary = filepath.Join(dir, "nyala")
	if len(patches) > 0 {
		binary += fmt.Sprintf("-%.4x", sha256.Sum256(fmt.Append(nil, patches)))
	}
	if _, err := os.Stat(binary); err == nil {
		return binary, nil
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return "", err
	}
	source, err := os.MkdirTemp(dir, "source-")
	if err != nil {
		return "", err
	}
	defer os.RemoveAll(source)
	if err := extract(commit, source, patches); err != nil {
		return "", err
	}
	// With -trimpath, the build cache has the packages that the release shares with other builds.
	if _, err := runIn(source, "go", "build", "-buildvcs=false", "-trimpath", "-o", "built", "."); err != nil {
		return "", err
	}
	return binary, os.Rename(filepath.Join(source, "built"), binary) // so that no other test finds half of it
}

// extract writes the files of a commit to a folder, and patches them.
func extract(commit, dir string, patches []Patch) error {
	root, err := runIn("", "git", "rev-parse", "--show-toplevel")
	if err != nil {
		return err
	}
	archive := filepath.Join(dir, "source.tar")
	if _, err := runIn(root, "git", "archive", "--output", archive, commit); err != nil {
		return err
	}
	if _, err := runIn(dir, "tar", "-xf", archive); err != nil {
		return err
	}
	for _, p := range patches {
		name := filepath.Join(dir, p.File)
		text, err := os.ReadFile(name)
		if err != nil {
			return err
		}
		if !bytes.Contains(text, []byte(p.Old)) {
			return fmt.Errorf("rig: %s of %s does not contain %q", p.File, commit, p.Old)
		}
		if err := os.WriteFile(name, bytes.Replace(text, []byte(p.Old), []byte(p.New), 1), 0o644); err != nil {
			return err
		}
	}
	return nil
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
