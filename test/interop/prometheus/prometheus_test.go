//go:build external

package prometheus

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"nyala/configs"
	"nyala/test/foreign"
	"nyala/test/internal/rig"
)

// securedNode has what the demo lacks: TLS, a backup, an export, and a stopped partition.
const securedNode = `tables: [{name: wrong, columns: [{name: country, type: int64}], primary_key: [country]}]
connectors: [{name: strict, topics: [app-events], table: wrong, on_bad_record: fail}]
exports: [{table: wrong, to: "%[1]s/exports", every: 1h}]
backups: [{to: "%[1]s/backups", every: 1h}]
`

const scrapes = `global: {scrape_interval: 2s, evaluation_interval: 2s}
rule_files: [%q]
scrape_configs:
  - job_name: nyala-demo
    static_configs: [{targets: [%q, %q, %q]}]
  - job_name: nyala-secured
    scheme: https
    tls_config: {ca_file: access/ca.crt}
    authorization: {credentials_file: token}
    static_configs: [{targets: [%q]}]
  - job_name: nyala-sql-gateway
    static_configs: [{targets: [%q]}]
`

// notInDemo matches the metrics of features that the demo does not use.
var notInDemo = regexp.MustCompile(`nyala_(backup|export|certificate|cluster_partition_stopped)`)

func TestPrometheusScrapesTheDemo(t *testing.T) {
	dir := t.TempDir()
	duckdb, err := foreign.DuckDB()
	rig.Check(t, err)
	nyala, deadline := rig.Binary(t), time.Now().Add(150*time.Second)
	await := func(what string, done func() bool) { // all waits share the deadline
		t.Helper()
		rig.Wait{Timeout: time.Until(deadline)}.Await(t, what, func() error { return rig.Expect(done(), "it is missing") })
	}
	rig.StartServer(t, "the demo", rig.CLI{Binary: nyala}.Command(context.Background(), "demo", "--rate", "200", "--dir", dir+"/demo"))
	var demo *configs.Config
	await("the demo's configuration", func() bool {
		demo, _ = configs.Load(dir + "/demo/nyala.yaml")
		return demo != nil
	})
	c := rig.NewCluster(t, rig.Options{Binary: nyala, Dir: dir, Name: "secured", Kafka: demo.Kafka.Brokers[0],
		Definition: fmt.Sprintf(securedNode, dir)})
	c.Secure(t)
	rig.Check(t, os.WriteFile(dir+"/token", []byte(c.NewToken(t, "prometheus", "monitor")), 0o600))
	c.Start(t, c.Nodes...)
	gateway := startGateway(t, c, duckdb)
	n, address := demo.Cluster.Nodes, rig.Loopback(rig.FreePort(t))
	config := fmt.Appendf(nil, scrapes, rulesFile, n[0].HTTP, n[1].HTTP, n[2].HTTP, c.Nodes[0].HTTP, gateway)
	rig.Check(t, os.WriteFile(dir+"/prometheus.yaml", config, 0o600))
	rig.StartServer(t, "Prometheus", exec.Command("prometheus", "--config.file", dir+"/prometheus.yaml",
		"--web.listen-address", address, "--storage.tsdb.path", dir+"/tsdb"))

	// get returns the body of a response of Prometheus, or "".
	get := func(path string) string {
		var body json.RawMessage
		if res, err := http.Get("http://" + address + "/api/v1/" + path); err == nil {
			defer res.Body.Close()
			_ = json.NewDecoder(res.Body).Decode(&body) // it is not JSON while Prometheus starts
		}
		return string(body)
	}
	awaitData := func(query string) {
		t.Helper()
		job := "nyala-demo"
		if notInDemo.MatchString(query) {
			job = "nyala-secured"
		}
		query = strings.NewReplacer("$job", job, "$__rate_interval", "1m").Replace(query)
		await("data for "+query, func() bool {
			body := get("query?query=" + url.QueryEscape(query))
			if strings.Contains(body, `"bad_data"`) {
				t.Fatalf("%s: %s", query, body)
			}
			return strings.Contains(body, `"value"`) && !strings.Contains(body, `"NaN"`)
		})
	}
	awaitData(`sum(nyala_cluster_healthy{job="$job"}) == 3 and sum(nyala_cluster_table_rows{job="$job"}) > 0`)
	awaitData(`nyala_sql_ready == 1`)
	var profiles sync.WaitGroup
	for range 2 { // a node records one at a time, so the other gets a 503
		profiles.Go(func() { rig.Must(http.Get("http://" + n[0].HTTP + "/debug/pprof/profile?seconds=2")).Body.Close() })
	}
	profiles.Wait()

	var dashboard struct {
		Panels []struct {
			Type, Title string
			Targets     []struct{ Expr, LegendFormat string }
		}
	}
	rig.Must(0, json.Unmarshal(rig.Must(os.ReadFile("../../../packaging/monitoring/dashboard.json")), &dashboard))
	queries := 0
	for _, panel := range dashboard.Panels {
		if len(panel.Targets) == 0 && panel.Type != "row" {
			t.Errorf("panel %s has no query", panel.Title)
		}
		for _, target := range panel.Targets {
			queries++
			awaitData(target.Expr)
			for _, m := range regexp.MustCompile(`{{(\w+)}}`).FindAllStringSubmatch(target.LegendFormat, -1) {
				awaitData(fmt.Sprintf(`(%s) unless on (%s) vector(0)`, target.Expr, m[1])) // a series has the legend's label
			}
		}
	}
	t.Logf("%d queries return data", queries)
	if queries == 0 {
		t.Error("the dashboard is empty")
	}

	// promtool tests the rules with made-up series, so each of their selectors must match a real one.
	for _, r := range readRules(t) {
		for _, selector := range regexp.MustCompile(`nyala_\w+({[^}]*})?`).FindAllString(r.Expr, -1) {
			awaitData(selector)
		}
	}
	await("the alert of the stopped partition", func() bool {
		alerts := get("alerts")
		return strings.Contains(alerts, "Connector strict has stopped reading partition 7 of app-events.") &&
			strings.Contains(alerts, "Run nyala status, and follow its remedy")
	})
	if rules := get("rules"); strings.Contains(rules, `"health":"err"`) || !strings.Contains(rules, `"health":"ok"`) {
		t.Errorf("a rule cannot be evaluated: %s", rules)
	}

	lintMetrics(t, n[0].HTTP)
	lintMetrics(t, gateway)
}

// startGateway starts a SQL gateway for a secured cluster, and returns the address of its metrics.
func startGateway(t *testing.T, c *rig.Cluster, duckdb []string) string {
	c.Nyala(t, "access", "cert", "--sql", "127.0.0.1", "--config", c.Config)
	address := rig.Loopback(rig.FreePort(t))
	cli := rig.CLI{Binary: c.Binary, Dir: c.Dir, Env: append(os.Environ(), duckdb...)}
	server := rig.StartServer(t, "the gateway", cli.Command(context.Background(), "sql", "--config", c.Config,
		"--listen", "127.0.0.1:0", "--http", address, "--cert-file", "access/sql.crt", "--key-file", "access/sql.key"))
	server.AwaitListening(t, time.Minute, address)
	return address
}

func lintMetrics(t *testing.T, address string) {
	t.Helper()
	res := rig.Must(http.Get("http://" + address + "/metrics"))
	defer res.Body.Close()
	lint := exec.Command("promtool", "check", "metrics")
	lint.Stdin = res.Body
	if out, err := lint.CombinedOutput(); err != nil {
		t.Errorf("promtool check metrics: %v\n%s", err, out)
	}
}
