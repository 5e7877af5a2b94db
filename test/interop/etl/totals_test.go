//go:build external

package etl

// Queries in Spark and DuckDB, and the comparison of their totals.

import (
	"context"
	"encoding/json"
	"fmt"
	"os/exec"
	"strings"
	"testing"
	"time"

	"nyala/test/internal/rig"
	"nyala/test/internal/s3server"
)

// totals is the one row of a query, by its columns.
type totals map[string]int64

func (s *site) askSpark(query string) (row totals, _ error) {
	rows, err := s.spark.SQL(query)
	if err != nil {
		return nil, err
	}
	err = json.Unmarshal([]byte(strings.Join(rows, "\n")), &row)
	return row, err
}

// declare runs the output of nyala table describe --ddl in Spark.
func (s *site) declare(t *testing.T, statements string) {
	t.Helper()
	for statement := range strings.SplitSeq(strings.TrimSuffix(statements, ";"), ";\n") {
		s.spark.Must(t, statement)
	}
}

func (s *site) askDuckDB(ctx context.Context, query string) (row totals, _ error) {
	setup := fmt.Sprintf("set autoinstall_known_extensions = false; set TimeZone = 'UTC'; "+
		"create secret (type s3, key_id '%s', secret '%s', endpoint '%s', use_ssl false, url_style 'path')",
		s3server.AccessKey, s3server.SecretKey, s.s3Address)

	// The program env searches the PATH that it is given.
	var stderr strings.Builder
	cmd := exec.CommandContext(ctx, "env", "duckdb", "-jsonlines", "-c", setup, "-c", query)
	cmd.Env = s.duckDBEnv
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("duckdb: %w: %s", err, &stderr)
	}

	lines := strings.Split(strings.TrimSpace(string(out)), "\n")
	err = json.Unmarshal([]byte(lines[len(lines)-1]), &row)
	return row, err
}

// sparkTotals is the job that waits for a marker. An event's amount is its id plus the CRC of its
// payload, so payloads is the sum of those CRCs on both sides.
const sparkTotals = `
	select count(*) as events, count(distinct id) as ids, sum(amount) as amounts, sum(crc32(payload)) as payloads,
		sum(unix_micros(event_time) - %d) as times
	from %s`

// journalTotals applies the records that had reached Kafka at a time. All records of an event are in one
// partition, so their offsets order them.
const journalTotals = `
	with events as (
		from read_json('%[1]s')
		where event_time >= %[2]d and event_time < %[3]d and acknowledged <= %[4]d
		qualify row_number() over (partition by id order by kafka_offset desc) = 1 and not deletes)
	select count(*) as events, count(distinct id) as ids, sum(amount)::bigint as amounts, sum(amount - id)::bigint as payloads,
		sum(event_time - %[2]d)::bigint as times
	from events`

// compareHour compares Spark's totals of an hour with DuckDB's over the records that had reached Kafka
// at a time. from is what Spark reads.
func (s *site) compareHour(t *testing.T, from string, m marker, p *producer, through time.Time) {
	t.Helper()
	got, err := s.askSpark(fmt.Sprintf(sparkTotals, m.Start.UnixMicro(), from))
	rig.Check(t, err)

	query := fmt.Sprintf(journalTotals, p.saveJournal(t), m.Start.UnixMicro(), m.End.UnixMicro(), through.UnixMicro())
	want, err := s.askDuckDB(t.Context(), query)
	rig.Check(t, err)

	if fmt.Sprint(got) != fmt.Sprint(want) || m.Rows != want["events"] {
		t.Errorf("%s has the totals\n%v, but the records in Kafka at %s have\n%v. Its marker is %+v", from, got, through, want, m)
	}
	if want["events"] == 0 {
		t.Errorf("%s has no events to compare", from)
	}
}
