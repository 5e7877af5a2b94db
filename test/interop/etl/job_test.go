//go:build external

package etl

// The main job: Spark totals each hour as soon as it has its marker, while the writer is killed.

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"

	"nyala/test/internal/hdfsserver"
	"nyala/test/internal/rig"
	"nyala/test/internal/s3server"
)

const (
	backlogHours = 3
	eventWait    = 10 * time.Second // the exports' wait

	// The large hour has 28 MB. In S3 that is two files, and each needs more than one part of 8 MiB.
	largeEvents  = 7000
	largePayload = 3000
)

// job is the state of hourlyJob.
type job struct {
	*site
	traffic  *traffic
	hdfsLake *lake
	s3Lake   *lake
	large    time.Time // a time in the large hour
}

func (s *site) hourlyJob(t *testing.T) {
	j := &job{site: s, traffic: &traffic{producer: s.addTable(t, "events")}, hdfsLake: s.inHDFS(t, "events"), s3Lake: s.inS3(t, "events")}

	// The backlog is in the middle of its hours, so both lakes divide it alike.
	var backlog []time.Time
	for age := backlogHours; age > 0; age-- {
		backlog = append(backlog, time.Now().Add(-time.Duration(age)*time.Hour-30*time.Minute))
	}
	j.large = backlog[0]
	for _, at := range backlog {
		j.traffic.addBacklog(t, j.traffic.newEvents(2000, at, smallPayload))
	}
	j.traffic.addBacklog(t, j.traffic.newEvents(largeEvents, j.large, largePayload))
	s.awaitTable(t, "events")

	// The present hour ends first in HDFS, and a minute later in S3.
	hdfsEnd := time.Now().Add(100 * time.Second).Truncate(time.Minute)
	s3End := hdfsEnd.Add(time.Minute)
	j.hdfsLake.endHoursAt(hdfsEnd)
	j.s3Lake.endHoursAt(s3End)

	stopTraffic := repeat(t, func() error { return j.traffic.step(t.Context()) })
	s.addExport(t, j.hdfsLake, fmt.Sprintf("wait: %s, file_size: 4MiB, timestamps: int96, compression: snappy", eventWait))
	j.killWriterAt(t, j.hasBegunHDFS)
	s.addExport(t, j.s3Lake, fmt.Sprintf("wait: %s, file_size: 16MiB", eventWait))

	// Spark works beside the faults, so that they are on time even if it is slow.
	var consumer sync.WaitGroup
	defer consumer.Wait()
	consumer.Go(func() { t.Run("totals", func(t *testing.T) { j.totalEachHour(t, backlog, hdfsEnd, s3End) }) })

	// Each hour ends without its writer, whose partitions therefore lack the hour's last events.
	j.withoutWriter(t, hdfsEnd, (*rig.Node).Kill, func(n *rig.Node) { s.Start(t, n) })
	j.withoutWriter(t, s3End, (*rig.Node).Freeze, (*rig.Node).Thaw)
	consumer.Wait()

	j.interruptRewrites(t)
	stopTraffic()
	s.flush(t, "events")
	s.AwaitHealthy(t)

	hours := append(backlog, hdfsEnd.Add(-time.Second))
	j.checkFinalFolders(t, j.hdfsLake, hours)
	j.checkFinalFolders(t, j.s3Lake, hours)
	j.checkHive(t, hours)
	j.checkLargeFiles(t)
}

// totalEachHour totals the hours in turn, and then lets the traffic change them.
func (j *job) totalEachHour(t *testing.T, backlog []time.Time, hdfsEnd, s3End time.Time) {
	for _, at := range backlog {
		j.total(t, j.hdfsLake, at)
		j.total(t, j.s3Lake, at)
	}
	j.traffic.allowChangesBefore(hdfsEnd.Add(-time.Hour))

	j.total(t, j.hdfsLake, hdfsEnd.Add(-time.Second))
	j.total(t, j.s3Lake, s3End.Add(-time.Second))
	j.traffic.allowChangesBefore(hdfsEnd)
}

// total is the job of one hour.
func (j *job) total(t *testing.T, l *lake, at time.Time) {
	t.Helper()
	m := j.awaitMarker(t, l, at)
	t.Logf("%s: %s has %d rows in %d files, %s after its end", l.store, l.folder(at), m.Rows, len(m.Files),
		time.Since(m.End).Round(time.Second))

	if m.CompleteThrough.Before(m.End.Add(eventWait)) {
		t.Errorf("%s: the marker has not waited for %s: %+v", l.store, eventWait, m)
	}
	j.compareHour(t, l.sparkTable(at), m, j.traffic.producer, m.CompleteThrough)
}

// checkFinalFolders compares a lake with the topic, and row by row with the table.
func (j *job) checkFinalFolders(t *testing.T, l *lake, hours []time.Time) {
	var m marker
	for _, at := range hours {
		m = j.awaitMarker(t, l, at)
		j.compareHour(t, l.sparkTable(at), m, j.traffic.producer, time.Now())
		if m.Version < 2 {
			t.Errorf("%s: %s was never rewritten", l.store, l.folder(at))
		}
	}

	// DuckDB cannot read HDFS, so it gets a copy from Hadoop's own client.
	dir, folders := t.TempDir(), l.to
	if l == j.hdfsLake {
		folders = filepath.Join(dir, l.table)
		j.hdfs.Do(t, "dfs", "-get", hdfsserver.Root+"/"+l.table, folders)
	}
	scan := filepath.Join(dir, "scan.csv")
	rig.Check(t, os.WriteFile(scan, []byte(j.Nyala(t, "scan", l.table, "--format", "csv")), 0o600))

	_, offset := m.End.In(l.zone).Zone()
	got, err := j.askDuckDB(t.Context(), fmt.Sprintf(`
		with scanned as (
			select id, epoch_us(event_time) as micros, amount, payload,
				strftime(make_timestamp(micros) + to_seconds(%d), 'dt=%%Y-%%m-%%d/hr=%%H') as folder
			from read_csv('%s') where micros < %d),
		exported as (
			select id, epoch_us(event_time), amount, payload, regexp_extract(filename, 'dt=.*/hr=..')
			from read_parquet('%s/*/*/*.parquet'))
		select (select count(*) from scanned) as scanned,
			(select count(*) from (from scanned except all from exported)) as missing,
			(select count(*) from (from exported except all from scanned)) as extra`, offset, scan, m.End.UnixMicro(), folders))
	rig.Check(t, err)
	if got["scanned"] < largeEvents || got["missing"] != 0 || got["extra"] != 0 {
		t.Errorf("%s: the folders differ from the table: %v", l.store, got)
	}
}

// checkHive reads the folders with the classes of Hive 2.3, which Spark uses if it must not convert
// a table to its own reader.
func (j *job) checkHive(t *testing.T, hours []time.Time) {
	j.spark.Must(t, "set spark.sql.hive.convertMetastoreParquet = false")
	defer j.spark.Must(t, "reset spark.sql.hive.convertMetastoreParquet")

	j.declare(t, j.Nyala(t, "table", "describe", "events", "--ddl", "hive", "--export", j.hdfsLake.to))
	if plan := fmt.Sprint(j.spark.Must(t, "explain select * from events")); !strings.Contains(plan, "ParquetHiveSerDe") {
		t.Errorf("Spark does not use Hive's reader: %s", plan)
	}

	for _, at := range hours {
		partition := at.In(j.hdfsLake.zone).Format("dt = '2006-01-02' and hr = '15'")
		j.compareHour(t, "events where "+partition, j.awaitMarker(t, j.hdfsLake, at), j.traffic.producer, time.Now())
	}
}

// checkLargeFiles checks that the large hour has several files, which S3 has received in parts.
func (j *job) checkLargeFiles(t *testing.T) {
	for _, l := range []*lake{j.hdfsLake, j.s3Lake} {
		if m := j.awaitMarker(t, l, j.large); len(m.Files) < 2 {
			t.Errorf("%s: the large hour has only one file: %+v", l.store, m)
		}
	}

	for _, file := range j.awaitMarker(t, j.s3Lake, j.large).Files {
		name := "events/" + j.s3Lake.folder(j.large) + "/" + file.Path
		info := rig.Must(j.s3.Client.StatObject(t.Context(), s3server.Bucket, name, minio.StatObjectOptions{}))
		if !strings.HasSuffix(info.ETag, "-2") {
			t.Errorf("%s has %d bytes and the ETag %s, want an upload of two parts", name, info.Size, info.ETag)
		}
	}
}
