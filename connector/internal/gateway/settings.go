package gateway

// The settings of a session, and how a transaction scopes them.

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgproto3"

	"nyala/connector/internal/gateway/sqlstate"
)

const settingBytesMax = 256

// settings has values by their names in lower case.
type settings struct {
	options  *Options
	current  map[string]string
	initial  map[string]string // after the login; RESET returns to them
	reported map[string]string // what the client has been told

	// The values after the current transaction. Both are nil outside a transaction.
	afterCommit, afterRollback map[string]string
}

// newSettings applies the parameters of a startup message.
func newSettings(o *Options, user string, parameters map[string]string) (settings, error) {
	s := settings{options: o, current: map[string]string{}, reported: map[string]string{}}
	for name, rule := range settingRules {
		s.current[name] = rule.initial
	}
	s.current["session_authorization"], s.current["statement_timeout"] = user, formatTimeout(o.Timeout)
	for _, option := range strings.Fields(strings.ReplaceAll(parameters["options"], `\ `, "\x00")) {
		option = strings.TrimPrefix(strings.TrimPrefix(option, "-c"), "--")
		if option == "" {
			continue
		}
		name, value, _ := strings.Cut(strings.ReplaceAll(option, "\x00", " "), "=")
		if err := s.set(strings.ReplaceAll(name, "-", "_"), value, false); err != nil {
			return s, err
		}
	}
	for _, name := range slices.Sorted(maps.Keys(parameters)) {
		if name == "user" || name == "database" || name == "options" {
			continue
		}
		if err := s.set(name, parameters[name], false); err != nil {
			return s, err
		}
	}
	s.initial = maps.Clone(s.current)
	return s, nil
}

// set changes a setting. A local change ends with the transaction.
func (s *settings) set(name, value string, isLocal bool) error {
	name = strings.ToLower(name)
	rule, ok := settingRules[name]
	switch {
	case !ok:
		return unknownSetting(name)
	case isLocal && !s.inTransaction():
		return sqlstate.Errorf(sqlstate.NoActiveTransaction, "SET LOCAL can only be used in a transaction: send BEGIN first")
	case len(value) > settingBytesMax:
		return sqlstate.Errorf(sqlstate.InvalidParameterValue, "%s: got %d bytes, want at most %d", name, len(value), settingBytesMax)
	case rule.parse == nil && value != s.current[name]:
		return sqlstate.Errorf(sqlstate.FeatureNotSupported, "%s cannot be changed", name)
	case rule.parse == nil:
		return nil
	}
	parsed, err := rule.parse(s.options, fieldText(value))
	if err != nil {
		return sqlstate.Errorf(sqlstate.InvalidParameterValue, "%s: got %q, %v", name, value, err)
	}
	s.current[name] = strings.Clone(parsed) // it may be a part of a long statement
	if s.inTransaction() && !isLocal {
		s.afterCommit[name] = s.current[name]
	}
	return nil
}

func unknownSetting(name string) error {
	return sqlstate.Errorf(sqlstate.UndefinedObject,
		"the gateway has no setting %.100q: it applies TimeZone, statement_timeout and search_path", name)
}

func (s *settings) resetAll() {
	s.current = maps.Clone(s.initial)
	if s.inTransaction() {
		s.afterCommit = maps.Clone(s.initial)
	}
}

func (s *settings) inTransaction() bool { return s.afterCommit != nil }

func (s *settings) begin() {
	if !s.inTransaction() {
		s.afterCommit, s.afterRollback = maps.Clone(s.current), maps.Clone(s.current)
	}
}

func (s *settings) end(commits bool) {
	if !s.inTransaction() {
		return
	}
	s.current = s.afterRollback
	if commits {
		s.current = s.afterCommit
	}
	s.afterCommit, s.afterRollback = nil, nil
}

// takeChanges returns the messages that bring the client's view of the settings up to date.
func (s *settings) takeChanges() (changes []pgproto3.ParameterStatus) {
	for _, name := range reportedSettings {
		value := s.current[strings.ToLower(name)]
		if known, ok := s.reported[name]; !ok || known != value {
			s.reported[name] = value
			changes = append(changes, pgproto3.ParameterStatus{Name: name, Value: value})
		}
	}
	return changes
}

func (s *settings) timeout() time.Duration {
	timeout, _ := time.ParseDuration(s.current["statement_timeout"]) // formatTimeout wrote it
	return cmp.Or(timeout, s.options.Timeout)
}

// schemas returns the search path as DuckDB names it.
func (s *settings) schemas() string {
	return databaseName + "." + strings.ReplaceAll(s.current["search_path"], ", ", ","+databaseName+".")
}
