package foreign

// Python environments for tests.

import (
	"crypto/sha256"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
)

// Python creates a cached environment with the packages in a requirements file, and returns its
// interpreter.
func Python(requirements string) (string, error) {
	want, err := os.ReadFile(requirements)
	if err != nil {
		return "", err
	}
	cache, err := os.UserCacheDir()
	if err != nil {
		return "", err
	}
	env := filepath.Join(cache, "nyala", fmt.Sprintf("engines-%x", sha256.Sum256(want))[:24])
	interpreter, done := filepath.Join(env, "bin", "python"), filepath.Join(env, "complete")
	if _, err := os.Stat(done); err == nil {
		return interpreter, nil
	}
	for _, args := range [][]string{{"python3", "-m", "venv", "--clear", env}, {interpreter, "-m", "pip", "install", "--quiet",
		"--no-compile", "-r", requirements}} {
		if out, err := exec.Command(args[0], args[1:]...).CombinedOutput(); err != nil {
			return "", fmt.Errorf("%v: %w\n%s", args, err, out)
		}
	}
	return interpreter, os.WriteFile(done, nil, 0o600)
}
