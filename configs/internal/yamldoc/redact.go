package yamldoc

// Redaction of secrets in errors, including secrets that are misplaced or break the file's syntax.

import (
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Redacted replaces a secret in all output.
const Redacted = "***"

// secretName matches the end of a key that holds a secret, whether it is ours, misspelled, or from
// another program. It does not match a key that names a file with a secret.
const secretName = `(?:\bpa?s+(?:w?o?r?d|w)?|pass(?:w?o?r?[dt]|phrase|w)|[_.-]pass|pwd|\bpw|secret|\bhash[_-]?(?:s\w*|key)|salt|credentials?|token|` +
	`jaas[._-]?config|user[._-]?info|(?:api|access|secret|private|store)[._-]?key|authorization)`

var (
	// secretKeyPattern matches such a key up to its value. The colon may lack its space, be an
	// equals sign, or be missing.
	secretKeyPattern = regexp.MustCompile(`(?i)` + secretName + `["']?\s*[:=]\s*|^[\s-]*[\w.-]*` + secretName + `\s+`)
	// loginPattern finds a user and a password before a host, with or without a scheme.
	loginPattern      = regexp.MustCompile(`://([^\s/]*:\S*@)|([^\s/:"'\[{,]*:[^\s/]\S*@)`)
	privateKeyPattern = regexp.MustCompile(`-----BEGIN [A-Z ]*PRIVATE KEY`)
	// secretVariablePattern matches a reference to an environment variable whose name suggests a
	// secret.
	secretVariablePattern = regexp.MustCompile(`(?i)^\$\{env:\w*(?:` + secretName + `|_pw|key)\s*(?:\}|:-)`)

	onlyReference  = regexp.MustCompile(`^["']?` + referencePattern.String() + `["']?(\s*$|\s*[,}]|\s+#)`)
	flowEndPattern = regexp.MustCompile(`[\s}\]]*(,\s*["']?[A-Za-z_][\w.-]*["']?:(\s|$)|,?\s*$)`)
	quotedPattern  = regexp.MustCompile(`"(?:[^"\\]|\\.)*"|\B'[^']*'\B`)
	// fileNamePattern matches text that is far more likely a file name than a secret.
	fileNamePattern = regexp.MustCompile(`^(?:(?:~|\.{0,2}|\$\w+)/[\w./ -]*|[\w./ -]*\.[a-z][a-z0-9]{1,7}|[a-z/_-]+)$`)
)

// loginStart returns the index of a login in text, or -1.
func loginStart(text string) int {
	m := loginPattern.FindStringSubmatchIndex(text)
	if m == nil {
		return -1
	}
	return max(m[2], m[4])
}

// TruncateSecret truncates text at the start of a secret.
func TruncateSecret(text string) string {
	end := len(text)
	if i := loginStart(text); i >= 0 {
		end = i
	}
	if m := privateKeyPattern.FindStringIndex(text); m != nil {
		end = min(end, m[0])
	}
	if m := secretKeyPattern.FindStringIndex(text); m != nil {
		end = min(end, m[1])
	}
	if end == len(text) {
		return text
	}
	return text[:end] + Redacted
}

// redactLines returns the lines with secrets redacted, for use in excerpts. It operates on the
// text, so that it also works for a file that cannot be parsed, and errs on the side of hiding too
// much. A value that is only a reference is shown, because its name is needed to fix it. A
// reference with a default is hidden.
func redactLines(lines [][]rune) []redactedLine {
	shown := make([]redactedLine, len(lines))
	below := -1    // lines indented deeper than this belong to a secret
	next := false  // the secret is on the next line
	inKey := false // the line is in a private key
	depth := 0     // number of braces left open by earlier lines
	for i, line := range lines {
		text := string(line)
		indent := len(text) - len(strings.TrimLeft(text, " "))
		shown[i] = redactedLine{text: line}
		switch {
		case strings.TrimSpace(text) == "":
		case next || inKey || below >= 0 && indent > below:
			next, shown[i] = false, redactRange(line, indent, len(line))
		default:
			s := findSecrets(text, depth > 0)
			below, next = -1, s.next
			if s.continues {
				below = indent
			}
			if s.from < s.to {
				shown[i] = redactRange(line, utf8.RuneCountInString(text[:s.from]), utf8.RuneCountInString(text[:s.to]))
			}
		}
		inKey = (inKey || privateKeyPattern.MatchString(text)) && !strings.Contains(text, "-----END")
		depth = max(0, depth+strings.Count(text, "{")-strings.Count(text, "}"))
	}
	return shown
}

// secretSpan covers all secrets of a line, in bytes.
type secretSpan struct {
	from, to  int
	continues bool // into the following lines that are indented deeper
	next      bool // the line ends with a secret's key
}

// findSecrets finds the secrets in one line. inFlow reports whether the line starts inside { }.
func findSecrets(text string, inFlow bool) secretSpan {
	s := secretSpan{from: len(text)}
	add := func(from, to int) {
		if from < to {
			s.from, s.to = min(s.from, from), max(s.to, to)
		}
	}
	if i := loginStart(text); i >= 0 {
		add(i, len(text))
	}
	if m := privateKeyPattern.FindStringIndex(text); m != nil {
		add(m[0], len(text))
	}
	for _, m := range secretKeyPattern.FindAllStringIndex(text, -1) {
		rest := text[m[1]:]
		end, continues := secretEnd(rest, inFlow || strings.Contains(text[:m[0]], "{"))
		add(m[1], m[1]+end)
		s.continues, s.next = s.continues || continues, rest == ""
	}
	return s
}

// secretEnd returns the length in bytes of the secret at the start of text, and whether it may
// continue on the following lines. flow reports whether its key is inside { }.
func secretEnd(text string, flow bool) (end int, continues bool) {
	if match := onlyReference.FindString(text); match != "" && !strings.Contains(match, ":-") {
		return 0, false
	}
	if !flow {
		return len(strings.TrimRight(text, " ")), true
	}
	if strings.HasPrefix(text, `"`) || strings.HasPrefix(text, "'") {
		// Use the last quote on the line, so that an escaped quote does not end the secret early.
		end = strings.LastIndexByte(text, text[0])
		if end == 0 {
			return len(text), true
		}
	}
	// A comma or a brace may be part of the secret, so only the next key or the end of the line
	// ends it.
	end += flowEndPattern.FindStringIndex(text[end:])[0]
	return end, end == len(text)
}

func redactRange(line []rune, from, to int) redactedLine {
	return redactedLine{text: slices.Concat(line[:from], []rune(Redacted), line[to:]), from: from, to: to}
}

// RedactFrom redacts a line from the given column to its end, in all later excerpts.
func (s *Source) RedactFrom(line, column int) {
	if line < 1 || line > len(s.Lines) {
		return
	}
	from := min(column-1, len(s.Lines[line-1]))
	if before := s.redacted[line-1]; before.to > 0 {
		from = min(from, before.from)
	}
	s.redacted[line-1] = redactRange(s.Lines[line-1], from, len(s.Lines[line-1]))
}

// redact removes any part of a secret that a message about a position quotes.
func (s *Source) redact(schema *Schema, at Position, message string) string {
	var words []string // the words of the secret, if the position is inside one
	if at.Line >= 1 && at.Line <= len(s.redacted) {
		if line := s.redacted[at.Line-1]; at.Column > line.from && at.Column <= line.to {
			words = strings.FieldsFunc(string(s.Lines[at.Line-1][line.from:line.to]), isNotInWord)
		}
	}
	message = quotedPattern.ReplaceAllStringFunc(message, func(quoted string) string {
		inner := quoted[1 : len(quoted)-1]
		if len(words) > 0 && !schema.isKey(inner) {
			return `"` + Redacted + `"`
		}
		return quoted[:1] + TruncateSecret(inner) + quoted[:1]
	})
	for _, word := range words {
		if len(word) > 3 && !schema.isKey(word) {
			message = regexp.MustCompile(`\b`+word+`\b`).ReplaceAllLiteralString(message, Redacted)
		}
	}
	if i := loginStart(message); i >= 0 { // a hint may repeat an address without quotes
		message = message[:i] + Redacted + message[strings.LastIndexByte(message, '@'):]
	}
	return message
}

func isNotInWord(r rune) bool { return r != '_' && !unicode.IsLetter(r) && !unicode.IsDigit(r) }

// redactUnknown hides the value of an unknown key in a section with credentials, unless the key
// resembles one that is not secret.
func (s *Section) redactUnknown(e Entry, intended string) {
	schema, src := s.reader.schema, s.reader.Source
	harmless := intended != "" && !s.isSecret(intended) && !schema.IsSecretFile(intended) || schema.Owner(e.Key.Text) != ""
	if schema.HasCredentials(s.Path) && !harmless && e.Value.Kind <= KindBool && e.Value.At.Line > 0 &&
		src.redacted[e.Value.At.Line-1].to == 0 {
		src.RedactFrom(e.Value.At.Line, e.Value.At.Column)
	}
}

// SecretFileError returns the error for a secret's file that cannot be read. The file name may be
// the secret itself, written under the wrong key.
func (s *Section) SecretFileError(key string, name Setting[string], err error) error {
	if !s.reader.schema.IsSecretFile(key) || fileNamePattern.MatchString(name.Value) && !strings.Contains(s.Node(key).Text, "${") {
		return err
	}
	if !onlyReference.MatchString(s.Node(key).Text) || strings.Contains(s.Node(key).Text, ":-") {
		s.reader.Source.RedactFrom(name.At.Line, name.At.Column)
	}
	return Problem{quotedPattern.ReplaceAllLiteralString(err.Error(), `"`+Redacted+`"`), key + " takes a file name, not the file's content"}
}
