//go:build external

package engines

// The macros of connector/internal/utctime in the SQL gateway.

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"nyala/test/internal/rig"
)

// TestTimeMacrosInTheGateway compares each statement with one that has coalesce(ts) for ts, because the
// gateway leaves a call unchanged if its argument has another call.
func TestTimeMacrosInTheGateway(t *testing.T) {
	c, address := startForSQL(t), rig.Loopback(rig.FreePort(t))
	gateway := rig.StartServer(t, "gateway", c.Any().CLI().Command(t.Context(), "sql", "--listen", address))
	gateway.AwaitListening(t, time.Minute, address)
	forms := append([]string{"@::date", "cast(@ as date)", "date(@)", "extract(isodow from @)"}, usualForms...)
	events := "with events as (" + randomTimes() + ") "
	for zone, statements := range map[string][]string{"UTC": timeStatements(forms), "Asia/Kathmandu": timeStatements(forms[2:5])} {
		conn, err := pgconn.Connect(t.Context(), "postgres://test@"+address+"/nyala?sslmode=disable&timezone="+zone)
		rig.Check(t, err)
		defer conn.Close(t.Context())
		run := func(statement string) (first, content string) {
			result := conn.ExecParams(t.Context(), events+statement, nil, nil, nil, nil).Read()
			if result.Err != nil {
				t.Errorf("%s: %v", statement, result.Err)
				return "", ""
			}
			var text strings.Builder
			for _, column := range result.FieldDescriptions {
				fmt.Fprint(&text, column.DataTypeOID, " ")
			}
			for _, row := range result.Rows {
				fmt.Fprintf(&text, "\n%q", row)
			}
			return result.FieldDescriptions[0].Name, text.String()
		}
		builtIn := strings.NewReplacer("'ts'", "'ts'", "events", "events", "e.ts", "coalesce(e.ts)", "a.ts", "coalesce(a.ts)",
			"b.ts", "coalesce(b.ts)", "ts", "coalesce(ts)")
		for _, statement := range statements {
			_, got := run(statement)
			if _, want := run(builtIn.Replace(statement)); got != want {
				t.Errorf("seed %d in %s: %s: %s", *utcSeed, zone, statement, differentLine(got, want))
			}
		}
		for expression, want := range map[string]string{"ts::date": "ts", "date_trunc('day', ts)": "date_trunc", "hour(ts)": "hour"} {
			if got, _ := run("select " + expression + " from events"); got != want {
				t.Errorf("%s: got the column name %q, want %q", expression, got, want)
			}
		}
	}
}
