package cold

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"nyala/store/rowset"
)

// A request to a bucket lasts this long only while it makes progress, whereas a mount may hang.
func TestOnlyAReadOfADirectoryHasADeadline(t *testing.T) {
	for location, fails := range map[string]bool{"s3://lake/object": false, "/mount/object": true} {
		synctest.Test(t, func(t *testing.T) {
			r := NewReader(Options{
				Request: func(context.Context, string, int64, ...[]byte) error { time.Sleep(time.Minute); return nil },
				Cache:   new(rowset.Cache).Shared(), Lend: func(int64) {},
			})
			defer r.Close()
			if err := r.Object(location, 1, nil).read(make([]byte, 1), 0); (err != nil) != fails {
				t.Errorf("%s: got %v", location, err)
			}
		})
	}
}
