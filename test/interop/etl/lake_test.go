//go:build external

package etl

// The folders of an export, and their markers.

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"testing"
	"time"

	"nyala/connector/export/place"
	"nyala/test/internal/hdfsserver"
	"nyala/test/internal/rig"
	"nyala/test/internal/s3server"
)

// lake is the destination of an export with hourly folders.
type lake struct {
	store    string // HDFS or S3
	table    string
	to       string // for Nyala
	forSpark string
	zone     *time.Location // of the folders' names
	files    place.Place
}

func (s *site) inHDFS(t *testing.T, table string) *lake {
	return s.open(t, &lake{
		store: "HDFS", table: table,
		to: s.hdfs.URL + "/" + table, forSpark: "hdfs://" + s.hdfs.RPC[0] + hdfsserver.Root + "/" + table,
	})
}

func (s *site) inS3(t *testing.T, table string) *lake {
	return s.open(t, &lake{
		store: "S3", table: table,
		to: "s3://" + s3server.Bucket + "/" + table, forSpark: "s3a://" + s3server.Bucket + "/" + table,
	})
}

func (s *site) open(t *testing.T, l *lake) *lake {
	l.zone = time.UTC
	l.files = rig.Must(place.Open(l.to, place.Options{HDFS: s.hdfs.Settings, Env: os.LookupEnv}))
	t.Cleanup(l.files.Close)
	return l
}

// endHoursAt chooses the time zone in which an hour ends at a full minute of UTC. So a test sees the
// end of an hour without waiting for long.
func (l *lake) endHoursAt(minute time.Time) {
	l.zone = time.FixedZone("", (60-minute.UTC().Minute())%60*60)
}

// addExport starts the export to a lake, with some more keys.
func (s *site) addExport(t *testing.T, l *lake, keys string) {
	t.Helper()
	s.add(t, fmt.Sprintf("exports:\n  - {table: %s, format: parquet, to: %q, by: event_time, every: 10s, time_zone: %q, %s}\n",
		l.table, l.to, time.Now().In(l.zone).Format("-07:00"), keys))
}

// folder returns the folder of the hour that contains a time.
func (l *lake) folder(at time.Time) string { return at.In(l.zone).Format("dt=2006-01-02/hr=15") }

// sparkTable returns that folder as Spark's SQL names it.
func (l *lake) sparkTable(at time.Time) string {
	return "parquet.`" + l.forSpark + "/" + l.folder(at) + "`"
}

// marker has the fields of _SUCCESS that the tests use.
type marker struct {
	Start           time.Time `json:"period_start"`
	End             time.Time `json:"period_end"`
	CompleteThrough time.Time `json:"complete_through"`
	Version         int
	Rows            int64
	Files           []struct {
		Path  string
		Bytes int64
	}
}

// marker reads the marker of the hour that contains a time.
func (l *lake) marker(ctx context.Context, at time.Time) (m marker, _ error) {
	file, size, err := l.files.Open(ctx, l.folder(at)+"/_SUCCESS")
	if err != nil {
		return m, err
	}
	defer file.Close()
	err = json.NewDecoder(io.NewSectionReader(file, 0, size)).Decode(&m)
	return m, err
}

// awaitMarker waits until that marker exists.
func (s *site) awaitMarker(t *testing.T, l *lake, at time.Time) (m marker) {
	t.Helper()
	s.Await(t, "the marker of "+l.folder(at)+" in "+l.store, func() (err error) {
		m, err = l.marker(t.Context(), at)
		return err
	})
	return m
}
