//go:build external

package prometheus

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/goccy/go-yaml"

	"nyala/test/internal/rig"
)

var rulesFile = rig.Must(filepath.Abs("../../../packaging/monitoring/alerts.yaml"))

type rule struct {
	Alert, Expr         string
	Labels, Annotations map[string]string
}

func readRules(t *testing.T) []rule {
	var file struct{ Groups []struct{ Rules []rule } }
	if err := yaml.Unmarshal(rig.Must(os.ReadFile(rulesFile)), &file); err != nil || len(file.Groups) != 1 {
		t.Fatalf("got %d groups, %v", len(file.Groups), err)
	}
	return file.Groups[0].Rules
}

// series maps the series of node a to their values, in promtool's notation for three hours.
type series map[string]string

const (
	zero, one = "0+0x180", "1+0x180"
	rising    = "0+60x180"

	lag       = `nyala_ingest_lag_seconds{connector="app",topic="app",partition="0",`
	suspended = `nyala_connector_suspended{connector="app",`
	backupAge = `nyala_backup_age_seconds{to="/backups",`

	requests      = `nyala_http_requests_total{route="GET /api/v1/status",`
	requestErrors = `nyala_http_errors_total{route="GET /api/v1/status",`

	lagUnknown = `nyala_cluster_connector_lag_unknown{connector="app",`
	expiry     = `nyala_certificate_expiry_timestamp_seconds{file="cert_file",`
	lifetime   = `nyala_certificate_lifetime_seconds{file="cert_file",`

	// The series of a SQL gateway name their job.
	sqlJob        = `job="nyala-sql-gateway",`
	sqlUp         = `up{` + sqlJob
	sqlReady      = `nyala_sql_ready{` + sqlJob
	sqlStatements = `nyala_sql_statements_total{` + sqlJob
	sqlWaiting    = `nyala_sql_statements_waiting{` + sqlJob
	sqlExpiry     = `nyala_sql_certificate_expiry_timestamp_seconds{` + sqlJob
)

// healthy is a cluster for which nothing fires. A second node is up, unless a case changes "b".
var healthy = series{
	`up{`: one, `nyala_cluster_healthy{`: one, `nyala_build_info{version="1",`: one,
	`nyala_cluster_tablets_without_leader{table="events",`: zero, `nyala_under_replicated_tablets{`: zero,
	`nyala_cluster_connector_state{connector="app",state="running",`: one,
	`nyala_cluster_connector_state{connector="app",state="failed",`:  zero,
	lag: one, suspended: zero,
	`nyala_dead_letters_total{connector="app",reason="type",`: "5+0x180", `nyala_gap_records_total{connector="app",`: "5+0x180",
	`nyala_disk_free_bytes{directory="wal",`: "16+0x180", `nyala_disk_total_bytes{directory="wal",`: "100+0x180",
	`nyala_wal_fsync_seconds_bucket{le="0.01",`: rising, `nyala_wal_fsync_seconds_bucket{le="1",`: rising,
	`nyala_wal_fsync_seconds_bucket{le="+Inf",`: rising,
	`nyala_tablets{state="running",`:            one, `nyala_tablets{state="failed",`: zero, `nyala_wal_pinned_bytes{`: one,
	`nyala_memory_used_bytes{`: "94+0x180", `nyala_memory_limit_bytes{`: "100+0x180",
	expiry: "86400+0x180", lifetime: "86400+0x180", `nyala_cluster_severity{`: one, lagUnknown: zero,
	backupAge: "7000+0x180", `nyala_backup_interval_seconds{to="/backups",`: "3600+0x180",
	sqlUp: one, sqlReady: one, sqlStatements + `result="ok",`: rising, sqlWaiting: zero, sqlExpiry: "1300000+0x180",
}

// Each case changes the healthy cluster, and lists all alerts that then fire.
var cases = []struct {
	alerts  string
	changes series
}{
	{"", nil},
	{"", series{`up{`: "1+0x178 0 0", `nyala_cluster_healthy{`: "1+0x175 0+0x4"}}, // a restart
	{"NyalaNodeDown", series{`up{`: zero}},
	{"NyalaNodeDown NyalaUnreachable", series{`up{`: zero, "b": zero}},
	{"NyalaUnhealthy", series{`nyala_cluster_healthy{`: zero}},
	{"NyalaTabletsWithoutLeader", series{`nyala_cluster_tablets_without_leader{table="events",`: one}},
	{"", series{ // a node that is cut off sees no leaders
		`nyala_cluster_tablets_without_leader{table="events",`:             zero,
		`nyala_cluster_tablets_without_leader{table="events",pod="other",`: one,
	}},
	{"NyalaNodeWithdrawn", series{`nyala_node_withdrawn{cause="broken_link",`: one}},
	{"NyalaReplicasLacking", series{`nyala_under_replicated_tablets{`: one}},
	{"NyalaPartitionStopped", series{`nyala_cluster_partition_stopped{connector="app",topic="app",partition="0",state="failed",`: one}},
	{"NyalaConnectorNotRunning", series{`nyala_cluster_connector_state{connector="app",state="failed",`: one}},
	{"NyalaBehind", series{lag: rising}},
	{"NyalaConnectorPaused", series{lag: rising, suspended: one}},
	{"NyalaDeadRowsOverdue", series{`nyala_cluster_table_dead_rows_overdue_seconds{table="events",`: rising}},
	{"NyalaRetentionOverdue", series{`nyala_cluster_table_retention_overdue_seconds{table="events",`: rising}},
	{"NyalaExpiryOverdue", series{`nyala_cluster_table_expiry_overdue_seconds{table="events",`: rising}},
	{"NyalaTableLostConnector", series{`nyala_cluster_table_lost_connector{table="events",`: one}},
	{"NyalaRecordsRefused", series{`nyala_dead_letters_total{connector="app",reason="type",`: "0+0x175 1+0x4"}},
	{"NyalaRecordsLost", series{`nyala_gap_records_total{connector="app",`: "0+0x175 1+0x4"}},
	{"NyalaDiskFull", series{`nyala_disk_free_bytes{directory="wal",`: "14+0x180"}},
	{"NyalaDiskSlow", series{`nyala_wal_fsync_seconds_bucket{le="0.01",`: "0+50x180"}},
	{"", series{requests: rising, requestErrors + `status="504",`: "0+20x180", requestErrors + `status="cancelled",`: "0+20x180"}},
	{"NyalaFlushesStuck", series{`nyala_tablets{state="failed",`: one}},
	{"NyalaFlushesStuck", series{`nyala_wal_pinned_bytes{`: "9000000000+0x180"}},
	{"NyalaMemoryFull", series{`nyala_memory_used_bytes{`: "96+0x180"}},
	{"NyalaCertificateExpires", series{expiry: "25000+0x180"}},
	{"NyalaCertificateExpires", series{expiry: "5000000+0x180", lifetime: "31536000+0x180"}},
	{"NyalaRequestsFail", series{requests: rising, requestErrors + `status="503",`: "0+4x180"}},
	{"", series{requests: rising, requestErrors + `status="503",`: "0+2x180", requestErrors + `status="404",`: "0+50x180"}},
	{"NyalaDown", series{`nyala_cluster_severity{`: "2+0x180"}},
	{"NyalaLagUnknown", series{lagUnknown: one}},
	{"NyalaBackupLate", series{backupAge: "7300+0x180"}},
	{"NyalaBackupLate", series{backupAge: "1 stale"}},                                          // no node writes it
	{"NyalaBackupLate", series{`nyala_cluster_backup_overdue_seconds{to="/backups",`: rising}}, // its node keeps restarting
	{"NyalaExportLate", series{`nyala_cluster_export_overdue_seconds{table="events",to="/lake/events",`: rising}},
	{"NyalaScrubLate", series{`nyala_cluster_node_scrub_overdue_seconds{node="n1",`: rising}},
	{"NyalaVersionsDiffer", series{`nyala_build_info{version="2",`: one}},
	{"NyalaSQLNotReady", series{sqlReady: zero}},
	{"NyalaSQLNotReady", series{sqlUp: zero, sqlReady: "1 stale"}},
	{"", series{sqlUp: "1+0x178 0 1", sqlReady: "1+0x178 stale 0"}}, // a restart
	{"NyalaSQLStatementsFail", series{sqlStatements + `result="failed",`: "0+4x180"}},
	{"", series{sqlStatements + `result="failed",`: "0+2x180"}},
	{"", series{sqlStatements + `result="invalid",`: rising, sqlStatements + `result="limit",`: rising}},
	{"NyalaSQLStatementsWait", series{sqlWaiting: strings.Repeat("3 3 3 0 ", 45) + "3"}},
	{"", series{sqlWaiting: strings.Repeat("20 0 0 0 ", 45) + "20"}}, // a dashboard refreshes all its panels at once
	{"NyalaSQLCertificateExpires", series{sqlExpiry: "1200000+0x180"}},
}

type object = map[string]any

func TestEachAlertFiresForItsCauseAlone(t *testing.T) {
	// An alert counts only if it has each label that its texts use.
	var firing []string
	for _, r := range readRules(t) {
		if a := r.Annotations; r.Labels["severity"] == "" || a["summary"] == "" || a["description"] == "" || a["remedy"] == "" {
			t.Errorf("%s lacks a severity, a summary, a description or a remedy", r.Alert)
		}
		selector := fmt.Sprintf(`ALERTS{alertstate="firing",alertname=%q`, r.Alert)
		for _, m := range regexp.MustCompile(`\$labels\.(\w+)`).FindAllStringSubmatch(fmt.Sprint(r.Annotations), -1) {
			selector += "," + m[1] + `!=""`
		}
		firing = append(firing, selector+"}")
	}
	var tests []object
	tested := map[string]bool{}
	for _, c := range cases {
		all, input, want := maps.Clone(healthy), []object{}, []object{}
		all["b"] = one
		maps.Copy(all, c.changes)
		for name, values := range all {
			if !strings.Contains(name, sqlJob) {
				name += `job="nyala",`
			}
			name += `instance="a"}`
			if strings.HasPrefix(name, "b") {
				name = `up{job="nyala",instance="b"}`
			}
			input = append(input, object{"series": name, "values": values})
		}
		for alert := range strings.FieldsSeq(c.alerts) {
			tested[alert], want = true, append(want, object{"labels": fmt.Sprintf("{alertname=%q}", alert), "value": 1})
		}
		tests = append(tests, object{"name": fmt.Sprint(c), "interval": "1m", "input_series": input, "promql_expr_test": []object{
			{"expr": "group by (alertname) (" + strings.Join(firing, " or ") + ")", "eval_time": "3h", "exp_samples": want}}})
	}
	if len(tested) != len(firing) {
		t.Errorf("there are %d alerts, and cases for %v", len(firing), slices.Sorted(maps.Keys(tested)))
	}
	file := filepath.Join(t.TempDir(), "test.json")
	rig.Must(0, os.WriteFile(file, rig.Must(json.Marshal(object{"rule_files": []string{rulesFile}, "tests": tests})), 0o600))
	if out, err := exec.Command("promtool", "test", "rules", file).CombinedOutput(); err != nil {
		t.Fatalf("promtool: %v\n%s", err, out)
	}
}
