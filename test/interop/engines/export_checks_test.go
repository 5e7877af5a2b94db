//go:build external

package engines

// What the engines must find in the exports of export_upgrade_test.go.

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"nyala/connector/iceberg"
	"nyala/test/internal/rig"
)

// shortColumns identify a row and its version.
var shortColumns = []string{"id", "t", "amount"}

// checkRows has each engine read all rows, count them, and select some.
func (u *upgradedExports) checkRows(when string, tables ...*exportedTable) {
	u.t.Logf("%s: %s", time.Now().Format(time.TimeOnly), when)
	u.readers.each(func(reader exportReader) {
		for _, x := range tables {
			all := request{Table: x.name, Export: u.location(x.name), Paths: x.columns}
			u.readers.expect(when, reader, all, x.texts(x.columns, anyRow))

			// Some engines take a count from the manifests or from the snapshot's summary.
			if hasSQL := reader.name != "pyiceberg" && reader.name != "polars"; hasSQL {
				count := request{Table: x.name, Export: all.Export, SQL: "select count(*) from TABLE"}
				u.readers.expect(when, reader, count, []string{fmt.Sprint(len(x.rows))})
			}
			for _, c := range x.conditions() {
				some := request{Table: x.name, Export: all.Export, Paths: shortColumns, Where: c.sql(reader.name)}
				u.readers.expect(when, reader, some, x.texts(shortColumns, c.matches))
			}
		}
	})
}

// checkInfinity has DuckDB compare the range column with the limits that the manual recommends, and with
// those that DuckDB 1.5 rejects in any table that is partitioned by day.
func (u *upgradedExports) checkInfinity(when string, x *exportedTable) {
	duckDB := u.readers.byName["duckdb"]
	q := request{Table: x.name, Export: u.location(x.name), Paths: shortColumns, Where: "t > '0001-01-01' and t < '9999-01-01'"}
	u.readers.expect(when, duckDB, q, x.texts(shortColumns, anyRow))

	q.Where = "t > '-infinity'"
	if rows, err := duckDB.query(q); !strings.Contains(fmt.Sprint(err), "Cannot subtract infinite timestamps") {
		u.t.Errorf("%s: got %d rows and %v, but the manual says that DuckDB rejects -infinity", when, len(rows), err)
	}
}

// checkTimeTravel has each engine read the last snapshots from before the upgrade.
func (u *upgradedExports) checkTimeTravel(when string, tables ...*exportedTable) {
	u.readers.each(func(reader exportReader) {
		for _, x := range tables {
			past := u.released[x]
			q := request{Table: x.name, Export: u.location(x.name), Paths: past.columns, Snapshot: past.snapshot}
			u.readers.expect(when, reader, q, past.rows)
		}
	})
}

// checkIncrementalReads expects each click once, from the first snapshot on and from the upgrade on.
func (u *upgradedExports) checkIncrementalReads(when string) {
	upgrade := u.released[u.clicks]
	merged := func(s iceberg.Snapshot) bool { return s.ID > upgrade.snapshot && s.Summary["operation"] == "replace" }
	if !slices.ContainsFunc(u.snapshots("clicks"), merged) {
		u.t.Errorf("%s: no files of clicks were merged since the upgrade, so no reader could see a row twice", when)
	}

	const view = "create or replace temporary view added using iceberg options (path '%s', `start-snapshot-id` '%d')"
	location := u.location("clicks")
	for after, firstID := range map[int64]int{u.firstEmpty: 0, upgrade.snapshot: upgrade.nextID} {
		want := u.clicks.texts([]string{"id"}, func(r exportedRow) bool { return r.id >= firstID })
		q := request{Table: "clicks", Export: location, Paths: []string{"id"}, After: after}
		u.readers.expect(when, u.readers.byName["pyiceberg"], q, want)

		for _, reader := range u.sparks() {
			_, err := reader.query(request{Table: "clicks", SQL: fmt.Sprintf(view, location, after)})
			rig.Check(u.t, err)
			u.readers.expect(when, reader, request{Table: "clicks", SQL: "select id from added"}, want)
		}
	}
}

// partitionOf returns the partition of a time, as Spark prints it.
func (u *upgradedExports) partitionOf(at time.Time) string {
	if at.Before(u.epoch) {
		return "null"
	}
	return at.UTC().Format(time.DateOnly)
}

// checkPartitions expects one partition for each day since 1970 that has rows.
func (u *upgradedExports) checkPartitions(when string, tables ...*exportedTable) {
	for _, x := range tables {
		days := map[string]bool{}
		for _, r := range x.rows {
			days[u.partitionOf(r.at)] = true
		}
		q := u.partitionsQuery(x, "select partition.nyala_range_day from TABLE")
		for _, reader := range u.sparks() {
			u.readers.expect(when, reader, q, slices.Sorted(maps.Keys(days)))
		}
	}
}

// checkDeleteFiles expects delete files in exactly some days.
func (u *upgradedExports) checkDeleteFiles(when string, x *exportedTable, days ...time.Time) {
	var want []string
	for _, midnight := range days {
		want = append(want, u.partitionOf(midnight))
	}
	slices.Sort(want)
	if got := u.daysWhere(x, "position_delete_file_count > 0"); !slices.Equal(got, want) {
		u.t.Errorf("%s, %s: got delete files in the days %v, want %v", when, x.name, got, want)
	}
}

// checkFinished expects one file for each of the two buckets in the past days.
func (u *upgradedExports) checkFinished(when string, tables ...*exportedTable) {
	for _, x := range tables {
		scattered := u.today.UTC().Format("partition.nyala_range_day < date '2006-01-02'") + " and file_count > 2"
		if got := u.daysWhere(x, scattered); len(got) > 0 {
			u.t.Errorf("%s, %s: the past days %v have more files than buckets", when, x.name, got)
		}
	}
}

// daysWhere returns the days that match a condition on Spark's table of partitions.
func (u *upgradedExports) daysWhere(x *exportedTable, condition string) []string {
	days, err := u.readers.byName[oldSparkName].query(u.partitionsQuery(x, "select partition.nyala_range_day from TABLE where "+condition))
	rig.Check(u.t, err)
	return days
}

func (u *upgradedExports) partitionsQuery(x *exportedTable, sql string) request {
	return request{Table: x.name, Export: u.location(x.name) + "#partitions", SQL: sql}
}

func (u *upgradedExports) sparks() []exportReader {
	return []exportReader{u.readers.byName[oldSparkName], u.readers.byName["spark"]}
}
