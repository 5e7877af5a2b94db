package routes_test

import (
	"errors"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"nyala/connector/internal/access"
	"nyala/connector/internal/feature"
	"nyala/connector/internal/http/openapi"
	"nyala/connector/internal/http/params"
	"nyala/connector/internal/http/routes"
	"nyala/connector/web"
)

// reaches reports whether a request with a query gets to a route's handler.
func reaches(t *testing.T, pattern, query string) (reached bool) {
	table := routeTable(t)
	i := slices.IndexFunc(table, func(r feature.Route) bool { return r.Pattern == pattern })
	if i < 0 {
		t.Fatalf("there is no route %s", pattern)
	}
	route := table[i]
	route.Need = access.Admin
	route.Serve = func(http.ResponseWriter, *http.Request) error {
		reached = true
		return nil
	}
	err := routes.WithParameters(route)(nil, &http.Request{URL: &url.URL{RawQuery: query}})
	if rejected, ok := errors.AsType[*web.Error](err); !reached && (!ok || rejected.Status != http.StatusBadRequest) {
		t.Errorf("%s?%s: got %v, want status 400", pattern, query, err)
	}
	return reached
}

func examplesOf(p openapi.Parameter) (valid, invalid []string) {
	switch kind := p.Type.(type) {
	case bool:
		return []string{"true", "false", "True", "1", "0"}, []string{"yes", "2"}
	case uint:
		return []string{"0", "7", "9223372036854775807"}, []string{"-1", "1.5", "ten", "9223372036854775808"}
	case openapi.Duration:
		return []string{"0s", "1h30m"}, []string{"10", "-1s"}
	case time.Time:
		return []string{"2026-11-20T10:00:00Z"}, []string{"today"}
	case openapi.Enum:
		return slices.Concat(kind, p.Unlisted), []string{"other"}
	}
	return []string{"text"}, nil
}

func TestEveryParameterIsHeldToItsDeclaration(t *testing.T) {
	// None of these selects what a request changes.
	mayBeEmpty := strings.Fields(
		"after aggregate at columns expand format group_by null op order q since tablet time_zone timeout timestamp_unit")
	for _, route := range routeTable(t) {
		pattern := route.Pattern
		for _, p := range route.Operation.Query {
			valid, invalid := examplesOf(p)
			_, repeatable := p.Type.([]string)
			one, blank := p.Name+"="+valid[0], slices.Contains(mayBeEmpty, p.Name)
			queries := map[string]bool{
				p.Name: blank, p.Name + "=": blank, one + "&" + one: repeatable, one + "&" + p.Name: repeatable && blank,
			}
			for _, text := range slices.Concat(valid, invalid) {
				queries[p.Name+"="+text] = slices.Contains(valid, text)
			}
			for query, want := range queries {
				if got := reaches(t, pattern, query); got != want {
					t.Errorf("%s?%s: reached its handler: %t, want %t", pattern, query, got, want)
				}
			}
		}
	}
}

func TestNoChangeIgnoresDryRun(t *testing.T) {
	for _, route := range routeTable(t) {
		if route.Operation.ID == "" { // between nodes, or read-only for engines: see TestRoutesPage
			continue
		}
		pattern := route.Pattern
		declared := slices.ContainsFunc(route.Operation.Query, func(p openapi.Parameter) bool { return p.Name == openapi.DryRun.Name })
		if !declared && !strings.HasPrefix(pattern, "GET ") && reaches(t, pattern, "dry_run=true") {
			t.Errorf("%s ignores dry_run", pattern)
		}
	}
}

func TestRequestsOfReleasedClientsAreAccepted(t *testing.T) {
	for pattern, query := range map[string]string{
		"POST /api/v1/tables/{table}/rows":                 "dry_run=true&ignore_unknown=false&null=&op=&time_zone=&timestamp_unit=",
		"GET /api/v1/tables/{table}/rows":                  "at=&since=&format=JSONL&order=KEY&limit=0&time_zone=+02:00",
		"POST /connect/connectors/{connector}/restart/{$}": "includeTasks=True&onlyFailed=False&forward=true",
		"GET /api/v1/status":                               "_=1&a=%",
	} {
		if !reaches(t, pattern, query) {
			t.Errorf("%s?%s is rejected", pattern, query)
		}
	}
}

func FuzzReplayParameters(f *testing.F) {
	f.Add("dry_run=T&limit=7&connector=app")
	f.Add("dry_run&limit=;")
	f.Fuzz(func(t *testing.T, query string) {
		values, _ := url.ParseQuery(query)
		q := params.Of(values)
		q.Bool("dry_run")
		if reaches(t, "POST /api/v1/dead-letters/replay", query) && (q.Count("limit") < 0 || q.Err != nil) {
			t.Errorf("the handler cannot read %q: %v", query, q.Err)
		}
	})
}
