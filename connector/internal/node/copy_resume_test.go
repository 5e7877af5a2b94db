package node_test

import (
	"testing"
	"testing/synctest"
	"time"

	"nyala/connector/internal/clustertest"
	"nyala/store/vfs"
)

func TestCopyResumesAfterAPowerCut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 3, 3, 5)
		defer c.StopAll()
		c.Flush.Age = time.Second
		c.StartAll()
		c.AwaitHealthy("n1")
		c.Kill("n3", 1)
		c.Produce(0, 800)
		c.Await("n1", 800)
		time.Sleep(20 * time.Second)
		c.Disks["n3"].Add(vfs.Rule{Op: vfs.OpCreate, Path: "*.parquet.*.fetch", Err: clustertest.ErrDisk})
		c.Start("n3")
		time.Sleep(20 * time.Second)
		copied, _ := c.Nodes["n3"].Tablets.Refilled()
		c.Kill("n3", 0)
		c.Start("n3")
		c.AwaitHealthy("n1")
		if _, reused := c.Nodes["n3"].Tablets.Refilled(); copied == 0 || reused != copied {
			t.Errorf("%d bytes were copied before the restart, and %d reused", copied, reused)
		}
	})
}
