//go:build external

package postgres

// COPY, cursors, transactions and settings, compared with PostgreSQL message by message.

import (
	"fmt"
	"os/exec"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgproto3"
	"github.com/jackc/pgx/v5/pgtype"

	"nyala/test/foreign"
	"nyala/test/internal/rig"
)

// request is the messages up to one that the server answers with ReadyForQuery.
type request []pgproto3.FrontendMessage

func simple(texts ...string) (requests []request) {
	for _, text := range texts {
		requests = append(requests, request{&pgproto3.Query{String: text}})
	}
	return requests
}

// extended runs a statement as libpq does, but also describes it before it is bound.
func extended(sql string, format int16, limits []uint32, values ...string) request {
	bind := &pgproto3.Bind{ResultFormatCodes: []int16{format}}
	for _, value := range values {
		bind.Parameters = append(bind.Parameters, []byte(value))
	}
	r := request{&pgproto3.Parse{Query: sql}, &pgproto3.Describe{ObjectType: 'S'}, bind, &pgproto3.Describe{ObjectType: 'P'}}
	for _, limit := range limits {
		r = append(r, &pgproto3.Execute{MaxRows: limit})
	}
	return append(r, &pgproto3.Sync{})
}

var unlimited = []uint32{0}

// transcript returns a line for each response. It omits the texts of errors, and the table that a column is from.
func (c *client) transcript(r request) string {
	frontend := c.PgConn().Frontend()
	for _, m := range r {
		frontend.Send(m)
	}
	rig.Check(c.t, frontend.Flush())
	var out strings.Builder
	for {
		message, err := frontend.Receive()
		rig.Check(c.t, err)
		switch m := message.(type) {
		case *pgproto3.ErrorResponse:
			fmt.Fprintln(&out, m.Severity, m.Code)
		case *pgproto3.NoticeResponse:
			fmt.Fprintln(&out, m.Severity, m.Code)
		case *pgproto3.RowDescription:
			for _, f := range m.Fields {
				fmt.Fprintf(&out, "column %s %d %d\n", f.Name, f.DataTypeOID, f.Format)
			}
		case *pgproto3.ReadyForQuery:
			return out.String() + string(m.TxStatus)
		default:
			fmt.Fprintf(&out, "%q\n", rig.Must(m.Encode(nil)))
		}
	}
}

// wantSameMessages sends requests on a new connection to each server.
func (w twins) wantSameMessages(t *testing.T, requests ...request) {
	t.Helper()
	ours, theirs := connect(t, twinURL(w.gateway)), connect(t, twinURL(w.postgres))
	for _, r := range requests {
		got, want := ours.transcript(r), theirs.transcript(r)
		if got != want {
			t.Errorf("%+v:\ngot:\n%.600s\nwant:\n%.600s\nonly the gateway has:\n%.600s", r[0], got, want, otherLines(got, want))
		}
	}
}

func TestMessagesArePostgreSQLs(t *testing.T) {
	w := startTwins(t)
	t.Run("copy", w.testCopy)
	t.Run("cursors", w.testCursors)
	t.Run("settings", w.testSettings)
	t.Run("transactions", w.testTransactions)
	t.Run("clients", w.testBulkClients)
}

const (
	// awkwardTexts has each character that COPY escapes or quotes.
	awkwardTexts = `(select * from (values (1, E'a\\b\b\f\n\r\t\013\001'), (2, ''), (3, null), (4, E'\\.'), (5, E'\\N'), (6, 'x,y;z|"''#'),
		(7, 'NULL'), (8, ' Zürich ')) v(id, "a,	b") order by id)`
	mostTypes = `(select event_id, tenant, event_time, user_id, country, total, score, paid, url, due, session, payload,
		event_time::date as day, (tenant / 4.0)::real as quarter, 'ab'::bytea as bytes, '00000000-0000-0000-0000-00000000000f'::uuid as id,
		interval '1 day 02:03:04.5' as span, time '10:00:01' as clock, - total as debt from events order by event_id)`
)

func (w twins) testCopy(t *testing.T) {
	for _, query := range []string{awkwardTexts, mostTypes, `(select E'\\.' as a)`, "(select 1 as a where false)"} {
		for _, options := range []string{"", "binary", `(FORMAT "binary")`, "with csv header", "(header, delimiter '|', null 'NULL')",
			`(format csv, quote '''', escape '#', delimiter E'\t', null 'NULL', header off)`, "csv force quote *"} {
			w.wantSameMessages(t, simple("copy "+query+" to stdout "+options)...)
		}
	}
	w.wantSameMessages(t, simple(
		"copy types to stdout", `copy main."Page-Views" (id) to stdout with delimiter as ';' null as '' csv header quote as '!' escape '?'`,
		"copy binary types to stdin", "copy types to stdout using delimiters ':'", "copy types to stdout (encoding 'utf-8', header 1)",
		"copy types to stdout (format csv, force_quote (id))", "copy types to stdout csv force quote id",
		"copy (select 1 as a) to stdout; copy (values (2)) to stdout", "begin; copy ((select 1) union (select 1)) to stdout; commit",

		"copy missing to stdout", "copy types (missing) to stdout", "copy types to stdout csv force quote missing",
		"copy", "copy (select 1",
		"copy () to stdout", "copy (begin) to stdout", "copy types to", "copy types to stdout where id = 1", "copy types to stdout ()",
		"copy types to '/tmp/rows'", "copy types to program 'true'", "copy types to stdout (format json)",
		"copy types to stdout (colour red)",
		"copy types to stdout csv binary", "copy types to stdout binary header", "copy types to stdout binary null ''",
		"copy types to stdout (delimiter)", "copy types to stdout (delimiter 'ab')", "copy types to stdout (delimiter 'a')",
		`copy types to stdout (delimiter E'\n')`, `copy types to stdout (null E'\r')`, "copy types to stdout (quote '!')",
		"copy types to stdout csv quote ','", "copy types to stdout csv escape ''", "copy types to stdout csv null ','",
		`copy types to stdout csv null '"'`, "copy types to stdout csv force not null id", "copy types to stdout (header maybe)",
	)...)
	w.wantSameMessages(t, extended("copy "+awkwardTexts+" to stdout with binary", pgtype.TextFormatCode, []uint32{1}),
		extended("copy types to stdout", pgtype.BinaryFormatCode, unlimited))

	// A late error ends the rows without CopyDone.
	c := connect(t, twinURL(w.gateway))
	got := c.transcript(simple("copy (select if(i < 500000, '1', 'x')::int from range(600000) t(i)) to stdout binary")[0])
	if !strings.HasSuffix(got, "ERROR 22P02\nI") || strings.Contains(got, `"c\x00`) {
		t.Errorf("got ...%s, want an error", got[max(0, len(got)-200):])
	}
}

func (w twins) testCursors(t *testing.T) {
	const ids = " for select event_id, country from events where event_id <= 12 order by 1"
	w.wantSameMessages(t, simple(
		"declare c cursor"+ids, "fetch c", "close c", "declare c no scroll cursor"+ids+"; fetch 2 c", "fetch c",
		"begin", `declare "C" no scroll cursor without hold`+ids+" for read only", `declare b binary insensitive no scroll cursor`+ids,
		`fetch 0 "C"`, `move 0 in "C"`, `fetch first from "C"`, `move forward 0 "C"`, `fetch next in "C"`, `fetch forward 2 from "C"`,
		"fetch 2 b", `move 2 "C"`, `fetch relative 2 "C"`, `fetch absolute 10 "C"`, `fetch forward "C"`, `fetch 100 in "C"`, `fetch all "C"`,
		`fetch 0 "C"`, "move forward all in b", "fetch b", "close b", "close all", "commit",

		"begin; declare next cursor with hold"+ids+"; declare gone cursor"+ids+"; fetch next; commit", "fetch gone", "fetch next next",
		"begin; declare undone cursor with hold"+ids+"; rollback", "fetch undone", "declare next cursor with hold"+ids, "fetch all next",
		"declare failed cursor with hold"+ids+"; select missing", "fetch failed", "discard all", "fetch next",
		"declare c cursor with hold for select missing", "close c", "declare c cursor for", "declare c cursor for begin", "fetch 1.5 c",
		"declare c no scroll cursor"+ids+"; fetch 2 c; fetch backward 1 c",
		"declare c no scroll cursor"+ids+"; fetch 2 c; fetch absolute 1 c",
	)...)

	const text, binary = pgtype.TextFormatCode, pgtype.BinaryFormatCode
	w.wantSameMessages(t, simple("begin")[0],
		extended("declare c cursor for select event_id from events where event_id < $1::bigint order by 1", text, unlimited, "12"),
		request{&pgproto3.Describe{ObjectType: 'P', Name: "c"}, &pgproto3.Execute{Portal: "c", MaxRows: 1}, &pgproto3.Sync{}},
		extended("fetch forward 2 from c", binary, unlimited), extended("fetch 2 c", text, unlimited),
		extended("move 1 c", text, unlimited),
		extended("fetch all c", binary, []uint32{2, 0}), extended("close c", text, unlimited),
		request{&pgproto3.Parse{Query: "select 1 as a"}, &pgproto3.Bind{DestinationPortal: "bound"}, &pgproto3.Sync{}},
		simple("fetch all bound")[0], simple("commit")[0])
}

func (w twins) testSettings(t *testing.T) {
	const spans = `select interval '1 year 2 months 3 days 04:05:06.5' as a, interval '0' as b, interval '-90 seconds' as c,
		interval '10 seconds' as d, interval '-1 month' as e, null::interval as f, interval '100 hours' as g`
	w.wantSameMessages(t, simple(
		"show timezone", "show time zone", `show "DateStyle"`, "show transaction isolation level", "show session authorization",
		"show missing", "show", "show role", "set role none", "set role ana; show role; reset role",
		"set session authorization default",
		"set session authorization 'ana'", "reset session authorization", "set jit = 0; show jit", "set jit to maybe", "set missing = 1",
		"set extra_float_digits to 3; show extra_float_digits", "set datestyle = 'ISO, DMY'", "set datestyle to iso; show datestyle",
		"set intervalstyle = iso_8601", spans, "copy ("+spans+") to stdout",
		"set synchronize_seqscans to off; set row_security = off",
		"set lock_timeout = '2s'; show lock_timeout", "set lock_timeout = soon", "set statement_timeout = 1500; show statement_timeout",

		"set application_name = a; select missing", "set local application_name = b",
		"set local application_name = c; show application_name",
		"set application_name = d; commit; set application_name = e; select missing", "reset all", "set application_name 'f'",
		"select set_config('application_name', 'g', false)", "select pg_catalog.set_config('application_name', 'h', true) as name",
		"select current_setting('application_name') as cur, set_config('TimeZone', 'Asia/Tokyo', 'f') as new", "show application_name",
		"select set_config('missing', '1', false)", "set client_min_messages = error; commit", "discard all",
		"discard plans", "discard temp",
	)...)
	w.wantSameMessages(t, extended("show timezone", pgtype.BinaryFormatCode, []uint32{1, 1}),
		extended("select set_config($1, $2, $3)", pgtype.TextFormatCode, unlimited, "application_name", "it's", "false"),
		append(extended("set application_name = undone", 0, unlimited)[:5], &pgproto3.Execute{Portal: "missing"}, &pgproto3.Sync{}))

	// The zones have other names than in PostgreSQL, but the same times.
	zones := []string{"'GMT-05:30'", "'GMT+09:30'", "'UTC+3'", "'+02:00'", "-7", "5.5", "'+2'", "interval '-08:00' hour to minute"}
	w.wantSameOutput(t, func(address string) (out string) {
		c := connect(t, twinURL(address))
		for _, zone := range zones {
			c.want("set time zone "+zone, "")
			out += rig.Must(c.text("select event_time, date_trunc('day', event_time) from events where event_id = 1")) + "\n"
		}
		return out
	}, "12:43:17.25+05:30")
}

func (w twins) testTransactions(t *testing.T) {
	const level, name = "; show transaction_isolation", "; show application_name"
	w.wantSameMessages(t, simple(
		"commit", "rollback work", "commit and chain", "savepoint a", "release a", "rollback to a", "set transaction read only",
		"start transaction read only, isolation level serializable deferrable"+level, "begin", "commit and chain"+level,
		"set transaction isolation level repeatable read read only"+level, "abort and chain"+level, "end transaction and no chain"+level,
		"set session characteristics as transaction isolation level repeatable read"+level, "begin"+level,
		"reset all"+level, "commit"+level,
		"select 1 as a; set transaction isolation level serializable", "begin isolation level", "commit now",

		"begin; set application_name = a; savepoint s; set local application_name = b; declare c cursor for select 1 as a; savepoint s",
		"set application_name = c; rollback to s"+name, "release savepoint s; rollback transaction to savepoint s"+name,
		"declare c cursor for select 2 as a; release s; fetch c", "commit",
		"begin isolation level repeatable read; declare c cursor for select event_id from events where event_id < 5 order by 1; fetch 3 c",
		"move backward all in c; fetch all c; move backward all in c; fetch c; move absolute 0 in c; fetch c; commit",
	)...)
}

func (w twins) testBulkClients(t *testing.T) {
	w.wantSameOutput(t, func(address string) string {
		return rig.Must(psql(twinURL(address), "--set", "FETCH_COUNT=7", "-c", "select event_id, url from events order by 1",
			"-c", `\copy (select event_id, event_time, country from events order by 1) to stdout csv header`, "-c", `\copy types to stdout`))
	}, "(300 rows)", "event_id,event_time,country")

	python := rig.Must(foreign.Python("requirements.txt"))
	w.wantSameOutput(t, func(address string) string {
		return output(t, exec.Command(python, "read_in_bulk.py", twinURL(address)))
	}, "Decimal('0.09')", "(299, ")
}
