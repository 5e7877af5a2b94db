package erase_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"nyala/connector/api"
	"nyala/connector/internal/clustertest"
	"nyala/store/vfs"
)

// fillFiles writes four files, each with one row to purge.
func fillFiles(c *clustertest.Cluster) {
	for file := range 4 {
		rows := []string{person(0, 1000*file, ann, "")}
		for i := 1; i < 500; i++ {
			rows = append(rows, person(0, 1000*file+i, "bob", fmt.Sprint(c.Rand.Uint64(), c.Rand.Uint64(), c.Rand.Uint64())))
		}
		c.ProduceValues(rows...)
		c.AwaitDecided("n1", int64(500*(file+1)))
		c.Must(c.Nodes["n1"].Checkpoint(c.T.Context()))
	}
}

func TestPurgeChecksTheSpaceBeforeItDeletes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newPeople(t, 1)
		defer c.StopAll()
		fillFiles(c)
		disk := c.Disks["n1"].Mem
		disk.SetTotal(1 << 40)
		space, err := disk.Space("/")
		c.Must(err)
		disk.SetTotal(space.Total - space.Free + 100<<10) // enough for the log
		time.Sleep(5 * time.Second)
		_, err = tryDelete(c, "events", purging(isErased))
		clustertest.WantRemote(t, err, "no_space", "the purge needs about")
		disk.SetTotal(1 << 40)
		time.Sleep(5 * time.Second)
		wantDeleted(c, "events", purging(isErased), 4, 0)
	})
}

func TestPurgeReportsItsRemainingTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newPeople(t, 1)
		defer c.StopAll()
		fillFiles(c)
		c.Disks["n1"].Faulty.Add(vfs.Rule{Op: vfs.OpCreate, Path: "compacted*.parquet", Delay: 10 * time.Second})
		res, err := c.AsAdmin("n1", false).Do(t.Context(), http.MethodPost, "/api/v1/tables/events/delete", nil, purging(isErased))
		c.Must(err)
		defer res.Body.Close()
		var predicted time.Time
		var d api.Deletion
		for lines := json.NewDecoder(res.Body); !d.Done; {
			d = api.Deletion{}
			c.Must(lines.Decode(&d))
			if p := d.Progress; predicted.IsZero() && p != nil && p.Unit == api.UnitBytes && p.Done > p.Total/3 {
				predicted = time.Now().Add(time.Duration(p.RemainingSeconds) * time.Second)
			}
		}
		if !d.Complete || d.Progress != nil || time.Since(predicted).Abs() > 10*time.Second {
			t.Errorf("the purge ended %s after the predicted time, with %+v", time.Since(predicted), d)
		}
	})
}
