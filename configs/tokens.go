package configs

// The tokens file.

import (
	"regexp"
	"strings"
	"time"

	"nyala/configs/internal/yamldoc"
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

// ParseTokens parses a tokens file. Its error is of type Faults. It quotes no line, which may have
// a token in place of its hash.
func ParseTokens(name, content string) ([]Token, error) {
	r, root := parseFile(name, []byte(content), nil, nil)
	var tokens []Token
	if root != nil && root.Kind == yamldoc.KindList {
		tokens = r.readTokens(root)
	} else if root != nil && root.Kind != yamldoc.KindNull {
		r.Report(root.At, "", yamldoc.Problem{Message: "want a list of tokens", Hint: "add them with nyala token create"})
	}
	if len(r.Errors) == 0 {
		return tokens, nil
	}
	for i, f := range r.Errors {
		r.Errors[i].Excerpt, r.Errors[i].Message = "", tokenPattern.ReplaceAllString(f.Message, yamldoc.Redacted)
	}
	return nil, r.err()
}

var (
	tokenPattern     = regexp.MustCompile(`nyala_[0-9a-f]{16,}`)
	tokenNamePattern = regexp.MustCompile(`^[A-Za-z0-9_][A-Za-z0-9_.@-]*$`)
	hashPattern      = regexp.MustCompile(`^[0-9a-fA-F]{64}$`)
)

func (r *reader) readTokens(list *yamldoc.Node) (tokens []Token) {
	lines := map[string]int{} // by name and by hash
	for _, n := range list.Items {
		s := r.section(n, "tokens[]", "token", list.At)
		name := yamldoc.Required(s.Section, "name", "it identifies the token in the audit log", parseTokenName)
		hash := yamldoc.Required(s.Section, "sha256", "nyala token create writes it", parseTokenHash)
		if s.Node("rights") == nil {
			s.ReportMissing("rights", "such as [monitor, read:events]")
		}
		for _, unique := range []yamldoc.Setting[string]{name, hash} {
			if line, duplicate := lines[unique.Value]; duplicate && unique.OK {
				s.Report(unique.At, s.Label, yamldoc.Problemf("the token on line %d has the same name or hash", line))
			}
			lines[unique.Value] = n.At.Line
		}
		tokens = append(tokens, Token{name.Value, hash.Value, s.rights(s.Node("rights"), s.Object("rights")),
			yamldoc.Optional(s.Section, "expires", time.Time{}, parseExpiry).Value})
	}
	return tokens
}

// CheckTokenName returns an error if text cannot be the name of a token.
func CheckTokenName(text string) error {
	_, err := parseTokenName(yamldoc.Value{Text: text, Kind: yamldoc.KindText})
	return err
}

func parseTokenName(v yamldoc.Value) (string, error) {
	if v.Text == "anonymous" {
		return "", yamldoc.Got(v, "another name: the audit log uses this one for requests without a token")
	}
	return matching(v, tokenNamePattern, maxNameLength, "a name of letters, digits and _.@-")
}

func parseTokenHash(v yamldoc.Value) (string, error) {
	if !hashPattern.MatchString(v.Text) {
		return "", yamldoc.Problem{Message: "want the SHA-256 hash of the token, as 64 hex digits"}
	}
	return strings.ToLower(v.Text), nil
}

// ParseExpiry parses when a token expires: a time, a date, or a duration after now.
func ParseExpiry(text string, now time.Time) (time.Time, error) {
	v := yamldoc.Value{Text: text, Kind: yamldoc.KindText}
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
	return parseDuration(yamldoc.Value{Text: text, Kind: yamldoc.KindText})
}

func parseExpiry(v yamldoc.Value) (time.Time, error) {
	at, ok := schema.ParseTime(v.Text, schema.ZoneOptional)
	if !ok || at.IsZero() {
		return at, yamldoc.Got(v, "a date or a time such as 2030-01-31T12:00:00Z")
	}
	return at.UTC().Truncate(time.Second), nil
}
