package routes_test

import (
	"encoding/json"
	"os"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"

	"nyala/connector/internal/clustertest"
	"nyala/connector/read/query"
)

// The document needs no token, has every route for users, and says which parameters a route accepts.
// test/interop/openapi checks the responses against it.
func TestOpenAPIDescribesEveryRoute(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.StartSecured(t, 1)
		var document struct {
			Paths map[string]map[string]struct {
				OperationID, Summary string
				Right                string `json:"x-right"`
				Parameters           []struct {
					Name, In, Description string
					Schema                struct{ Type string }
				}
			}
		}
		c.Must(json.Unmarshal([]byte(c.RequestAs("", "GET /openapi.json").Want(200, `"3.1.0"`).Text), &document))
		ids, fill := map[string]bool{"": true}, strings.NewReplacer("{", "", "}", "")
		for _, pattern := range c.Nodes["n1"].Routes.Patterns() {
			method, path, ok := strings.Cut(strings.NewReplacer("{$}", "", "...", "").Replace(pattern), " ")
			isConnect := strings.HasPrefix(path, "/connect")
			if !ok || strings.HasPrefix(path, "/internal/") || isConnect && strings.HasSuffix(path, "/") {
				continue
			}
			o := document.Paths[path][strings.ToLower(method)]
			if o.Summary == "" || ids[o.OperationID] {
				t.Errorf("%s: want a summary and an id of its own in its openapi.Operation, got %+v", pattern, o)
			}
			ids[o.OperationID] = true
			if (o.Right == "") != (routeRights[pattern] == "all") {
				t.Errorf("%s: got the right %q", pattern, o.Right)
			}
			for _, p := range o.Parameters {
				if p.In != "query" || isConnect {
					continue
				}
				line := method + " " + fill.Replace(path) + "?" + p.Name
				// These two were released without parameters, and ignore unknown ones.
				if path != "/api/v1/status" && path != "/docs/{page}" {
					c.RequestAs(c.Security.Admin, line+"_=1").Want(400, "unknown_parameter")
				}
				twice := c.RequestAs(c.Security.Admin, line+"=1&"+p.Name+"=1").Text
				if p.Description == "" || strings.Contains(twice, "unknown_parameter") ||
					strings.Contains(twice, "want it once") == (p.Schema.Type == "array") {
					t.Errorf("%s: got %+v, and %s", line, p, twice)
				}
			}
		}
		for _, name := range query.Parameters {
			if got := c.RequestAs(c.Security.Admin, "GET /api/v1/tables/x/rows?"+name+"=1").Text; strings.Contains(got, "unknown_param") {
				t.Errorf("the description of a read lacks a parameter: %s", got)
			}
		}
		c.RequestAs(c.Security.Admin, "GET /api/v1/jobs?all=true").Want(400, "unknown_parameter")
		c.RequestAs(c.Security.Admin, "GET /api/v1/status?_=1").Want(200, "healthy")
		c.RequestAs(c.Security.Admin, "POST /connect/connectors", withHeader("Sec-Fetch-Site", "cross-site")).Want(403, `"error_code": 403`)
	})
}

func TestRequestsAreCountedByRoute(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.StartSecured(t, 1)
		c.RequestAs(c.Security.Admin, "GET /api/v1/tables/events/snapshot").Want(200, "")
		c.RequestAs(c.Security.Admin, "GET /api/v1/tables/secret/snapshot").Want(404, "")
		c.RequestAs("", "GET /api/v1/tables/events/snapshot").Want(401, "")
		c.RequestAs("", "SECRET /secret").Want(404, "")
		const route = `{route="GET /api/v1/tables/{table}/snapshot"`
		got := c.RequestAs(c.Security.Admin, "GET /metrics").
			Want(200, "nyala_http_requests_total"+route+"} 3\n").Want(200, "nyala_http_request_seconds_count"+route+"} 3\n").
			Want(200, "nyala_http_errors_total"+route+`,status="404"} 1`).Want(200, "nyala_http_errors_total"+route+`,status="401"} 1`).
			Want(200, `nyala_http_errors_total{route="/",status="404"} 1`).Text
		if strings.Contains(strings.ToLower(got), "secret") || strings.Contains(got, "/api/v1/jobs") {
			t.Errorf("the metrics have a client's text, or an unused route:\n%s", got)
		}
	})
}

// The generator of the page infers the types of most metrics from their names.
func TestMetricsHaveTheirDocumentedTypes(t *testing.T) {
	page, err := os.ReadFile("../../../../docs/reference/metrics.md")
	if err != nil {
		t.Fatal(err)
	}
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.StartSecured(t, 1)
		scrape := c.RequestAs(c.Security.Admin, "GET /metrics").Want(200, "# TYPE nyala_cluster_healthy gauge\n").Text
		for _, m := range regexp.MustCompile(`# TYPE (nyala_\w+) (\w+)`).FindAllStringSubmatch(scrape, -1) {
			if !strings.Contains(string(page), "| `"+m[1]+"` | "+m[2]+" |") {
				t.Errorf("docs/reference/metrics.md lacks the %s %s", m[2], m[1])
			}
		}
	})
}
