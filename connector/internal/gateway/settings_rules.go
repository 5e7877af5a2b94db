package gateway

// The settings that exist, and the values that each accepts.

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"nyala/ingest/decode"
)

// settingParser returns a value as SHOW prints it. Its error completes "got VALUE, ".
type settingParser func(s *settings, value string) (string, error)

type settingRule struct {
	initial string
	parse   settingParser // nil if the setting cannot be changed
}

var settingRules = map[string]settingRule{
	"timezone":          {"UTC", parseZone},
	"statement_timeout": {"", parseTimeout},
	"search_path":       {"main", parseSearchPath},
	"application_name":  {"", anyValue},

	// Drivers set these. The gateway accepts the values that describe what it does anyway.
	"client_encoding":               fixed("UTF8", "utf-8", "'utf-8'", "unicode", "sql_ascii"),
	"datestyle":                     fixed("ISO, MDY", "iso", "iso,mdy", "iso, dmy", "iso, ymd"),
	"intervalstyle":                 fixed("postgres"),
	"bytea_output":                  fixed("hex"),
	"extra_float_digits":            fixed("1", "2", "3"),
	"standard_conforming_strings":   fixed("on", "true"),
	"transaction_isolation":         fixed("read committed", "read uncommitted"),
	"default_transaction_isolation": fixed("read committed", "read uncommitted"),
	"transaction_read_only":         fixed("on", "true", "off", "false"),
	"default_transaction_read_only": fixed("on", "true", "off", "false"),
	"jit":                           fixed("off", "false"),

	// These have nothing to act on, because the gateway takes no locks and sends only warnings.
	"client_min_messages":                 {"notice", anyValue},
	"lock_timeout":                        {"0", anyValue},
	"idle_in_transaction_session_timeout": {"0", anyValue},

	"server_version":        {initial: "15.0"},
	"server_version_num":    {initial: "150000"},
	"server_encoding":       {initial: "UTF8"},
	"integer_datetimes":     {initial: "on"},
	"is_superuser":          {initial: "off"},
	"max_identifier_length": {initial: "63"},
	"max_index_keys":        {initial: "32"},
	"session_authorization": {},
}

// reportedSettings are sent to the client after the login, and whenever they change.
var reportedSettings = []string{
	"server_version", "server_encoding", "client_encoding", "DateStyle", "IntervalStyle", "TimeZone", "integer_datetimes",
	"standard_conforming_strings", "application_name", "is_superuser", "session_authorization", "default_transaction_read_only",
}

// spellingOf returns the name of a setting as PostgreSQL prints it.
func spellingOf(name string) string {
	for _, spelling := range reportedSettings {
		if strings.EqualFold(spelling, name) {
			return spelling
		}
	}
	return name
}

func anyValue(_ *settings, value string) (string, error) { return value, nil }

// fixed returns the rule of a setting that keeps its value, but also accepts some others.
func fixed(initial string, others ...string) settingRule {
	return settingRule{initial, func(_ *settings, value string) (string, error) {
		if !strings.EqualFold(value, initial) && !slices.Contains(others, strings.ToLower(value)) {
			return "", fmt.Errorf("want %q, which is all that the gateway supports", initial)
		}
		return initial, nil
	}}
}

// posixZone matches full hours west of Greenwich, which JDBC sends for a zone without a name.
var posixZone = regexp.MustCompile(`^(?:gmt|utc)([-+])0?(\d{1,2})(?::00)?$`)

// parseZone accepts the zones that both DuckDB and the gateway know, because one computes and the other formats.
func parseZone(s *settings, value string) (string, error) {
	name, ok := s.options.Program.Zones[posixZone.ReplaceAllString(strings.ToLower(value), "etc/gmt$1$2")]
	if _, err := decode.LoadZone(name); !ok || err != nil {
		return "", errors.New("want a name such as UTC or Europe/Berlin")
	}
	return name, nil
}

var timeoutUnits = strings.NewReplacer("min", "m", " ", "")

// parseTimeout takes 0 for the gateway's own limit.
func parseTimeout(s *settings, value string) (string, error) {
	timeout, err := time.ParseDuration(timeoutUnits.Replace(value))
	if err != nil {
		timeout, err = time.ParseDuration(value + "ms")
	}
	switch {
	case err != nil || timeout < 0:
		return "", errors.New("want milliseconds, or a time such as 30s or 2min")
	case timeout > s.options.Timeout:
		return "", fmt.Errorf("want at most %s, which is the gateway's --timeout", formatTimeout(s.options.Timeout))
	case timeout == 0:
		timeout = s.options.Timeout
	}
	return formatTimeout(timeout), nil
}

func formatTimeout(timeout time.Duration) string {
	if timeout%time.Second == 0 {
		return fmt.Sprintf("%ds", timeout/time.Second)
	}
	return fmt.Sprintf("%dms", max(1, timeout.Milliseconds()))
}

// parseSearchPath takes PostgreSQL's default schemas for main.
func parseSearchPath(_ *settings, value string) (string, error) {
	var schemas []string
	for name := range strings.SplitSeq(strings.ToLower(value), ",") {
		name = strings.Trim(name, ` "`)
		if slices.Contains([]string{"public", "$user", "pg_catalog", "information_schema"}, name) {
			name = "main"
		}
		if name != "main" && name != "system" {
			return "", errors.New("want the schema main or system")
		}
		if !slices.Contains(schemas, name) {
			schemas = append(schemas, name)
		}
	}
	return strings.Join(schemas, ", "), nil
}
