package kafka

// Downloads and caches Kafka's jars.

import (
	"context"
	_ "embed"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
)

// Version is the Kafka version in pom.xml.
const Version = "4.3.1"

//go:embed pom.xml
var pom []byte

// Fetch returns a directory with Kafka's jars. The first call downloads them with mvn (44 MB), and
// later calls need no network. An empty dir means nyala-test/kafka-<version> in the user's cache
// directory (XDG_CACHE_HOME).
func Fetch(ctx context.Context, dir string) (string, error) {
	return FetchProject(ctx, dir, "kafka-"+Version, pom)
}

// FetchProject is Fetch for the dependencies of any Maven project. name is its directory in the
// cache.
func FetchProject(ctx context.Context, dir, name string, pom []byte) (string, error) {
	if dir == "" {
		cache, err := os.UserCacheDir()
		if err != nil {
			return "", fmt.Errorf("kafka: cache directory: %w", err)
		}
		dir = filepath.Join(cache, "nyala-test", name)
	}
	if _, err := os.Stat(dir); err == nil {
		return dir, nil
	}
	if _, err := exec.LookPath("mvn"); err != nil {
		return "", fmt.Errorf("kafka: fetching %s needs mvn (apt-get install maven, or brew install maven): %w", name, err)
	}
	if err := os.MkdirAll(filepath.Dir(dir), 0o755); err != nil {
		return "", fmt.Errorf("kafka: %w", err)
	}
	// Download into a sibling directory and rename it, so that the result is atomic.
	partial, err := os.MkdirTemp(filepath.Dir(dir), filepath.Base(dir)+".partial-")
	if err != nil {
		return "", fmt.Errorf("kafka: %w", err)
	}
	defer os.RemoveAll(partial)
	if err := copyJars(ctx, partial, name, pom); err != nil {
		return "", err
	}
	if err := os.Rename(filepath.Join(partial, "libs"), dir); err != nil {
		if _, there := os.Stat(dir); there != nil { // otherwise another process was faster
			return "", fmt.Errorf("kafka: %w", err)
		}
	}
	return dir, nil
}

func copyJars(ctx context.Context, dir, name string, pom []byte) error {
	file := filepath.Join(dir, "pom.xml")
	if err := os.WriteFile(file, pom, 0o644); err != nil {
		return fmt.Errorf("kafka: %w", err)
	}
	mvn := exec.CommandContext(ctx, "mvn", "--batch-mode", "--quiet", "--file", file, "dependency:copy-dependencies",
		"-DincludeScope=runtime", "-DoutputDirectory="+filepath.Join(dir, "libs"))
	if out, err := mvn.CombinedOutput(); err != nil {
		return fmt.Errorf("kafka: mvn could not fetch %s: %w\n%s", name, err, out)
	}
	return nil
}
