//go:build external

package postgres

// A gateway without --edition, on which statements that were written for release 0.6.0 rely.

import (
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgtype"

	"nyala/test/internal/rig"
)

func TestGatewayWithoutEditionKeepsTheDocumentedResults(t *testing.T) {
	cluster := startCluster(t, twinTables)
	address := rig.Loopback(rig.FreePort(t))
	g := &gateway{Server: rig.StartServer(t, "gateway", sqlCommand(t, cluster, "--listen", address, "--server", cluster.Addresses()[0]))}
	g.Await(t, time.Minute, func() error {
		return rig.Expect(strings.Contains(g.log(), "add --edition 2"), "the log does not name the flag")
	})
	c := connect(t, twinURL(address))

	const row = ` from (select timestamptz '2026-07-04 10:00:01.5+00' as ts, '{"a": 9, "b": 120, "c": 1.4, "/d": 1}'::text as props) example`
	lines := strings.Split(strings.TrimSpace(string(rig.Must(os.ReadFile("testdata/first_edition.txt")))), "\n")
	for _, line := range lines[1:] {
		expression, want, _ := strings.Cut(line, " => ")
		if got, err := c.text("select " + expression + row); err != nil || !isSameValue(got, want) {
			t.Errorf("%s: got %q, %v, want %s", expression, got, err, want)
		}
	}

	got := c.answer(statement{sql: "select sum(user_id), avg(user_id), avg(total), max(total / 2), max(user_id / 2) from events"})
	want := []uint32{pgtype.NumericOID, pgtype.Float8OID, pgtype.Float8OID, pgtype.Float8OID, pgtype.Float8OID}
	if !slices.Equal(got.columns, want) {
		t.Errorf("got the types %v and %v, want %v", got.columns, got.err, want)
	}
}
