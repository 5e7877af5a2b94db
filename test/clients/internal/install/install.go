package install

// The node's binary, and copies of the clients.

import (
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"nyala/test/internal/rig"
)

var binary = flag.String("nyala", "", "the absolute path of a binary to use instead of building one")

// QuickJava are the options of a JVM that starts quickly on a small machine.
const QuickJava = "-XX:TieredStopAtLevel=1 -XX:+UseSerialGC"

// Binary returns the path of a program that is named nyala.
func Binary(t *testing.T) string {
	if *binary == "" {
		return rig.Binary(t)
	}
	dir := t.TempDir()
	Run(t, dir, "cp", *binary, "nyala")
	return filepath.Join(dir, "nyala")
}

// Run runs a command that must succeed, and returns its standard output.
func Run(t *testing.T, dir string, args ...string) string {
	t.Helper()
	var stderr strings.Builder
	cmd := exec.CommandContext(t.Context(), args[0], args[1:]...)
	cmd.Dir, cmd.Stderr = dir, &stderr
	cmd.Env = append(cmd.Environ(), "MAVEN_OPTS="+os.Getenv("MAVEN_OPTS")+" "+QuickJava)
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s: %v\n%s%s", cmd, err, out, &stderr)
	}
	return string(out)
}

// Root returns the root of the checkout.
func Root(t *testing.T) string {
	return strings.TrimSpace(Run(t, "", "git", "rev-parse", "--show-toplevel"))
}

// Clone returns a new folder named nyala with the clients and their drivers, without ignored files.
func Clone(t *testing.T) string {
	root, clone := Root(t), filepath.Join(t.TempDir(), "nyala")
	files := Run(t, root, "git", "ls-files", "--cached", "--others", "--exclude-standard", "clients", "test/clients/drivers")
	for name := range strings.FieldsSeq(files) {
		text, err := os.ReadFile(filepath.Join(root, name))
		if os.IsNotExist(err) { // deleted, but not yet committed
			continue
		} else if err != nil {
			t.Fatal(err)
		}
		Save(t, filepath.Join(clone, name), string(text))
	}
	return clone
}

// Save writes a file, and creates its folder.
func Save(t *testing.T, name, text string) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(name), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

// Python returns the interpreter of a new environment with a clone's client. extras is "", or as in "[arrow]".
func Python(t *testing.T, clone, extras string) string {
	Run(t, clone, "python3", "-m", "venv", "venv")
	Run(t, clone, "venv/bin/pip", "install", "--quiet", "--no-compile", "./clients/python"+extras)
	return filepath.Join(clone, "venv", "bin", "python")
}

// Java returns a class path with a clone's client and its dependencies.
func Java(t *testing.T, clone string) string {
	dir := filepath.Join(clone, "clients", "java")
	Run(t, dir, "mvn", "--batch-mode", "--quiet", "-Dmaven.test.skip", "package")
	return dir + "/target/*:" + dir + "/target/lib/*"
}
