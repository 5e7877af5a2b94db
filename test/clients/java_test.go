//go:build external

package clients

import (
	"path/filepath"
	"testing"

	"nyala/test/clients/internal/install"
)

// TestJavaUnits runs the client's own tests, and those of values again with the oldest supported
// Jackson. In clients/java, `mvn test -Djvm=PATH` runs them on another Java.
func TestJavaUnits(t *testing.T) {
	dir := filepath.Join(install.Clone(t), "clients", "java")
	install.Run(t, dir, "mvn", "--batch-mode", "--quiet", "-Dmaven.compiler.failOnWarning", "test")
	install.Run(t, dir, "mvn", "--batch-mode", "--quiet", "-Djackson.version=2.15.2", "-Dtest=ValuesTest", "surefire:test")
}
