package routes_test

import (
	"net/http"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"nyala/connector/api"
	"nyala/connector/internal/clustertest"
)

// The list of tablets is optional, and the verdict is the same without it.
func TestStatusWithoutTablets(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.StartWithFlushedRows(t, 3, 3)
		defer c.StopAll()
		compare := func(healthy bool) {
			t.Helper()
			all := clustertest.FetchJSON[api.Status](c, "/api/v1/status")
			if all.Healthy != healthy || len(all.Tablets) == 0 || all.Tablets[0].Replicas[1].Hash == "" {
				t.Fatalf("by default: got %s", clustertest.JSON(all))
			}
			listed := map[string]int{"all": len(all.Tablets), "incomplete": all.UnderReplicated, "none": 0, "None": 0}
			for value, want := range listed {
				s := clustertest.FetchJSON[api.Status](c, "/api/v1/status?tablets="+value)
				if s.Tablets == nil || len(s.Tablets) != want {
					t.Errorf("tablets=%s: got %d tablets, want %d", value, len(s.Tablets), want)
				}
				sameRows := slices.EqualFunc(s.Tables, all.Tables, func(a, b api.Table) bool { return a.Rows == b.Rows })
				if s.Healthy != healthy || s.UnderReplicated != all.UnderReplicated || len(s.Reasons) != len(all.Reasons) || !sameRows {
					t.Errorf("tablets=%s: got %s, want the verdict of %s", value, clustertest.JSON(s), clustertest.JSON(all))
				}
			}
		}
		compare(true)
		c.Kill("n3", 1)
		time.Sleep(5 * time.Second)
		compare(false)

		if got := c.Request("n1", http.MethodGet, "/api/v1/status?tablets=few").Code; got != http.StatusBadRequest {
			t.Errorf("an unknown value: got %d", got)
		}
		full := c.Request("n1", http.MethodGet, "/internal/v1/local").Body.Len()
		brief := c.Request("n1", http.MethodGet, "/internal/v1/local?brief").Body.Len()
		if brief >= full {
			t.Errorf("a brief report has %d bytes, and a full one %d", brief, full)
		}
	})
}
