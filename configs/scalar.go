package configs

// Parsing of single values: names, addresses, numbers and choices.

import (
	"fmt"
	"net"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"nyala/configs/internal/yamldoc"
)

// Each function in this file parses one scalar, and returns a problem as its error.

// parseText accepts any non-empty text.
func parseText(v yamldoc.Value) (string, error) {
	switch {
	case !v.IsText() && v.Secret:
		return "", yamldoc.Problem{Message: "got a number or a boolean, want text", Hint: "put it in quotes"}
	case !v.IsText():
		return "", yamldoc.Got(v, "text").WithHint(fmt.Sprintf("put it in quotes: %q", v.Text))
	case v.Text == "":
		return "", yamldoc.Got(v, "non-empty text")
	case strings.ContainsFunc(v.Text, unicode.IsControl) && !v.Secret:
		return "", yamldoc.Got(v, "a single line of text without control characters")
	}
	return v.Text, nil
}

func parseBool(v yamldoc.Value) (bool, error) {
	switch {
	case v.Text == "true" && (v.From != "" || !v.Quoted):
		return true, nil
	case v.Text == "false" && (v.From != "" || !v.Quoted):
		return false, nil
	}
	p := yamldoc.Got(v, "true or false")
	switch strings.ToLower(v.Text) {
	case "true", "yes", "on", "y", "1":
		p.Hint = "write true"
	case "false", "no", "off", "n", "0":
		p.Hint = "write false"
	}
	if v.Quoted && v.From == "" && p.Hint != "" {
		p.Hint += ", without quotes"
	}
	return false, p
}

// parseInteger returns a parser for integers from lowest to highest. what describes the value in
// errors.
func parseInteger(lowest, highest int, what string) func(yamldoc.Value) (int, error) {
	return func(v yamldoc.Value) (int, error) {
		want := fmt.Sprintf("%s from %d to %d", what, lowest, highest)
		if v.Quoted && v.From == "" {
			return 0, yamldoc.Got(v, want).WithHint("remove the quotes")
		}
		n, err := strconv.Atoi(v.Text)
		if err != nil || n < lowest || n > highest || v.Text != strconv.Itoa(n) {
			return 0, yamldoc.Got(v, want)
		}
		return n, nil
	}
}

// choice returns a parser that accepts one of the options.
func choice[T ~string](options ...T) func(yamldoc.Value) (T, error) {
	var names []string
	for _, option := range options {
		names = append(names, string(option))
	}
	return func(v yamldoc.Value) (T, error) {
		if slices.Contains(names, v.Text) {
			return T(v.Text), nil
		}
		return "", yamldoc.Got(v, yamldoc.Enumerate(names, "or")).WithHint(yamldoc.Suggest(v.Text, names))
	}
}

// Names start with a letter, so that they need no quotes in SQL, YAML or a shell.
var (
	columnPattern = regexp.MustCompile(`^[\pL_][\pL\pM\p{Nd}_]*$`)
	namePattern   = regexp.MustCompile(`^[A-Za-z_][A-Za-z0-9_-]*$`)
	groupPattern  = regexp.MustCompile(`^[A-Za-z0-9_][A-Za-z0-9_.-]*$`)
	topicPattern  = regexp.MustCompile(`^[A-Za-z0-9._-]+$`)
)

func parseColumnName(v yamldoc.Value) (string, error) {
	return matching(v, columnPattern, maxNameLength, "a name of letters, digits and _, not beginning with a digit")
}

func parseTableName(v yamldoc.Value) (string, error) {
	if strings.HasPrefix(v.Text, "nyala.") {
		return "", yamldoc.Got(v, "another name").WithHint("names that start with nyala. are reserved for system tables")
	}
	return parseName(v)
}

// parseName parses the name of a cluster, a node or a table.
func parseName(v yamldoc.Value) (string, error) {
	return matching(v, namePattern, maxNameLength, "a name of letters, digits, _ and -, beginning with a letter or _")
}

// parseGroupName parses the name of a connector or a consumer group.
func parseGroupName(v yamldoc.Value) (string, error) {
	return matching(v, groupPattern, maxNameLength, "a name of letters, digits, _, - and dots, not beginning with - or a dot")
}

func parseTopic(v yamldoc.Value) (string, error) {
	if v.Text == "." || v.Text == ".." {
		return "", yamldoc.Got(v, "another name: Kafka does not allow it")
	}
	return matching(v, topicPattern, maxTopicLength, "a topic: letters, digits, dots, _ and -")
}

func parseOptionalTopic(v yamldoc.Value) (string, error) {
	if v.IsText() && v.Text == "" {
		return "", nil
	}
	return parseTopic(v)
}

func matching(v yamldoc.Value, pattern *regexp.Regexp, highest int, want string) (string, error) {
	text, err := parseText(v)
	switch {
	case err != nil && !v.IsText() && pattern.MatchString(v.Text):
		return "", err
	case err != nil, !pattern.MatchString(text):
		return "", yamldoc.Got(v, want)
	case len(text) > highest:
		return "", yamldoc.Got(v, fmt.Sprintf("at most %d characters", highest))
	}
	return text, nil
}

// The example addresses in messages.
const (
	peerExample   = "10.0.0.1:7401"
	httpExample   = "10.0.0.1:7481"
	brokerExample = "kafka-1:9092"
)

// parsePeer parses an address that other nodes can dial.
func parsePeer(v yamldoc.Value) (string, error) {
	return parseRemoteAddress(v, peerExample, "the other nodes dial this address")
}

// parseBroker parses the address of a Kafka broker.
func parseBroker(v yamldoc.Value) (string, error) {
	return parseRemoteAddress(v, brokerExample, "the nodes dial this address")
}

func parseRemoteAddress(v yamldoc.Value, example, why string) (string, error) {
	host, port, err := splitAddress(v, example)
	if err != nil {
		return "", err
	}
	if isWildcard(host) {
		return "", yamldoc.Got(v, "host:port such as "+example).WithHint(why + ", so it needs a host")
	}
	return net.JoinHostPort(host, port), nil
}

// parseListen parses a listen address. The host is optional.
func parseListen(v yamldoc.Value) (string, error) {
	host, port, err := splitAddress(v, httpExample)
	if err != nil {
		return "", err
	}
	return net.JoinHostPort(host, port), nil
}

func isWildcard(host string) bool {
	return host == "" || net.ParseIP(host) != nil && net.ParseIP(host).IsUnspecified()
}

var hostPattern = regexp.MustCompile(`^[A-Za-z0-9._:%-]*$`)

// splitAddress parses host:port, with a numeric port from 1 to 65535.
func splitAddress(v yamldoc.Value, example string) (host, port string, err error) {
	want := "host:port such as " + example
	if !v.IsText() {
		return "", "", yamldoc.Got(v, want)
	}
	if scheme, rest, found := strings.Cut(v.Text, "://"); found {
		return "", "", yamldoc.Got(v, want).WithHint(fmt.Sprintf("omit %s:// and write %s", scheme, strings.TrimRight(rest, "/")))
	}
	host, port, splitErr := net.SplitHostPort(v.Text)
	switch {
	case splitErr != nil && strings.Count(v.Text, ":") > 1 && !strings.Contains(v.Text, "["):
		return "", "", yamldoc.Got(v, want).WithHint(`an IPv6 address needs brackets, and with them quotes, such as "[::1]:7401"`)
	case splitErr != nil && !strings.Contains(v.Text, ":") && v.Text != "":
		return "", "", yamldoc.Got(v, want).WithHint("the port is missing")
	case splitErr != nil, !hostPattern.MatchString(host):
		return "", "", yamldoc.Got(v, want)
	}
	n, convErr := strconv.Atoi(port)
	if convErr != nil || n < 1 || n > 65535 || port != strconv.Itoa(n) {
		return "", "", yamldoc.Got(v, "host:port with a port from 1 to 65535")
	}
	return host, port, nil
}
