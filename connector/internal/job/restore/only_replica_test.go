package restore_test

import (
	"fmt"
	"path"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kfake"

	"nyala/connector/internal/clustertest"
	"nyala/connector/internal/remedytest"
	"nyala/store/vfs"
)

// damageParquet flips a bit in each Parquet file below a directory.
func damageParquet(c *clustertest.Cluster, disk vfs.FS, dir string) {
	names, _ := disk.List(dir) // a file has none
	for _, name := range names {
		name = path.Join(dir, name)
		if !strings.HasSuffix(name, ".parquet") {
			damageParquet(c, disk, name)
			continue
		}
		data, err := vfs.ReadFile(disk, name)
		c.Must(err)
		data[20] ^= 4
		c.Must(vfs.ReplaceFile(disk, name, data))
	}
}

func TestRemedyForADamagedOnlyReplica(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		head, _, _ := strings.Cut(clustertest.Config, "tables:")
		c := clustertest.NewOf(t, 1, 1, 1, head+`tables: [{name: events, columns: [{name: id, type: int64}], primary_key: [id]}]
connectors: [{name: app, topics: [app], table: events}]`, kfake.NumBrokers(1), kfake.Ports(9092), kfake.SeedTopics(1, "app"))
		c.AllowVault()
		c.StartAll()
		defer c.StopAll()
		c.AwaitRevision(1)
		c.Send(0, `{"id":1}`, `{"id":2}`)
		c.AwaitDecided("n1", 2)
		clustertest.OneNode{Cluster: c}.FlushEvents()
		c.BackUp(clustertest.Vault)
		c.Stop("n1")
		damageParquet(c, c.Disks["n1"].Mem, "data/n1/tablets")
		c.Start("n1")
		c.AwaitThat("a scan finds the damage", func() bool {
			remedytest.Try(c, "scan", "events")
			return c.IsReported("n1", "is damaged")
		})

		r := remedytest.FollowStatus(c, "run nyala table drop %s, and then nyala restore")
		if status := fmt.Sprint(c.Nodes["n1"].Cluster.Status(t.Context())); strings.Contains(status, "from another replica") {
			t.Errorf("got %s", status)
		}
		r.Run("nyala table drop")
		r.Run("nyala restore", "--from", clustertest.Vault)
		r.WantRows("events", "id", "1", "2")
	})
}
