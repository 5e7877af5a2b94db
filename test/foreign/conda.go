package foreign

// Installation of conda-forge programs for tests.

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
)

// Conda installs a package once, and returns one of its programs.
func Conda(name, version, program string) (string, error) {
	cache, err := os.UserCacheDir()
	if err != nil {
		return "", err
	}
	dir := filepath.Join(cache, "nyala", program+"-"+version)
	program = filepath.Join(dir, "bin", program)
	if _, err := os.Stat(program); err == nil {
		return program, nil
	}
	if out, err := exec.Command("micromamba", "create", "-q", "-y", "-p", dir, "-c",
		"conda-forge", name+"="+version).CombinedOutput(); err != nil {
		return "", fmt.Errorf("micromamba is needed to install %s: %w\n%s", name, err, out)
	}
	return program, nil
}
