package symptoms_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/connector/catalog"
	"nyala/connector/internal/clustertest"
	"nyala/connector/internal/remedytest"
)

// unsetClock is the time of a 32-bit clock that was never set.
const unsetClock = `"2106-02-07T06:28:15Z"`

// asOfLastRelease restarts the node with a table that has neither default bounds nor symptoms.
func asOfLastRelease(c clustertest.OneNode) {
	c.Stop("n1")
	c.EditCatalog("n1", func(s *catalog.Snapshot) {
		t, _ := s.Table("events")
		t.HasDefaultBounds, t.Symptoms = false, catalog.Symptoms{}
	})
	c.Start("n1")
	time.Sleep(10 * time.Second) // until the connector's settings follow
}

// inMillis formats a record with the current time.
func inMillis(format string) string { return fmt.Sprintf(format, time.Now().UnixMilli()) }

// setFuture follows the first step of each remedy, and returns the condition for the next one.
func setFuture(r *remedytest.Remedy) (condition string) {
	r.Nyala("apply", r.Edited("name: at, type: timestamp", "name: at, type: timestamp, future: 1d"))
	return r.Value(`--where\s+"([^"]+)"`)
}

func TestRemedyForAVersionInTheFuture(t *testing.T) {
	latest := definition("{name: at, type: timestamp}, {name: v, type: int64}", ", version_column: at", "")
	clustertest.OnOneNode(t, latest, func(t *testing.T, c clustertest.OneNode) {
		asOfLastRelease(c)
		c.Send(0, `{"id":1,"v":0,"at":`+unsetClock+`}`, inMillis(`{"id":2,"v":2,"at":%d}`))
		c.AwaitDecided("n1", 2)
		asOfLastRelease(c) // so that only a search can find the row

		r := remedytest.FollowStatus(c.Cluster, "set future on the column", "erase those rows and their versions: nyala delete %s --purge")
		r.Nyala("delete", "events", "--where", setFuture(r), "--purge")
		c.Send(0, `{"id":1,"v":0,"at":`+unsetClock+`}`, inMillis(`{"id":1,"v":1,"at":%d}`))
		r.WantRows("events", "id,v", "1|1", "2|2")
		wantEnded(c, "in the future")
	})
}

// The default bounds accept the record, because they are relative to its timestamp.
func TestRemedyForAClockThatAlsoSetsKafkasTimestamp(t *testing.T) {
	latest := definition("{name: at, type: timestamp}, {name: v, type: int64}", ", version_column: at", "")
	clustertest.OnOneNode(t, latest, func(t *testing.T, c clustertest.OneNode) {
		wrong := time.Now().AddDate(3, 0, 0)
		c.ProduceTo("app", &kgo.Record{Timestamp: wrong, Value: fmt.Appendf(nil, `{"id":1,"v":0,"at":%d}`, wrong.UnixMilli())})

		r := remedytest.FollowStatus(c.Cluster, "correct the producer's clock if it is still wrong")
		r.Nyala("delete", "events", "--where", r.Value(`--where\s+"([^"]+)"`), "--purge")
		c.Send(0, inMillis(`{"id":1,"v":1,"at":%d}`))
		r.WantRows("events", "id,v", "1|1")
		wantEnded(c, "in the future")
	})
}

func TestRemediesForARollupWithTimesInTheFuture(t *testing.T) {
	rollup := definition("{name: hour, type: timestamp, round: 1h}, {name: at, type: timestamp, nullable: true, merge: max}, "+
		"{name: n, type: int64, default: 0, merge: sum}", "", ", write: merge, constants: {n: 1}")
	clustertest.OnOneNode(t, strings.Replace(rollup, "[id]", "[id, hour]", 1), func(t *testing.T, c clustertest.OneNode) {
		asOfLastRelease(c)
		c.Send(0, `{"id":1,"hour":`+unsetClock+`}`, `{"id":2,"hour":"2000-01-01T00:00:00Z","at":`+unsetClock+`}`)

		r := remedytest.FollowStatus(c.Cluster, "find those rows with nyala scan %s, and correct them with nyala load --op update")
		found := r.Nyala("scan", "events", "--where", setFuture(r), "--columns", "id,hour,at", "--format", "csv").Stdout
		corrected := strings.Replace(found, strings.Trim(unsetClock, `"`), "2000-01-01T00:00:00Z", 1)
		r.Run("nyala load", "events", remedytest.File(t, "corrected.csv", corrected))
		r.WantRows("events", "id,at,n", "1|NULL|1", "2|2000-01-01T00:00:00Z|1")

		r = remedytest.FollowStatus(c.Cluster, "delete those rows: nyala delete ")
		r.Nyala("delete", "events", "--where", r.Value(`--where\s+"(hour[^"]+)"`))
		r.WantRows("events", "id,n", "2|1")
		wantEnded(c, "in the future")
	})
}
