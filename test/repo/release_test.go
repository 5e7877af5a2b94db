package repo

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"nyala/internal/release"
)

func TestCopiesOfTheReleaseNumberAgree(t *testing.T) {
	for file, want := range map[string]string{
		"packaging/helm/nyala/Chart.yaml": "\nversion: " + release.Number + "\nappVersion: " + release.Number + "\n",
		"clients/python/pyproject.toml":   "\nversion = \"" + release.Number + "\"\n",
		"clients/java/pom.xml":            "\n  <version>" + release.Number + "</version>\n",
		"docs/start/install.md":           "<version>" + release.Number + "</version>",
		"docs/query/java.md":              "nyala:nyala-client:" + release.Number + "`",
	} {
		if text, err := os.ReadFile(file); err != nil || !strings.Contains(string(text), want) {
			t.Errorf("%s lacks %q (%v)", file, want, err)
		}
	}
	want := "packaging/build " + release.Number + " "
	if out := mustRun(t, ".", "env", "-u", "VERSION", "make", "--dry-run", "dist"); !strings.Contains(out, want) {
		t.Errorf("make dist does not run %q:\n%s", want, out)
	}
}

func TestReleaseRejectsMixedVersions(t *testing.T) {
	for _, target := range []string{"wheel", "jar", "chart"} {
		out, status := run(t, ".", "env", "GO=false", "packaging/build", "0.0.1", "nfpm", t.TempDir(), "linux/amd64", target)
		if status == 0 || !strings.Contains(out, "is not version 0.0.1") {
			t.Errorf("%s: exit status %d: %s", target, status, out)
		}
	}
}

func TestModuleWithoutLicenceFailsTheBuild(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{
		"go":           "#!/bin/sh\ncase $1 in env) echo \"$PWD/root\";; list) echo \"example.com/m|$PWD/m|$PWD/m/sub\";; esac\n",
		"root/LICENSE": "Go", "m/NOTICE": "notice", "m/license.go": "package m", "m/sub/COPYING": "sub",
	} {
		name = filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(name, []byte(text), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	script, _ := filepath.Abs("packaging/licenses")
	if out, status := run(t, dir, "env", "GO=./go", script, "nyala", "out"); status == 0 || !strings.Contains(out, "of example.com/m in") {
		t.Fatalf("exit status %d: %s", status, out)
	}
	got := mustRun(t, dir, "sh", "-ec", `echo own >m/License.md; GO=./go "$0" nyala out; cd out; find . -type f | LC_ALL=C sort`, script)
	want := "./example.com/m/License.md\n./example.com/m/NOTICE\n./example.com/m/sub/COPYING\n./go/LICENSE\n./uplot/LICENSE\n"
	if got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
}
