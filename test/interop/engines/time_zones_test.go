//go:build external

package engines

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"nyala/test/foreign"
	"nyala/test/internal/rig"
)

// The first of dashboardRows is on the 19th in machineZone, on the 20th in UTC, and on the 21st in
// chosenZone.
const (
	machineZone, chosenZone = "Pacific/Pago_Pago", "Pacific/Kiritimati"

	dayQuery              = "select event_time::date::text from events where id = 1"
	dayInUTC, dayInChosen = "2026-11-20", "2026-11-21"
)

const daysInPython = `
import sys, nyala, sqlalchemy
address, zone, query = sys.argv[1:]
client = nyala.Client(address)
for db in client.duckdb(), client.duckdb(time_zone=zone):
    print(db.sql(query).fetchone()[0], db.cursor().execute("use nyala.main").sql(query).fetchone()[0])
for options in "", "?time_zone=" + zone:
    print(sqlalchemy.create_engine(f"duckdb+nyala://{address}{options}").connect().exec_driver_sql(query).scalar())
`

func TestDashboardsAndSQLHaveTheSameDays(t *testing.T) {
	home, c := installExtensions(t), startCluster(t, dashboardConfig)
	c.awaitCount("events", 0)
	c.runWithFile("rows.csv", dashboardRows, "load", "events")
	interpreter := python(t, "requirements.txt").Path
	client, err := foreign.InstallClient(interpreter, t.TempDir(), block(t, "docs/query/dashboards.md", "pip install"))
	rig.Check(t, err)

	rig.Check(t, os.WriteFile(filepath.Join(home, "days.py"), []byte(daysInPython), 0o600))
	cmd := python(t, "requirements.txt", "-B", "-W", "ignore", filepath.Join(home, "days.py"), c.Nodes[0].HTTP, chosenZone, dayQuery)
	cmd.Env = append(cmd.Env, "HOME="+home, "PYTHONPATH="+client, "TZ="+machineZone)
	out, err := cmd.CombinedOutput()
	if want := fmt.Sprintf("%s %[1]s\n%s %[2]s\n%[1]s\n%[2]s\n", dayInUTC, dayInChosen); string(out) != want {
		t.Errorf("Python: got %q, want %q: %v", out, want, err)
	}

	t.Setenv("HOME", home)
	t.Setenv("PATH", filepath.Dir(interpreter))
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	t.Setenv("TZ", machineZone)
	for first, want := range map[string]string{"": dayInUTC, "SET TimeZone = '" + chosenZone + "'; ": dayInChosen} {
		if got, err := c.nyala("sql", "--format", "csv", first+dayQuery); !strings.HasSuffix(got, "\n"+want) {
			t.Errorf("nyala sql %q: got %q, want %s: %v", first+dayQuery, got, want, err)
		}
	}
}
