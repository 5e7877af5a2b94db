//go:build external && linux

package containers

import (
	"fmt"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"

	"nyala/test/internal/rig"
)

// sqlImage is the directory of the SQL gateway's image in built.
const sqlImage = "image-sql"

// awaitRowsBySQL waits until a gateway has a row for each record.
func (s *site) awaitRowsBySQL(c *container, what string) {
	s.t.Helper()
	settings := "user=ana dbname=nyala connect_timeout=10 host=" + c.address
	if s.token != "" {
		settings += fmt.Sprintf(" password=%s sslmode=verify-full sslrootcert=%s/access/ca.crt", s.token, s.dir)
	}
	config := rig.Must(pgx.ParseConfig(settings))
	config.TLSConfig.ServerName = c.dnsName
	await(s.t, what, func() error {
		conn, err := pgx.ConnectConfig(s.t.Context(), config)
		if err != nil {
			return err
		}
		defer conn.Close(s.t.Context())
		var rows int64
		if err := conn.QueryRow(s.t.Context(), "select count(url) from events where url <> 'none'").Scan(&rows); err != nil {
			return err
		}
		return rig.Expect(rows == s.producer.Acked(), "got %d rows, want %d", rows, s.producer.Acked())
	})
}

// checkChartGateway adds the gateway to the release db as the manual does, queries it, and removes it.
func (s *site) checkChartGateway() {
	const nodes = `kubectl get statefulset db -o 'jsonpath={.metadata.annotations}{.spec}'`
	before := sh(nodes)
	notes := sh(`helm upgrade db $1 --reuse-values --set sql.enabled=true,sql.image=nyala-sql:test,sql.replicas=1`, chart)
	rig.Check(s.t, prints(before, nodes)())
	_, commands, _ := strings.Cut(notes, "with access/:\n\n")
	sh(`cd "$1"; `+commands, s.dir)

	var name string
	await(s.t, "the gateway's pod is admitted", func() error {
		name = podsOf("service/db-sql", ".spec.selector")
		return rig.Expect(strings.HasPrefix(name, "db-sql-"), "its service selects %q", name)
	})
	for owner, selector := range map[string]string{
		"service/db": ".spec.selector", "service/db-peers": ".spec.selector", "pdb/db": ".spec.selector.matchLabels",
	} {
		if pods := podsOf(owner, selector); pods != "db-0 db-1 db-2 db-3" {
			s.t.Errorf("%s selects %s, want the nodes", owner, pods)
		}
	}

	c := s.preparePod(name)
	c.image, c.hostname, c.dnsName = sqlImage, "db-sql", "db-sql.prod.svc"
	rig.Check(s.t, prints("ca.crt sql.crt sql.key", `find "$1" -type f -printf '%f\n' | sort | xargs`, s.dir+"/"+name)())
	s.gateways = append(s.gateways, c)
	s.start(c, 60)
	s.awaitProbes(c)
	s.awaitRowsBySQL(c, "the gateway serves the rows over TLS")
	s.stop(c)
	sh(`helm upgrade db $1 --reuse-values --set sql.enabled=false`, chart)
	await(s.t, "the gateway's pods are deleted", prints("", `kubectl delete pods -l app.kubernetes.io/name=nyala-sql --force >&2
		kubectl get replicasets,pods -l app.kubernetes.io/name=nyala-sql -o name`))
}

// podsOf returns the names of the pods that match the selector at a path of an object.
func podsOf(owner, path string) string {
	selector := sh(`kubectl get $1 -o "go-template=$2"`, owner, "{{range $k, $v := "+path+"}}{{$k}}={{$v}},{{end}}")
	return sh(`kubectl get pods -l $1 -o 'jsonpath={.items[*].metadata.name}'`, strings.TrimSuffix(selector, ","))
}

func renderChart(dir, values string) string {
	return sh(`helm template db "$1" --set image=nyala:test --set "$2"`, dir, values)
}

// With --reuse-values, Helm takes the defaults from the installed chart, which may lack the gateway's.
func TestChartNeedsNoDefaultsOfTheGateway(t *testing.T) {
	older := t.TempDir()
	sh(`cp -RT $1 "$2"; sed -i '/^sql:/,$d' "$2/values.yaml"`, chart, older)
	for _, values := range []string{"nodes=3", "sql.enabled=true,sql.image=sql"} {
		if got, want := renderChart(older, values), renderChart(chart, values); got != want {
			t.Errorf("%s: got\n%s\nwant\n%s", values, got, want)
		}
	}
	if text := renderChart(chart, "nodes=3"); strings.Contains(text, "sql") {
		t.Errorf("the gateway is not enabled, but got:\n%s", text)
	}
}

func TestChartAcceptsOnlyTheEditionThatItHas(t *testing.T) {
	const values = "sql.enabled=true,sql.image=sql"
	for _, edition := range []string{"0", "2"} {
		if got, want := renderChart(chart, values+",sql.edition="+edition), renderChart(chart, values); got != want {
			t.Errorf("sql.edition=%s: got\n%s\nwant\n%s", edition, got, want)
		}
	}

	refusal := sh(`! helm template db "$1" --set image=nyala:test --set "$2" 2>&1`, chart, values+",sql.edition=1")
	if !strings.Contains(refusal, "a::float / b") {
		t.Errorf("sql.edition=1: got %s, want an error with the step to take", refusal)
	}
}

func TestChartFitsTheGatewaysMemoryLimit(t *testing.T) {
	for values, want := range map[string]string{
		"sql.replicas=2":                       "5120Mi",
		"sql.concurrency=4,sql.memoryMiB=1024": "17408Mi",
		"sql.resources.limits.memory=3Gi":      "3Gi",
	} {
		if text := renderChart(chart, "sql.enabled=true,sql.image=sql,"+values); !strings.Contains(text, `"limits":{"memory":"`+want) {
			t.Errorf("%s: want a limit of %s in:\n%s", values, want, text)
		}
	}
}
