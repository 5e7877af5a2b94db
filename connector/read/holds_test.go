package read_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"
	"time"

	"nyala/connector/catalog"
	"nyala/connector/internal/clustertest"
	"nyala/connector/internal/readers"
	"nyala/connector/read"
	"nyala/store/batch"
)

// stalledClient receives nothing until it continues.
type stalledClient struct {
	*httptest.ResponseRecorder
	continues chan struct{}
}

func (c *stalledClient) Write(b []byte) (int, error) {
	<-c.continues
	return len(b), nil
}

func TestLongReadHoldsOnlyItsTableUntilItEnds(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.StartWithSlowHeartbeats(t, 1, clustertest.Config)
		defer c.StopAll()
		c.Produce(0, 10)
		c.Await("n1", 10)
		c.AwaitFormat("n1")
		wantHeld := func(after time.Duration, want bool) {
			t.Helper()
			time.Sleep(after)
			view := c.Nodes["n1"].Catalog.Snapshot()
			for _, table := range view.Tables {
				if held := view.HeldIn(table.ID, catalog.Micros(time.Now().UnixMicro())); held != 0 != (want && table.Name == "events") {
					t.Fatalf("table %s is held from %d on", table.Name, held)
				}
			}
		}
		_, at := c.Count("n1", 0)
		for _, query := range []string{"", fmt.Sprint("?at=", at)} {
			client := &stalledClient{httptest.NewRecorder(), make(chan struct{})}
			go c.Nodes["n1"].Routes.Users().ServeHTTP(client, httptest.NewRequest(http.MethodGet, "/api/v1/tables/events/rows"+query, nil))
			wantHeld(41*time.Second, true)
			close(client.continues)
			wantHeld(11*time.Second, query != "") // further requests may follow one with at
		}
		time.Sleep(readers.PauseMax)
		unclosed, _, err := c.ReadAt("n1", "events", 0, nil, time.Hour)
		c.Must(err)
		defer unclosed.Close()
		c.Must(read.Each(unclosed, func(*batch.Batch) error { return nil }))
		wantHeld(41*time.Second, false)
	})
}
