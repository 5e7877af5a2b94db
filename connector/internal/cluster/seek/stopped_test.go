package seek_test

import (
	"testing"

	"nyala/connector/internal/remedytest"
)

func TestStoppedPartitionContinuesAsTheStatusSays(t *testing.T) {
	withLog(t, []string{"table: events", "table: events\n    on_bad_record: fail"}, func(c logCluster) {
		c.send("app", `"bad"`, 4)
		r := remedytest.FollowStatus(c.Cluster, "correct the connector's settings, or skip it: nyala connector pause")
		r.Run("nyala connector pause")
		r.WantRows("events", "id", "1", "2", "4")

		c.Stop("n1")
		c.send("app", 5, 6)
		c.Must(c.Broker.DeleteRecords("app", 0, 5))
		c.Start("n1")
		r = remedytest.FollowStatus(c.Cluster, "and record the gap in nyala.gaps, set on_offset_out_of_range: skip and run nyala apply")
		r.Run("nyala apply", r.Edited("on_offset_out_of_range: fail", r.Value(`set (\w+: \w+)`)))
		r.WantRows("events", "id", "1", "2", "4", "6")
		r.WantRows("nyala.gaps", "first,next", "2|3", "4|5")
	})
}
