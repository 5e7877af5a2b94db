//go:build external

package postgres

import (
	"cmp"
	"fmt"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"
	"pgregory.net/rapid"

	"nyala/test/internal/rig"
)

// exchange sends messages, and reads up to ReadyForQuery. It returns each row's first value, "..." for a suspended
// portal, and the tag of a complete one.
func (c *client) exchange(messages ...pgproto3.FrontendMessage) (string, error) {
	frontend := c.PgConn().Frontend()
	for _, m := range messages {
		frontend.Send(m)
	}
	var got []string
	for failure := frontend.Flush(); ; {
		message, err := frontend.Receive()
		switch m := message.(type) {
		case *pgproto3.DataRow:
			got = append(got, string(m.Values[0]))
		case *pgproto3.PortalSuspended:
			got = append(got, "...")
		case *pgproto3.CommandComplete:
			got = append(got, string(m.CommandTag))
		case *pgproto3.ErrorResponse:
			failure = pgconn.ErrorResponseToPgError(m)
		case *pgproto3.ReadyForQuery, nil:
			return strings.Join(got, " "), cmp.Or(failure, err)
		}
	}
}

func TestPreparedStatementRejectsChangedColumns(t *testing.T) {
	g, c := startWithEvents(t)
	read := func(sql string) error {
		var id int64
		var text *string
		return c.QueryRow(t.Context(), sql, 1).Scan(&id, &text)
	}
	const all, some = "select * from events where id = $1", "select id, 'x' from events where id = $1"
	rig.Check(t, cmp.Or(read(all), read(some)))
	change := strings.NewReplacer("name: a,", "name: b,", "name: events,", "name: events, dropped_columns: [a],")
	g.cluster.Define(t, change.Replace(twoTables))
	g.cluster.Nyala(t, "apply", g.cluster.Config, "--yes")
	c.await("select column_name from (describe events)", "id\nb")
	if err := read(all); !isError(err, "0A000", "result type") {
		t.Errorf("a new column under a dropped one's name: got %v", err)
	}
	rig.Check(t, cmp.Or(read(all), read(some))) // pgx prepares it again
}

// parameterCase is a statement, the value that pgx binds to its parameter, and its result.
type parameterCase struct {
	sql   string
	value any
	want  string
}

func (c *client) wantResults(cases []parameterCase) {
	c.t.Helper()
	for _, q := range cases {
		var got any
		if err := c.QueryRow(c.t.Context(), q.sql, q.value).Scan(&got); err != nil || fmt.Sprint(got) != q.want {
			c.t.Errorf("%s with %v: got %v, %v, want %s", q.sql, q.value, got, err, q.want)
		}
	}
}

func TestParametersWithoutTypes(t *testing.T) {
	_, c := startWithEvents(t)
	c.wantResults([]parameterCase{
		{"select $1", "it's", "it's"},
		{"select $1", nil, "<nil>"},
		{"select $1::bigint * 2", 21, "42"},
		{"select cast($1 as double precision) / 2", 1, "0.5"},
		{"select len($1::text[])", []string{"a,b", "]"}, "2"},
		{"select a from events order by id offset $1", 1, "two"},
		{"select count(*) from events where a like $1", "o%", "1"},
		{"select count(*) from events where a = any($1)", []string{"one", "') or ('"}, "1"},
		{"select count(*) from events where a = any($1)", []string{}, "0"},
		{"select count(*) from events where id <> all($1)and true", []int{}, "2"},
		{"select count(*) from events where id != all($1)", []int{2, 3}, "1"},
		{"select count(*) from events where $1 <= id * 1.00", 1.004, "1"},
		{"select count(*) from events where length($1) = id + 1", "1.5", "1"},
		{"select count(*) from events where id || '.50' = $1 or a = $1", "1.5", "0"},
		{"select 0.1::float + 0.2 = $1", 0.30000000000000004, "true"},
		{"select date_trunc($1, timestamptz '2026-05-05 00:00:00Z')::text", "year", "2026-01-01 00:00:00+00"},
		{"select unhex('0102') = $1", []byte{1, 2}, "true"},
	})
	if _, err := c.Exec(t.Context(), "select count(*) from events where id > $1", "1.5"); !isError(err, "22P02", "1.5") {
		t.Errorf("a fraction for an integer: got %v, want PostgreSQL's error", err)
	}
}

func TestTimeTravelNeverReturnsAnEmptyPast(t *testing.T) {
	_, c := startWithEvents(t)
	c.wantError("select count(*) from events at (timestamp => timestamp '2020-01-01')", "0A000", "events@")
	c.wantError(`select count(*) from "events@2020-01-01T00:00:00Z"`, "22023", "")
}

func TestCastsToNumericKeepAFloatsDigits(t *testing.T) {
	_, c := startWithEvents(t)
	const large = "select round(1000000::real::numeric, 2), cast(1234567::real as decimal(12,2)), floor(1783159201500::float::numeric)"
	c.want(large, "1000000.00|1234570.00|1783159201500") // PostgreSQL keeps six digits of a real
	c.want("select 1e-7::numeric(12,2), 1e20::numeric(30,1), 1.23456789e-5::numeric, 1e-300::numeric(3,1), 9e-7::numeric(3,1)",
		"0.00|100000000000000000000.0|0.0000123456789|0.0|0.0")
	c.want(`select '-5.5E-05'::numeric(6,5), ('{"a":6e-5}'::json->>'a')::numeric(6,2), 9e-300::double precision::numeric(3,1)`,
		"-0.00006|0.00|0.0")
}

func TestKeysAfterADotKeepTheirCase(t *testing.T) {
	_, c := startWithEvents(t)
	c.want(`select m.Plan, j.userId, E.ID from (select map {'Plan': 'x'} as m, '{"userId":1}'::json as j), events e where id = 1`, "x|1|1")
}

// modelClient is a connection, and what it should return.
type modelClient struct {
	*client
	hours   int // east of UTC
	cursors map[string]*modelCursor
}

type modelCursor struct{ next, end, hours int }

// Two connections mix cursors, errors and time zones on a gateway that has fewer turns than they have cursors.
func TestSessionsFollowTheirModel(t *testing.T) {
	g, _ := startWithEvents(t, "--concurrency", "2", "--timeout", "30s")
	rapid.Check(t, func(r *rapid.T) {
		var clients []*modelClient
		for range 2 {
			c := &modelClient{client: connect(t, g.url()+"&timezone=Etc/GMT-0"), cursors: map[string]*modelCursor{}}
			defer c.Close(t.Context())
			c.want("begin", "")
			clients = append(clients, c)
		}
		for range 8 {
			if err := clients[rapid.IntRange(0, 1).Draw(r, "client")].step(r); err != nil {
				r.Fatal(err)
			}
		}
	})
	g.awaitMetric(running, 0)
	g.awaitMetric("nyala_sql_connections", 1)
}

func (c *modelClient) step(r *rapid.T) error {
	const hour = "hour('2026-01-01 00:00:00Z'::timestamptz)"
	name := rapid.SampledFrom([]string{"a", "b"}).Draw(r, "portal")
	switch rapid.SampledFrom([]string{"fetch", "fetch", "query", "error", "zone", "commit"}).Draw(r, "action") {
	case "query":
		return c.check("select count(*), "+hour+" from events", fmt.Sprint("2|", c.hours))
	case "error":
		_, err := c.text("select a::int from events")
		return rig.Expect(isError(err, "22P02", ""), "got %v, want a conversion error", err)
	case "zone":
		c.hours = 1 - c.hours
		return c.check(fmt.Sprintf("set time zone 'Etc/GMT-%d'", c.hours), "")
	case "commit":
		clear(c.cursors)
		return c.check("commit; begin", "")
	}
	var messages []pgproto3.FrontendMessage
	if c.cursors[name] == nil {
		c.cursors[name] = &modelCursor{end: rapid.IntRange(0, 5).Draw(r, "rows"), hours: c.hours}
		messages = append(messages, &pgproto3.Parse{Query: "select i || '@' || " + hour + " from range($1::int) t(i)"},
			&pgproto3.Bind{DestinationPortal: name, Parameters: [][]byte{fmt.Append(nil, c.cursors[name].end)}})
	}
	limit := rapid.IntRange(0, 3).Draw(r, "limit")
	want := c.cursors[name].fetch(limit)
	got, err := c.exchange(append(messages, &pgproto3.Execute{Portal: name, MaxRows: uint32(limit)}, &pgproto3.Sync{})...)
	return rig.Expect(got == want && err == nil, "got %q, %v, want %q", got, err, want)
}

func (m *modelCursor) fetch(limit int) string {
	var rows []string
	for m.next < m.end {
		rows = append(rows, fmt.Sprint(m.next, "@", m.hours))
		m.next++
		if len(rows) == limit {
			return strings.Join(rows, " ") + " ..."
		}
	}
	return strings.Join(append(rows, fmt.Sprint("SELECT ", len(rows))), " ")
}
