package configs

// Expansion of a leading ~ or variable in directory names.

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"nyala/configs/internal/yamldoc"
)

// leadingVariablePattern matches a path that starts with a shell variable.
var leadingVariablePattern = regexp.MustCompile(`^\$([A-Za-z_][A-Za-z0-9_]*)(/|$)`)

// expandPath expands a leading ~ or $NAME in a path, as a shell does.
func expandPath(path string, env func(string) (string, bool)) (string, error) {
	name, rest := "", ""
	if match := leadingVariablePattern.FindStringSubmatch(path); match != nil {
		name, rest = match[1], path[1+len(match[1]):]
	} else if path == "~" || strings.HasPrefix(path, "~/") {
		name, rest = "HOME", path[1:]
	} else {
		return path, nil
	}
	value, ok := env(name)
	if !ok || value == "" {
		return "", fmt.Errorf("configs: the path %q needs the environment variable %s, which is not set: use an absolute path", path, name)
	}
	return filepath.Clean(value + rest), nil
}

// DataFolder returns the node's data directory on this machine: Data, with a leading ~ or $NAME
// expanded as in a shell.
func (n ClusterNode) DataFolder(env func(string) (string, bool)) (string, error) {
	expanded, err := expandPath(n.Data, env)
	if expanded == n.Data {
		return expanded, nil
	}

	// Release 0.1.0 did not expand the path. Its node must not start empty in another directory.
	if _, missing := os.Stat(filepath.Join(n.Data, "node.json")); missing == nil {
		return "", fmt.Errorf("configs: the node's data is in a directory with the literal name %q: write ./%s to keep using it",
			n.Data, n.Data)
	}
	return expanded, err
}

// notDirectoryPattern matches a URL of a file, and a variable of Windows. Either would otherwise be
// taken for a relative path.
var notDirectoryPattern = regexp.MustCompile(`^(file://|%[A-Za-z_][A-Za-z0-9_()]*%)`)

func parseDirectory(v yamldoc.Value) (string, error) {
	if notDirectoryPattern.MatchString(v.Text) {
		return "", yamldoc.Got(v, "a directory such as /var/lib/nyala or ${env:DATA}/nyala")
	}
	return parseText(v)
}
