// Package params is the one parser of typed query parameters. The routes check each request against
// its declarations before its handler runs, and handlers read the values through the same parser.
package params

import (
	"cmp"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"nyala/connector/internal/http/openapi"
)

// Query reads the parameters of a request. One that is absent or invalid has the zero value.
type Query struct {
	url.Values
	// Err is about the first invalid parameter that was read. Only a handler that other programs can
	// mount without the routes needs to check it.
	Err error
}

// Of returns a Query.
func Of(values url.Values) *Query { return &Query{Values: values} }

// Bool reads true or false. A name without a value is neither.
func (q *Query) Bool(name string) bool {
	return read(q, name, "true or false", func(text string) (bool, bool) {
		v, err := strconv.ParseBool(strings.ToLower(text))
		return v, err == nil
	})
}

// Count reads an integer that is not negative.
func (q *Query) Count(name string) int64 {
	return read(q, name, "an integer of 0 or more", func(text string) (int64, bool) {
		v, err := strconv.ParseInt(text, 10, 64)
		return v, err == nil && v >= 0
	})
}

// Duration reads a duration that is not negative.
func (q *Query) Duration(name string) time.Duration {
	return read(q, name, "a duration such as 10s or 24h", func(text string) (time.Duration, bool) {
		v, err := time.ParseDuration(text)
		return v, err == nil && v >= 0
	})
}

// Time reads a time in RFC 3339.
func (q *Query) Time(name string) time.Time {
	return read(q, name, "a time such as 2026-11-20T10:00:00Z", func(text string) (time.Time, bool) {
		v, err := time.Parse(time.RFC3339, text)
		return v, err == nil
	})
}

func read[T any](q *Query, name, want string, parse func(string) (T, bool)) (zero T) {
	if !q.Has(name) {
		return zero
	}
	if v, ok := parse(q.Get(name)); ok {
		return v
	}
	q.fail("%s %.80q: want %s", name, q.Get(name), want)
	return zero
}

func (q *Query) fail(format string, args ...any) { q.Err = cmp.Or(q.Err, fmt.Errorf(format, args...)) }

// Check returns an error for the first parameter that violates its declaration. A missing one is left
// to the handler, which knows the choices.
func Check(values url.Values, declared []openapi.Parameter) error {
	q := Of(values)
	for _, p := range declared {
		texts := values[p.Name]
		_, repeatable := p.Type.([]string)
		switch {
		case len(texts) > 1 && !repeatable:
			q.fail("parameter %s appears %d times, want it once", p.Name, len(texts))
		case !p.MayBeEmpty || q.Get(p.Name) != "":
			q.checkType(p)
		}
		if q.Err != nil {
			return fmt.Errorf("%w. What it means: %s", q.Err, p.Description)
		}
	}
	return nil
}

func (q *Query) checkType(p openapi.Parameter) {
	switch kind := p.Type.(type) {
	case bool:
		q.Bool(p.Name)
	case uint:
		q.Count(p.Name)
	case openapi.Duration:
		q.Duration(p.Name)
	case time.Time:
		q.Time(p.Name)
	case openapi.Enum:
		text := strings.ToLower(strings.TrimSpace(q.Get(p.Name)))
		if q.Has(p.Name) && !slices.Contains(kind, text) && !slices.Contains(p.Unlisted, text) {
			q.fail("%s %.80q: want one of %s", p.Name, q.Get(p.Name), strings.Join(kind, ", "))
		}
	case string, []string:
		if !p.MayBeEmpty && slices.ContainsFunc(q.Values[p.Name], func(text string) bool { return strings.TrimSpace(text) == "" }) {
			q.fail("%s is empty, want a value", p.Name)
		}
	default:
		panic(fmt.Sprintf("params: %s has the unknown type %T", p.Name, p.Type))
	}
}
