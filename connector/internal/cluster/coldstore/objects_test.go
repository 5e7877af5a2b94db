package coldstore

import (
	"context"
	"errors"
	"io"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"nyala/configs"
	"nyala/connector/catalog"
	"nyala/store"
	"nyala/store/rowset"
	"nyala/store/vfs"
)

// nyala tablet offload lets a tablet go to sleep, so the job starts to move it too.
func TestConcurrentPutsUploadAnObjectOnce(t *testing.T) {
	const content = "rows"
	f := store.ColdFile{Location: "/cold/cluster/1-2/3/4.parquet",
		Object: store.Object{Size: int64(len(content)), Hash: rowset.HashOf([]byte(content)).String()}}
	for name, failures := range map[string]int32{"the first succeeds": 0, "the first fails": 1} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := New(Options{
					File:    func() *configs.Config { return &configs.Config{Destinations: []configs.Destination{{To: "/cold"}}} },
					Catalog: func() *catalog.Snapshot { return &catalog.Snapshot{} },
					FS:      vfs.NewMem(), Attempted: func(string, string, error) {}, Requested: func(string, int64) {},
				})
				defer c.Close()
				var opened, failed atomic.Int32
				open := func(context.Context) (io.ReadCloser, error) {
					time.Sleep(time.Second)
					if opened.Add(1) <= failures {
						return nil, errors.New("the disk has failed")
					}
					return io.NopCloser(strings.NewReader(content)), nil
				}
				var puts sync.WaitGroup
				for range 3 {
					puts.Go(func() {
						if err := c.Put(t.Context(), f, open); err != nil {
							t.Log(err)
							failed.Add(1)
						}
					})
				}
				puts.Wait()
				if opened.Load() != failures+1 || failed.Load() != failures {
					t.Errorf("got %d uploads and %d errors, want %d and %d", opened.Load(), failed.Load(), failures+1, failures)
				}
			})
		})
	}
}
