package exporter_test

// The mistakes of a team that replaces its ETL with an export.

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"nyala/connector/api"
	"nyala/connector/internal/clustertest"
	"nyala/connector/internal/remedytest"
	"nyala/store/vfs"
)

func foldersFrom(start string) string {
	return strings.Replace(hourlyFolders, "by: at", "by: at, start: '"+start+"'", 1)
}

func TestLateStartIsReportedUntilItsGapIsFilled(t *testing.T) {
	withFoldersAt(t, 6, 1, "every: 1d, ahead: 0", foldersFrom("2000-01-01T04:00"), func(c foldersCluster) {
		const lastOfETL = foldersTo + "/dt=2000-01-01/hr=01"
		c.Must(vfs.MakeDir(c.Shared, lastOfETL))
		c.Must(vfs.ReplaceFile(c.Shared, lastOfETL+"/part-0.parquet", nil))
		c.produce(time.Now().Add(-3*time.Hour), 0, 2)
		c.produce(time.Now().Add(-2*time.Hour), 2, 3)

		r := remedytest.FollowStatus(c.Cluster, "up to its start had no marker", "if your ETL will not write them")
		from, rows := r.Value(`folders\s+from\s+(\S+)`), r.Value(`readers\s+lack\s+(\d+)`)
		if from != "dt=2000-01-01/hr=02" || rows != "3" {
			t.Errorf("got a gap from %s, with %s rows", from, rows)
		}

		r.Add("exports: [" + foldersFrom(r.Value(`set\s+start\s+to\s+(\S+)`)) + "]")
		c.AwaitThat("the gap is filled", func() bool {
			last := c.export().Last
			return last != nil && last.Rows == 3 && last.Folders.Gap == nil
		})
		r.WantRows("events", "id", "0", "1", "2")

		c.produce(time.Now().Add(-4*time.Hour), 3, 5)
		c.AwaitThat("the status counts the late rows for the ETL's folder", func() bool {
			printed := strings.Join(strings.Fields(remedytest.Try(c.Cluster, "status").String()), " ")
			return strings.Contains(printed, "the folders before its start may lack 2 later changes")
		})
		c.Must(c.Shared.Remove(lastOfETL + "/part-0.parquet"))
		if got := c.folders().Rows(); !slices.Equal(got, []string{"0", "1", "2"}) {
			t.Errorf("the folders have %q", got)
		}
	})
}

func hasWarning(plan api.Plan, text string) bool {
	return slices.ContainsFunc(plan.Warnings, func(w string) bool { return strings.Contains(w, text) })
}

func TestApplyWarnsOfFoldersThatSparkCannotRead(t *testing.T) {
	withFolders(t, 1, "every: 1d, ahead: 0", hourlyFolders, func(c foldersCluster) {
		c.Apply(clustertest.Adding("tables: [{name: users, columns: [{name: n, type: int64}, {name: id, type: uuid}], primary_key: [n]}]"))

		for i, test := range []struct {
			keys      string
			isWarning bool
		}{
			{"format: parquet", true},
			{"format: parquet, columns: [id]", true},
			{"format: parquet, columns: [n]", false},
			{"format: parquet, uuid: text", false},
			{"format: iceberg", false},
		} {
			plan := c.Apply(clustertest.Adding(fmt.Sprintf("exports: [{table: users, to: /lake/users%d, every: 1h, %s}]", i, test.keys)))
			if hasWarning(plan, "writes column id as a binary UUID") != test.isWarning {
				t.Errorf("with %s, got %q", test.keys, plan.Warnings)
			}
		}

		// The fourth export loses its uuid: text. The first one has had its warning.
		plan := c.Apply(clustertest.Adding("exports: [{table: users, to: /lake/users3, every: 1h, format: parquet}]"))
		if !hasWarning(plan, "/lake/users3 writes column id") || hasWarning(plan, "/lake/users0") {
			t.Errorf("got %q", plan.Warnings)
		}
	})
}

func TestApplyWarnsOfFoldersThatWouldLackRejectedRecords(t *testing.T) {
	const warning = "connector app has rejected many of its records, so the folders in /lake/more would get their markers"
	withFolders(t, 1, "every: 1d, ahead: 0", hourlyFolders, func(c foldersCluster) {
		addExport := func(to string) api.Plan {
			return c.Apply(clustertest.Adding("exports: [" + strings.Replace(hourlyFolders, foldersTo, to, 1) + "]"))
		}
		if plan := addExport("/lake/before"); len(plan.Warnings) > 0 {
			t.Errorf("without dead letters, got %q", plan.Warnings)
		}

		c.ProduceValues(slices.Repeat([]string{`{"at":"soon","id":1}`}, 20)...)
		c.AwaitDeadLetters("n1", 20)
		time.Sleep(time.Minute)
		if plan := addExport("/lake/more"); !hasWarning(plan, warning) {
			t.Errorf("got %q", plan.Warnings)
		}
	})
}

func TestReplaySaysHowItsRowsReachTheFolders(t *testing.T) {
	withFolders(t, 1, "every: 1d, ahead: 0", hourlyFolders, func(c foldersCluster) {
		rejecting := clustertest.Rejecting(c.Config, true)
		c.Apply(clustertest.Replacing(rejecting.ShownDefinition()))
		c.ProduceValues(fmt.Sprintf(`{"at":%d,"id":1,"text":"a","unknown":1}`, time.Now().Add(-2*time.Hour).UnixMilli()))
		c.AwaitDeadLetters("n1", 1)
		c.Apply(clustertest.Replacing(c.Config.ShownDefinition()))

		printed := remedytest.Nyala(c.Cluster, "dead-letters", "replay", "--yes").String()
		r := remedytest.Follow(c.Cluster, printed, "the folders in "+foldersTo+" get the replayed rows only later: to write them now, send")
		c.exportOnceComplete()
		c.wantTable("events")
		r.WantRows("events", "id", "1")
	})
}

func TestFoldersOfAnotherTimeZoneAreReported(t *testing.T) {
	withFoldersAt(t, 6, 1, "every: 1d, ahead: 0", hourlyFolders, func(c foldersCluster) {
		c.produce(time.Now().Add(-3*time.Hour), 0, 2)
		c.AwaitThat("the hour is published", func() bool { return len(c.folders().Rows()) == 2 })

		// The ETL's clock shows an hour more.
		file := c.folders()["dt=2000-01-01/hr=02"].Files[0].Path
		data, err := vfs.ReadFile(c.Shared, foldersTo+"/dt=2000-01-01/hr=02/"+file)
		c.Must(err)
		c.Must(vfs.MakeDir(c.Shared, "/lake/etl/dt=2000-01-01/hr=03"))
		c.Must(vfs.ReplaceFile(c.Shared, "/lake/etl/dt=2000-01-01/hr=03/etl.parquet", data))

		c.Apply(clustertest.Adding("exports: [" + strings.Replace(foldersFrom("2000-01-01T04:00"), foldersTo, "/lake/etl", 1) + "]"))
		c.AwaitStatusText(true, "the earlier folder dt=2000-01-01/hr=03 has rows that the export would write to dt=2000-01-01/hr=02")
	})
}

func TestApplyWarnsThatFoldersEnd(t *testing.T) {
	withFolders(t, 1, "every: 1d, ahead: 0", hourlyFolders, func(c foldersCluster) {
		without := *c.Config
		without.Exports = nil
		if plan := c.Apply(clustertest.Replacing(without.ShownDefinition())); !hasWarning(plan, "the export to "+foldersTo+" ends") {
			t.Errorf("got %q", plan.Warnings)
		}
	})
}
