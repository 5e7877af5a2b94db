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
	"nyala/ingest/decode"
)

const settingBytesMax = 256

// The settings of the current transaction's isolation level, and of the next one's.
const isolation, defaultIsolation = "transaction_isolation", "default_transaction_isolation"

const idleInTransaction = "idle_in_transaction_session_timeout"

// settings has values by their names in lower case. A change replaces the maps of values, so a transaction or a savepoint
// keeps them without a copy.
type settings struct {
	settingsState
	options       *Options
	afterRollback map[string]string
	initial       map[string]string // after the login; RESET returns to them
	reported      map[string]string // what the client has been told
	lastZone      *time.Location    // the last result of zone
}

// settingsState is what a savepoint restores.
type settingsState struct {
	current     map[string]string
	afterCommit map[string]string // current without the local changes
}

// newSettings applies the parameters of a startup message.
func newSettings(o *Options, user string, parameters map[string]string) (settings, error) {
	s := settings{options: o, reported: map[string]string{}}
	s.current = map[string]string{}
	for name, rule := range settingRules {
		s.current[name] = rule.initial
	}
	s.current["session_authorization"], s.current["statement_timeout"] = user, formatTimeout(o.Timeout)
	s.afterCommit = s.current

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
	s.end(true)
	s.initial = s.current
	return s, nil
}

// set changes a setting. A local change ends with the transaction.
func (s *settings) set(name, value string, isLocal bool) error {
	name = strings.ToLower(name)
	rule, ok := settingRules[name]
	switch {
	case !ok:
		return unknownSetting(name)
	case len(value) > settingBytesMax:
		return sqlstate.Errorf(sqlstate.InvalidParameterValue, "%s: got %d bytes, want at most %d", name, len(value), settingBytesMax)
	case rule.parse == nil && value != s.current[name]:
		return sqlstate.Errorf(sqlstate.FeatureNotSupported, "%s cannot be changed", name)
	case rule.parse == nil:
		return nil
	}
	parsed, err := rule.parse(s, fieldText(value))
	if err != nil {
		return sqlstate.Errorf(sqlstate.InvalidParameterValue, "%s: got %q, %v", name, value, err)
	}

	parsed = strings.Clone(parsed) // it may be a part of a long statement
	s.current = withValue(s.current, name, parsed)
	if !isLocal {
		s.afterCommit = withValue(s.afterCommit, name, parsed)
	}
	return nil
}

func withValue(values map[string]string, name, value string) map[string]string {
	if values[name] == value {
		return values
	}
	values = maps.Clone(values)
	values[name] = value
	return values
}

func (s *settings) get(name string) (string, error) {
	value, ok := s.current[name]
	if !ok {
		return "", unknownSetting(name)
	}
	return value, nil
}

func unknownSetting(name string) error {
	return sqlstate.Errorf(sqlstate.UndefinedObject, "the gateway has no setting %.100q: SHOW ALL lists its settings", name)
}

// resetAll leaves the isolation level of the transaction as it is.
func (s *settings) resetAll() {
	s.current = withValue(s.initial, isolation, s.current[isolation])
	s.afterCommit = s.initial
}

// end ends a transaction, and begins the next one.
func (s *settings) end(commits bool) {
	values := s.afterRollback
	if commits {
		values = s.afterCommit
	}
	values = withValue(values, isolation, values[defaultIsolation])
	s.current, s.afterCommit, s.afterRollback = values, values, values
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

// zone returns the session's time zone. It keeps the last one, because loading unpacks a file.
func (s *settings) zone() (_ *time.Location, err error) {
	switch name := s.current["timezone"]; {
	case name == "UTC":
		return time.UTC, nil
	case s.lastZone == nil || s.lastZone.String() != name:
		s.lastZone, err = decode.LoadZone(name)
	}
	return s.lastZone, err
}

func (s *settings) timeout() time.Duration {
	return cmp.Or(s.duration("statement_timeout"), s.options.Timeout)
}

func (s *settings) duration(name string) time.Duration {
	duration, _ := time.ParseDuration(s.current[name]) // formatTimeout wrote it
	return duration
}

// schemas returns the search path as DuckDB names it.
func (s *settings) schemas() string {
	return databaseName + "." + strings.ReplaceAll(s.current["search_path"], ", ", ","+databaseName+".")
}
