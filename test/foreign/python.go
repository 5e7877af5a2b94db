package foreign

// Python environments for tests.

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// Python creates a cached environment with the packages in a requirements file, and returns its
// interpreter.
func Python(requirements string) (string, error) {
	want, err := os.ReadFile(requirements)
	if err != nil {
		return "", err
	}
	return pythonWith(want)
}

func pythonWith(want []byte) (string, error) {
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
		"--no-compile", "-r", "/dev/stdin"}} {
		cmd := exec.Command(args[0], args[1:]...)
		cmd.Stdin = bytes.NewReader(want)
		if out, err := cmd.CombinedOutput(); err != nil {
			return "", fmt.Errorf("%v: %w\n%s", args, err, out)
		}
	}
	return interpreter, os.WriteFile(done, nil, 0o600)
}

// InstallClient runs a page's pip command in dir, beside a copy of the Python client. It leaves the
// interpreter's environment unchanged, and returns the folder for PYTHONPATH. The current folder must
// be a package below test.
func InstallClient(interpreter, dir, command string) (string, error) {
	root, err := exec.Command("go", "list", "-m", "-f", "{{.Dir}}").Output()
	if err != nil {
		return "", fmt.Errorf("foreign: find the repository's root: %w", err)
	}
	client := filepath.Join(strings.TrimSpace(string(root)), "clients", "python")
	if err := os.CopyFS(filepath.Join(dir, "clients", "python"), os.DirFS(client)); err != nil {
		return "", err
	}
	cmd := exec.Command("sh", "-ec", command)
	cmd.Dir, cmd.Env = dir, append(os.Environ(), "PIP_PREFIX="+dir, "PATH="+filepath.Dir(interpreter)+":"+os.Getenv("PATH"))
	out, err := cmd.CombinedOutput()
	// Any other package would be an extra whose version is not the tested one.
	installed, _ := filepath.Glob(filepath.Join(dir, "lib", "*", "site-packages", "*.dist-info"))
	if err != nil || len(installed) != 1 {
		return "", fmt.Errorf("%s: got %v, want only the client: %v\n%s", command, installed, err, out)
	}
	return filepath.Dir(installed[0]), os.RemoveAll(filepath.Join(dir, "clients"))
}
