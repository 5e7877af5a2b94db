package acceptance

// Builds nyala as it is, and as it was at a release.

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// NewestRelease is the commit of the newest release from which upgrades are tested.
const NewestRelease = "bf2ae78"

// Build builds today's nyala into a folder.
func Build(dir string) (binary string, err error) {
	binary = filepath.Join(dir, "nyala")
	_, err = runIn("", "go", "build", "-o", binary, "nyala")
	return binary, err
}

// FindRelease returns an error if the repository's history lacks a commit.
func FindRelease(commit string) error {
	if _, err := runIn("", "git", "cat-file", "-e", commit+"^{commit}"); err != nil {
		return fmt.Errorf("the repository's history lacks the release %s: fetch all of it (git fetch --unshallow): %w", commit, err)
	}
	return nil
}

// BuildRelease builds a commit of the repository's history into a folder. Its source stays there, in
// "before".
func BuildRelease(dir, commit string) (binary string, err error) {
	root, err := runIn("", "git", "rev-parse", "--show-toplevel")
	if err != nil {
		return "", err
	}
	source, archive := filepath.Join(dir, "before"), filepath.Join(dir, "before.tar")
	if _, err := runIn(root, "git", "archive", "--prefix", "before/", "--output", archive, commit); err != nil {
		return "", err
	}
	if _, err := runIn(dir, "tar", "-xf", archive); err != nil {
		return "", err
	}
	binary = filepath.Join(dir, "nyala-before")
	_, err = runIn(source, "go", "build", "-trimpath", "-o", binary, ".")
	return binary, err
}

// runIn runs a command of the machine in a folder and returns its output.
func runIn(dir, name string, args ...string) (string, error) {
	cmd := exec.Command(name, args...)
	cmd.Dir, cmd.Env = dir, append(os.Environ(), "CGO_ENABLED=0")
	out, err := cmd.CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("acceptance: %s: %w\n%s", cmd, err, out)
	}
	return strings.TrimSpace(string(out)), nil
}
