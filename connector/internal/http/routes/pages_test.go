package routes_test

// Generates the manual's pages of routes and of metrics.

import (
	"cmp"
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/prometheus/client_golang/prometheus"

	"nyala/connector/internal/access"
	"nyala/connector/internal/clustertest"
	"nyala/connector/internal/feature"
	"nyala/connector/internal/gateway"
	"nyala/connector/internal/http/openapi"
	"nyala/connector/internal/http/routes"
	"nyala/connector/internal/status"
	"nyala/connector/live"
)

var update = flag.Bool("update", false, "rewrite the generated pages of the manual")

const repository = "../../../../"

// checkPage compares a page of docs/reference with its text, in which ´ stands for a backquote. With
// -update, it rewrites the page.
func checkPage(t *testing.T, name, source, text string) {
	t.Helper()
	file := "docs/reference/" + name
	text = strings.ReplaceAll("*Generated from "+source+" by `make docs`. Do not edit.*\n\n"+text, "´", "`")
	if *update && !t.Failed() {
		if err := os.WriteFile(repository+file, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if stored, err := os.ReadFile(repository + file); string(stored) != text {
		t.Errorf("%s is stale: run make docs (read error: %v)", file, err)
	}
}

const routesIntroduction = `# HTTP routes

This page lists each route at a node's ´http´ address. [HTTP](http.md) has the conventions, and [errors](errors.md) has the codes.

The [right](../operate/security.md) is what the request's token needs if the cluster has an ´access´ section. A name such as ´Status´ is a
JSON schema in ´GET /openapi.json´. *Lines* are a stream of JSON objects, one per line.
`

// routeSections are the headings of the page. A route is in the first whose pattern it matches.
var routeSections = []struct{ heading, pattern string }{
	{"Rows", `/(rows|get|delete)$|/sources/`},
	{"Definition", `/definition|/rebuild$`},
	{"Exports, backups and jobs", `/v1/(exports|backups|restore|jobs)|/(snapshot|release-archive)$`},
	{"Tables and tablets", `/v1/(tables|tablets)`},
	{"Connectors", `/v1/(connectors|offsets|trace|dead-letters)`},
	{"Cluster", `/api/v1/`},
	{"Kafka Connect", ` /connect`},
	{"Node and console", ``},
}

var declaredRoutes []feature.Route // cached by routeTable

// routeTable returns the routes of a node with all its features. Their handlers must not be called.
func routeTable(t *testing.T) []feature.Route {
	if declaredRoutes == nil {
		synctest.Test(t, func(t *testing.T) {
			c := clustertest.New(t, 1, 1, 1)
			defer c.StopAll()
			c.StartAll()
			declaredRoutes = c.Nodes["n1"].Routes.Table
		})
	}
	return declaredRoutes
}

func TestRoutesPage(t *testing.T) {
	sections := map[string]string{
		"Kafka Connect": "\nThese routes follow [Kafka Connect's REST API](../sources/kafka-connect.md). A path may end in a slash.\n",
	}
	var engines string
	for _, e := range routeTable(t) {
		switch {
		case e.At&feature.Users == 0, e.Pattern == "/", e.Alias:
		case e.Pattern == live.CatalogPath+"/":
			for _, endpoint := range icebergEndpoints(t) {
				right := "any token"
				if strings.Contains(endpoint, "{table}") {
					right = "`read:{table}`"
				}
				engines += fmt.Sprintf("| `%s` | %s |\n", endpoint, right)
			}
		case e.Pattern == routes.Objects && e.Need == access.Keys:
			engines += fmt.Sprintf("| `GET %s`: the files | an S3 signature, with the keys from the catalog |\n", routes.Objects)
		case e.Operation.ID == "":
			t.Errorf("%s has no openapi.Operation", e.Pattern)
		default:
			for _, s := range routeSections {
				if regexp.MustCompile(s.pattern).MatchString(e.Pattern) {
					sections[s.heading] += routeText(routes.Describe(e))
					break
				}
			}
		}
	}
	page := routesIntroduction + "\n"
	var body string
	for _, s := range routeSections {
		page += fmt.Sprintf("- [%s](#%s)\n", s.heading, strings.NewReplacer(" ", "-", ",", "").Replace(strings.ToLower(s.heading)))
		body += "\n## " + s.heading + "\n" + sections[s.heading]
	}
	page += "- [Iceberg](#iceberg)\n" + body + "\n## Iceberg\n\n[SQL engines](../query/engines.md) read tables through an Iceberg REST " +
		"catalog, and their files as from Amazon S3. Both are read-only.\n\n| route | right |\n|---|---|\n" + engines
	checkPage(t, "routes.md", "the table of routes", page)
}

// icebergEndpoints returns the routes that the catalog announces to engines.
func icebergEndpoints(t *testing.T) []string {
	all, response := []string{"GET " + live.CatalogPath + "/v1/config"}, httptest.NewRecorder()
	new(live.Server).Catalog().ServeHTTP(response, httptest.NewRequest(http.MethodGet, live.CatalogPath+"/v1/config", nil))
	var config struct{ Endpoints []string }
	if err := json.Unmarshal(response.Body.Bytes(), &config); err != nil || len(config.Endpoints) == 0 {
		t.Fatalf("got the catalog's configuration %s and the error %v", response.Body, err)
	}
	for _, e := range config.Endpoints {
		all = append(all, strings.Replace(e, "/v1/{prefix}", live.CatalogPath+"/v1", 1))
	}
	return all
}

func routeText(r openapi.Route) string {
	right := cmp.Or(map[string]string{"": "none", "any": "any token"}[r.Right], "`"+strings.ReplaceAll(r.Right, " or ", "` or `")+"`")
	out := fmt.Sprintf("\n### `%s`\n\n%s\n\n- Right: %s\n", strings.TrimSuffix(r.Pattern, "{$}"),
		strings.TrimSpace(r.Summary+". "+r.Details), right)
	if r.In != nil {
		out += "- Body: " + bodyText(r.In) + "\n"
	}
	var response []string
	for _, code := range r.Status {
		response = append(response, strconv.Itoa(code))
	}
	out += "- Response: " + cmp.Or(strings.Join(response, " or "), "200")
	if r.Out != nil {
		out += ", " + bodyText(r.Out)
	}
	return out + "\n" + parameterTable("parameter", r.Query) + parameterTable("response header", r.Headers)
}

func bodyText(body any) string {
	if types, ok := body.(openapi.Content); ok {
		if lines := types[openapi.NDJSON]; len(types) == 1 && lines != nil {
			return "lines of " + typeText(reflect.TypeOf(lines).Elem())
		}
		return "`" + strings.Join(slices.Sorted(maps.Keys(types)), "`, `") + "`"
	}
	return typeText(reflect.TypeOf(body))
}

func typeText(t reflect.Type) string {
	switch {
	case t.Kind() == reflect.Slice && t.Elem().PkgPath() != "":
		return "a list of " + typeText(t.Elem())
	case t.PkgPath() != "":
		return "`" + t.Name() + "`"
	}
	return "JSON"
}

func parameterTable(title string, parameters []openapi.Parameter) string {
	if len(parameters) == 0 {
		return ""
	}
	out := "\n| " + title + " | type | description |\n|---|---|---|\n"
	for _, p := range parameters {
		if p.Hidden {
			continue
		}
		kind := map[reflect.Kind]string{reflect.Bool: "boolean", reflect.String: "text", reflect.Slice: "text, repeatable",
			reflect.Uint: "integer", reflect.Int64: "integer", reflect.Struct: "RFC 3339 time"}[reflect.TypeOf(p.Type).Kind()]
		if values, ok := p.Type.(openapi.Enum); ok {
			kind = "`" + strings.Join(values, "`, `") + "`"
		}
		if p.MayBeEmpty {
			kind += ", may be empty"
		}
		if p.Required && title == "parameter" {
			kind += ", required"
		}
		out += fmt.Sprintf("| `%s` | %s | %s |\n", p.Name, kind, p.Description)
	}
	return out
}

const metricsPage = `# Metrics

This page lists what ´GET /metrics´ serves, besides the usual ´go_´ and ´process_´ metrics. [Monitoring](../operate/monitoring.md) sets up
Prometheus and the alerts.

## The cluster

Every node reports these metrics of the status, so combine them with ´max´ or ´min´, never with ´sum´.

| metric | type | labels | description |
|---|---|---|---|
%s
## The node

Each node reports only its own share of records, bytes and replicas, so sum those over the nodes. Counters start at 0 with the node.

| metric | type | labels | description |
|---|---|---|---|
%s
## The SQL gateway

A [gateway](../query/sql.md) serves these metrics at its ´--http´ address. A statement's ´result´ is ´ok´, ´invalid´ for an error in
the statement or a missing right, ´cancelled´, ´limit´ if it exceeded its time, memory or size, or ´failed´ if the gateway or the cluster
could not serve it.

| metric | type | labels | description |
|---|---|---|---|
%s`

// description matches prometheus.Desc.String, which is the only access to a description's parts.
var description = regexp.MustCompile(`fqName: "(nyala_\w+)", help: ("(?:[^"\\]|\\.)*"),.* variableLabels: \{([^}]*)\}`)

// TestMetricsPage takes the metrics from their descriptions, so it also has those without a series.
// A metric that is read at scrape time has no type until then, so its name decides.
// TestMetricsHaveTheirDocumentedTypes compares that with a real scrape.
func TestMetricsPage(t *testing.T) {
	m := status.NewMetrics(nil)
	m.ObserveFreshness("connector")
	routes.Measure(m.Registry, http.NotFoundHandler()).ServeHTTP(httptest.NewRecorder(), new(http.Request))
	families, err := m.Registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	types := map[string]string{}
	for _, f := range families {
		types[f.GetName()] = strings.ToLower(f.GetType().String())
	}
	m.Handler(nil, new(status.Cluster))
	descriptions := make(chan *prometheus.Desc, 1000)
	m.Registry.Describe(descriptions)
	close(descriptions)
	var cluster, node []string
	for d := range descriptions {
		parts := description.FindStringSubmatch(d.String())
		if parts == nil {
			if strings.Contains(d.String(), "nyala") {
				t.Errorf("cannot parse %s", d)
			}
			continue
		}
		name, kind := parts[1], "gauge"
		if strings.HasSuffix(name, "_total") {
			kind = "counter"
		}
		help, _ := strconv.Unquote(parts[2]) // it was printed with %q
		row := fmt.Sprintf("| `%s` | %s | %s | %s |\n", name, cmp.Or(types[name], kind), strings.ReplaceAll(parts[3], ",", ", "), help)
		if strings.HasPrefix(name, "nyala_cluster_") {
			cluster = append(cluster, row)
		} else {
			node = append(node, row)
		}
	}
	slices.Sort(cluster)
	slices.Sort(node)
	page := fmt.Sprintf(metricsPage, strings.Join(cluster, ""), strings.Join(node, ""), gatewayMetricRows(t))
	checkPage(t, "metrics.md", "the collectors of the node and the gateway", page)
}

// gatewayMetricRows uses a scrape, because each of the gateway's metrics has a series from its start.
func gatewayMetricRows(t *testing.T) (rows string) {
	families, err := gateway.SampleMetrics().Gather()
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range families {
		if !strings.HasPrefix(f.GetName(), "nyala_") {
			continue
		}
		var labels []string
		for _, label := range f.GetMetric()[0].GetLabel() {
			labels = append(labels, label.GetName())
		}
		kind := strings.ToLower(f.GetType().String())
		rows += fmt.Sprintf("| `%s` | %s | %s | %s |\n", f.GetName(), kind, strings.Join(labels, ", "), f.GetHelp())
	}
	return rows
}
