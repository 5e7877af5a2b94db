package configs

// Rights, and what they allow.

import (
	"regexp"
	"slices"
	"strings"

	"nyala/configs/internal/yamldoc"
)

// Rights is a list of monitor, admin, read:TABLE and write:TABLE. TABLE may end in *.
type Rights []string

// Allow reports whether the rights include one that has no wildcard. A wildcard never matches a
// system table, because dead letters hold the complete records of all topics.
func (r Rights) Allow(right string) bool {
	_, table, _ := strings.Cut(right, ":")
	return slices.ContainsFunc(r, func(held string) bool {
		if held == "admin" || held == right {
			return true
		}
		prefix, wildcard := strings.CutSuffix(held, "*")
		return wildcard && table != "" && !strings.HasPrefix(table, "nyala.") && strings.HasPrefix(right, prefix)
	})
}

var rightPattern = regexp.MustCompile(`^(monitor|admin|(read|write):(\*|[A-Za-z_][A-Za-z0-9_-]*\*?)|read:nyala\.[a-z_]+)$`)

// CheckRight returns an error if text is not a right.
func CheckRight(text string) error {
	_, err := parseRight(yamldoc.Value{Text: text, Kind: yamldoc.KindText})
	return err
}

func parseRight(v yamldoc.Value) (string, error) {
	if rightPattern.MatchString(v.Text) {
		return v.Text, nil
	}
	p := yamldoc.Got(v, "monitor, admin, read:TABLE or write:TABLE")
	p.Hint = "TABLE may end in *"
	if strings.Contains(v.Text, ":nyala.") {
		p.Hint = "system tables are read-only, and need their full name, as in read:nyala.dead_letters"
	}
	return "", p
}

// rights reads a list of rights. A nil node is an empty list.
func (r *reader) rights(n *yamldoc.Node, object string) (out Rights) {
	if n == nil {
		return nil
	}
	if n.Kind != yamldoc.KindList {
		r.WrongKind(n, object, "a list of rights such as [monitor, read:events]")
	}
	for _, item := range n.Items {
		if v, ok := r.Scalar(item, object, "a right such as read:events, without a space", false); ok {
			right, _ := yamldoc.ParseValue(r.Reader, v, object, parseRight)
			out = append(out, right)
		}
	}
	return out
}
