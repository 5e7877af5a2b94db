//go:build external

package postgres

// Apache Superset, in a browser, on the demo's events.

import (
	"cmp"
	"crypto/rand"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"nyala/test/foreign"
	"nyala/test/internal/rig"
	"nyala/test/internal/self"
)

var supersetShot = flag.String("superset.shot", "", "save the screenshot of the chart in this `file`")

func TestSupersetListsTablesAndDrawsTheDemosEvents(t *testing.T) {
	const period = 30 * time.Second
	python, err := foreign.Python("requirements-superset.txt")
	rig.Check(t, err)
	demo := startDemoRun(t, true)
	url := strings.TrimPrefix(demo.awaitText(`psql postgresql://\S+`), "psql ")
	cli := rig.CLI{Binary: self.Binary(t), Server: demo.awaitText(`127\.0\.0\.1:\d+`)}
	start := time.Now().UTC().Truncate(time.Second)
	end := start.Add(period)
	origin := startSuperset(t, filepath.Dir(python))

	// The counts are final once every partition has delivered a later event.
	connect(t, url).await(fmt.Sprintf(
		"select min(newest) > '%s' from (select max(event_time) as newest from events group by kafka_partition)",
		end.Add(5*time.Second).Format(time.RFC3339)), "t")
	counts, err := cli.Run(t.Context(), "scan", "events", "--format", "csv", "--group-by", "bucket(event_time,1s),country",
		"--aggregate", "count",
		"--where", fmt.Sprintf("event_time >= '%s' and event_time < '%s'", start.Format(time.RFC3339), end.Format(time.RFC3339)))
	rig.Check(t, err)
	_, want, _ := strings.Cut(string(counts), "\n")

	shot := cmp.Or(*supersetShot, filepath.Join(t.TempDir(), "chart.png"))
	got := output(t, exec.Command(python, "chart.py", origin, url, start.Format(time.DateTime), end.Format(time.DateTime), shot))
	if got != want || want == "" {
		t.Errorf("the chart has the points\n%s\nbut nyala scan has\n%s", got, want)
	}
}

// startSuperset returns the URL of a new installation, whose password is in the environment.
func startSuperset(t *testing.T, programs string) string {
	home, password := t.TempDir(), rand.Text()
	config := filepath.Join(home, "superset_config.py") // Python writes a cache beside it
	rig.Check(t, os.WriteFile(config, rig.Must(os.ReadFile("testdata/superset_config.py")), 0o600))
	t.Setenv("SUPERSET_HOME", home)
	t.Setenv("SUPERSET_CONFIG_PATH", config)
	t.Setenv("SUPERSET_SECRET_KEY", rand.Text())
	t.Setenv("ADMIN_PASSWORD", password)

	superset, port := filepath.Join(programs, "superset"), rig.FreePort(t)
	rig.Exec(t, home, superset, "db", "upgrade")
	rig.Exec(t, home, superset, "fab", "create-admin", "--username", "admin", "--password", password, "--firstname", "Demo",
		"--lastname", "Admin", "--email", "admin@example.com")
	rig.Exec(t, home, superset, "init")
	server := rig.StartServer(t, "superset", exec.Command(superset, "run", "--host", "127.0.0.1", "--port", fmt.Sprint(port)))
	server.AwaitListening(t, 3*time.Minute, rig.Loopback(port))
	return "http://" + rig.Loopback(port)
}
