package configs

// The tokens file.

import (
	"fmt"
	"regexp"
	"strings"
	"time"

	"nyala/store/schema"
)

// Token is an entry of the tokens file. The token itself is stored nowhere.
type Token struct {
	Name    string    `json:"name"`
	SHA256  string    `json:"-"` // of the token, in lower-case hex
	Rights  Rights    `json:"rights"`
	Expires time.Time `json:"expires,omitzero"` // zero means never
}

// Line returns the token's line in the file.
func (t Token) Line() string {
	pairs := []string{"name", scalarText(t.Name), "sha256", `"` + t.SHA256 + `"`, "rights", flowList(t.Rights)}
	if !t.Expires.IsZero() {
		pairs = append(pairs, "expires", t.Expires.UTC().Format(time.RFC3339))
	}
	return "- " + flowMapping(pairs...) + "\n"
}

// ParseTokens parses a tokens file. Its error is of type Faults. It quotes no line, which may have a
// token in place of its hash.
func ParseTokens(name, content string) ([]Token, error) {
	r, root := parseFile(name, []byte(content), nil, nil)
	var tokens []Token
	if root != nil && root.kind == kindList {
		tokens = r.readTokens(root)
	} else if root != nil && root.kind != kindNull {
		r.fault(root.at, "", problem{"want a list of tokens", "add them with nyala token create"})
	}
	if len(r.faults) == 0 {
		return tokens, nil
	}
	for i, f := range r.faults {
		r.faults[i].Excerpt, r.faults[i].Message = "", tokenPattern.ReplaceAllString(f.Message, hidden)
	}
	return nil, r.faults.sorted()
}

var (
	tokenPattern     = regexp.MustCompile(`nyala_[0-9a-f]{16,}`)
	tokenNamePattern = regexp.MustCompile(`^[A-Za-z0-9_][A-Za-z0-9_.@-]*$`)
	hashPattern      = regexp.MustCompile(`^[0-9a-fA-F]{64}$`)
)

func (r *reader) readTokens(list *node) (tokens []Token) {
	lines := map[string]int{} // by name and by hash
	for _, n := range list.items {
		s := r.section(n, "tokens[]", "token", list.at)
		name := required(s, "name", "it identifies the token in the audit log", parseTokenName)
		hash := required(s, "sha256", "nyala token create writes it", parseTokenHash)
		if s.node("rights") == nil {
			s.missing("rights", "such as [monitor, read:events]")
		}
		for _, unique := range []setting[string]{name, hash} {
			if line, duplicate := lines[unique.value]; duplicate && unique.ok {
				s.fault(unique.at, s.label, problem{fmt.Sprintf("the token on line %d has the same name or hash", line), ""})
			}
			lines[unique.value] = n.at.line
		}
		tokens = append(tokens, Token{name.value, hash.value, s.rights(s.node("rights"), s.object("rights")),
			optional(s, "expires", time.Time{}, parseExpiry).value})
	}
	return tokens
}

// CheckTokenName returns an error if text cannot be the name of a token.
func CheckTokenName(text string) error {
	_, err := parseTokenName(value{text: text, kind: kindText})
	return err
}

func parseTokenName(v value) (string, error) {
	if v.text == "anonymous" {
		return "", got(v, "another name: the audit log uses this one for requests without a token")
	}
	return matching(v, tokenNamePattern, maxNameLength, "a name of letters, digits and _.@-")
}

func parseTokenHash(v value) (string, error) {
	if !hashPattern.MatchString(v.text) {
		return "", problem{"want the SHA-256 hash of the token, as 64 hex digits", ""}
	}
	return strings.ToLower(v.text), nil
}

// ParseExpiry parses when a token expires: a time, a date, or a duration after now.
func ParseExpiry(text string, now time.Time) (time.Time, error) {
	v := value{text: text, kind: kindText}
	if d, err := parseDuration(v); err == nil {
		return now.Add(d + time.Second - 1).Truncate(time.Second).UTC(), nil
	}
	return parseExpiry(v)
}

// ParseOverlap parses how long a rotated token's old secret stays valid.
func ParseOverlap(text string) (time.Duration, error) {
	if text == "0" || text == "0s" {
		return 0, nil
	}
	return parseDuration(value{text: text, kind: kindText})
}

func parseExpiry(v value) (time.Time, error) {
	at, ok := schema.ParseTime(v.text, schema.ZoneOptional)
	if !ok || at.IsZero() {
		return at, got(v, "a date or a time such as 2030-01-31T12:00:00Z")
	}
	return at.UTC().Truncate(time.Second), nil
}
