package protobundle

// Joining and splitting bundles.

import (
	"regexp"
	"strings"
)

const separator = "\n// nyala:file "

var (
	// statement also matches comments and strings, so that it finds no imports inside them.
	statement = regexp.MustCompile(`//.*|(?s:/\*.*?\*/)|"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'|` +
		`\bimport(?:\s+public|\s+weak)?\s*["']([^"'\n]+)["']`)
	builtin = regexp.MustCompile(`^(google/protobuf|google/type|confluent)/`)
)

// Join appends the files that text imports, directly or indirectly, except for the built-in ones.
// Text without such imports is returned unchanged.
func Join(text string, read func(name string) (string, error)) (string, error) {
	_, files := Split(text)
	for queue := []string{text}; len(queue) > 0; queue = queue[1:] {
		for _, match := range statement.FindAllStringSubmatch(queue[0], -1) {
			name := match[1]
			if _, known := files[name]; known || name == "" || builtin.MatchString(name) {
				continue
			}
			file, err := read(name)
			if err != nil {
				return "", err
			}
			files[name], queue = file, append(queue, file)
			text += separator + name + "\n" + file
		}
	}
	return text, nil
}

// Split returns the main file, and the imported ones by name.
func Split(text string) (main string, files map[string]string) {
	parts, files := strings.Split(text, separator), map[string]string{}
	for _, part := range parts[1:] {
		name, file, _ := strings.Cut(part, "\n")
		files[name] = file
	}
	return parts[0], files
}
