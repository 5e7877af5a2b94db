//go:build foreign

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
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"nyala/test/foreign"
	"nyala/test/internal/rig"
)

var supersetShot = flag.String("superset.shot", "", "save the screenshot of the chart in this `file`")

func TestSupersetListsTablesAndDrawsTheDemosEvents(t *testing.T) {
	const period = 30 * time.Second
	python, err := foreign.Python("requirements-superset.txt")
	rig.Check(t, err)
	demo, address := startDemoWithGateway(t)
	start := time.Now().UTC().Truncate(time.Second)
	end := start.Add(period)
	origin := startSuperset(t, filepath.Dir(python))

	// The counts are final once every partition has delivered a later event.
	connect(t, twinURL(address)).await(fmt.Sprintf(
		"select min(newest) > '%s' from (select max(event_time) as newest from events group by kafka_partition)",
		end.Add(5*time.Second).Format(time.RFC3339)), "t")
	counts, err := demo.Run(t.Context(), "scan", "events", "--format", "csv", "--group-by", "bucket(event_time,1s),country",
		"--aggregate", "count",
		"--where", fmt.Sprintf("event_time >= '%s' and event_time < '%s'", start.Format(time.RFC3339), end.Format(time.RFC3339)))
	rig.Check(t, err)
	_, want, _ := strings.Cut(string(counts), "\n")

	shot := cmp.Or(*supersetShot, filepath.Join(t.TempDir(), "chart.png"))
	got := output(t, exec.Command(python, "chart.py", origin, twinURL(address), start.Format(time.DateTime), end.Format(time.DateTime), shot))
	if got != want || want == "" {
		t.Errorf("the chart has the points\n%s\nbut nyala scan has\n%s", got, want)
	}
}

// startDemoWithGateway runs nyala demo, and returns the address of a gateway for its first node.
func startDemoWithGateway(t *testing.T) (cli rig.CLI, address string) {
	cli = rig.CLI{Binary: rig.Binary(t), Dir: t.TempDir()}
	demo := rig.StartServer(t, "demo", cli.Command(t.Context(), "demo", "--rate", "500", "--dir", "data"))
	demo.Await(t, 3*time.Minute, func() error {
		screen := string(rig.Must(os.ReadFile(demo.Log)))
		cli.Server = regexp.MustCompile(`127\.0\.0\.1:\d+`).FindString(screen)
		return rig.Expect(strings.Contains(screen, "in another terminal"), "the demo has no rows yet")
	})
	cli.Env = append(os.Environ(), rig.Must(foreign.DuckDB())...)
	address = rig.Loopback(rig.FreePort(t))
	gateway := rig.StartServer(t, "gateway", cli.Command(t.Context(), "sql", "--listen", address))
	gateway.Await(t, time.Minute, func() error {
		conn, err := pgx.Connect(t.Context(), twinURL(address))
		if err != nil {
			return err
		}
		return conn.Close(t.Context())
	})
	return cli, address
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
	rig.Exec(t, home, superset, "fab", "create-admin", "--username", "admin", "--password", password, "--firstname", "Ana",
		"--lastname", "Lyst", "--email", "ana@example.com")
	rig.Exec(t, home, superset, "init")
	server := rig.StartServer(t, "superset", exec.Command(superset, "run", "--host", "127.0.0.1", "--port", fmt.Sprint(port)))
	server.AwaitListening(t, 3*time.Minute, rig.Loopback(port))
	return "http://" + rig.Loopback(port)
}
