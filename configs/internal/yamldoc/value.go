package yamldoc

// Scalar values and the expansion of their references.

import (
	"errors"
	"fmt"
	"io/fs"
	"regexp"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"nyala/offsets/assert"
)

// MaxReferencedBytes limits the size of ${file:PATH} and of the TLS and SASL files.
const MaxReferencedBytes = 1 << 20

// Value is a scalar from the file or from a flag, with its references expanded.
type Value struct {
	Text   string
	Kind   Kind   // KindText, KindNumber or KindBool
	Quoted bool   // literal text in quotes
	From   string // the reference or flag that supplied the text, which then converts to its key's type
	Secret bool   // must not be shown
	At     Position
}

// Located is a value with its position.
type Located[T any] struct {
	Value T
	At    Position
}

// String describes the value for the "got" part of a message.
func (v Value) String() string {
	switch {
	case v.Secret:
		return "a hidden value"
	case strings.HasPrefix(v.From, "${file:"):
		return "the content of " + v.From
	case v.Text == "" && v.From != "" && v.At.Line > 0:
		return "nothing from " + v.From
	case secretVariablePattern.MatchString(v.From):
		return "the value of " + v.From
	case v.From != "" && v.At.Line > 0: // not from a flag
		return fmt.Sprintf("%s from %s", Quote(v.Text), v.From)
	case v.Text == "":
		return `""`
	case v.Kind == KindNumber:
		return "the number " + v.Text
	case v.Kind == KindBool:
		return v.Text
	}
	return Quote(v.Text)
}

// maxQuoted limits the text that a message quotes. The excerpt shows the rest.
const maxQuoted = 60

// Quote quotes text for a message, without secrets and shortened if it is long.
func Quote(text string) string {
	text = TruncateSecret(text)
	if runes := []rune(text); len(runes) > maxQuoted {
		text = string(runes[:maxQuoted]) + "…"
	}
	if strings.Contains(text, `"`) && !strings.ContainsAny(text, "'\\") &&
		!strings.ContainsFunc(text, func(r rune) bool { return !unicode.IsPrint(r) }) {
		return "'" + text + "'" // easier to read than escapes
	}
	return strconv.Quote(text)
}

// IsText reports whether the value is acceptable as text. An unquoted number or boolean is usually
// an error.
func (v Value) IsText() bool { return v.Kind == KindText || v.From != "" }

// Resolver provides the environment and the files for references.
type Resolver struct {
	Env      func(string) (string, bool)
	ReadFile func(string) ([]byte, error) // takes the name as written in the configuration
}

var variablePattern = regexp.MustCompile(`^[A-Za-z_][A-Za-z0-9_]*$`)

// resolve expands the references in text. It reports each failure with its character index in the
// text. from is the first reference, or "".
func (r Resolver) resolve(text string, report func(index int, reference string, p Problem)) (resolved, from string, ok bool) {
	var b strings.Builder
	ok = true
	for rest := text; rest != ""; {
		i := strings.IndexByte(rest, '$')
		if i < 0 {
			b.WriteString(rest)
			break
		}
		b.WriteString(rest[:i])
		rest = rest[i:]
		switch {
		case strings.HasPrefix(rest, "$${"):
			b.WriteString("${")
			rest = rest[3:]
		case !strings.HasPrefix(rest, "${"):
			b.WriteByte('$')
			rest = rest[1:]
		default:
			reference, after, closed := strings.Cut(rest, "}")
			if closed {
				reference += "}"
			}
			content, err := r.lookup(reference, closed)
			if err != nil {
				p := Problem{}
				assert.That(errors.As(err, &p), "yamldoc: reference %s: %v", reference, err)
				report(utf8.RuneCountInString(text[:len(text)-len(rest)]), reference, p)
				ok = false
			}
			if from == "" {
				from = reference
			}
			b.WriteString(content)
			rest = after
		}
	}
	return b.String(), from, ok
}

// lookup returns the value of one reference.
func (r Resolver) lookup(reference string, closed bool) (string, error) {
	inner := strings.TrimSuffix(strings.TrimPrefix(reference, "${"), "}")
	if !closed {
		return "", Problem{"the reference " + Quote(reference) + " has no closing }", "write $${ for a literal ${"}
	}
	if strings.Contains(inner, "${") {
		return "", Problem{"references cannot be nested", ""}
	}
	source, name, found := strings.Cut(inner, ":")
	switch {
	case found && source == "env":
		return r.variable(name)
	case found && source == "file" && name != "":
		content, err := r.File(name)
		return strings.TrimSuffix(strings.TrimSuffix(content, "\n"), "\r"), err
	}
	p := Problem{"unknown reference " + Quote(reference),
		"write ${env:NAME}, ${env:NAME:-default} or ${file:PATH}, or $${ for a literal ${"}
	if variablePattern.MatchString(inner) {
		p.Hint = DidYouMean("${env:" + inner + "}")
	}
	return "", p
}

func (r Resolver) variable(text string) (string, error) {
	name, fallback, hasFallback := strings.Cut(text, ":-")
	if !variablePattern.MatchString(name) {
		return "", Problem{fmt.Sprintf("%q is not a valid environment variable name", name), "write ${env:NAME} or ${env:NAME:-default}"}
	}
	content, set := r.Env(name)
	switch {
	case hasFallback && content == "":
		return fallback, nil
	case !set:
		return "", Problem{"the environment variable " + name + " is not set", ""}
	}
	return content, CheckContent("the environment variable "+name, content)
}

// File returns a file's content, as text.
func (r Resolver) File(name string) (string, error) {
	data, err := r.BinaryFile(name)
	if err != nil {
		return "", err
	}
	text := DecodeText([]byte(data))
	return text, CheckContent(fmt.Sprintf("the file %q", name), text)
}

// BinaryFile returns a file's content unchanged.
func (r Resolver) BinaryFile(name string) (string, error) {
	if strings.ContainsRune(name, 0) {
		return "", Problem{"a file name cannot contain the character U+0000", ""}
	}
	data, err := r.ReadFile(name)
	if err != nil {
		// The message already contains the path, which the system's error would repeat.
		if cause := (*fs.PathError)(nil); errors.As(err, &cause) {
			err = cause.Err
		}
		return "", Problem{fmt.Sprintf("the file %q cannot be read: %v", name, err), ""}
	}
	if len(data) > MaxReferencedBytes {
		return "", Problem{fmt.Sprintf("the file %q is larger than %dMiB", name, MaxReferencedBytes>>20), ""}
	}
	return string(data), nil
}

// CheckContent rejects content that is not allowed in the configuration itself and could not be
// printed.
func CheckContent(what, content string) error {
	if !utf8.ValidString(content) {
		return Problem{what + " is not UTF-8 text", ""}
	}
	for _, r := range content {
		if unicode.IsControl(r) && r != '\n' && r != '\r' && r != '\t' {
			return Problem{fmt.Sprintf("%s contains the character U+%04X", what, r), ""}
		}
	}
	return nil
}
