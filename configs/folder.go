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
// expanded as in a shell. If a directory with the literal name exists, it is used instead, because
// earlier releases did not expand the path.
func (n ClusterNode) DataFolder(env func(string) (string, bool)) (string, error) {
	if _, err := os.Stat(n.Data); err == nil {
		return n.Data, nil
	}
	return expandPath(n.Data, env)
}

// parseDirectory accepts a directory unchanged, but rejects file:// URLs and %NAME% variables.
func parseDirectory(v yamldoc.Value) (string, error) {
	text, err := parseText(v)
	if err != nil {
		return "", err
	}
	p := yamldoc.Got(v, "a directory such as /var/lib/nyala")
	if rest, found := strings.CutPrefix(text, "file://"); found {
		p.Hint = "write " + rest
		return "", p
	}
	if match := regexp.MustCompile(`^%([A-Za-z_][A-Za-z0-9_()]*)%`).FindStringSubmatch(text); match != nil {
		p.Hint = fmt.Sprintf("write ${env:%s} for the variable, or ./%s for a directory of this name", match[1], text)
		return "", p
	}
	return text, nil
}
