package history

import (
	"reflect"
	"testing"
	"time"

	"nyala/connector/api"
)

func TestRoutineErrorsAreNotFailures(t *testing.T) {
	var r Requests
	r.Observe(100*time.Microsecond, "")
	for _, status := range []string{"", "409", "cancelled", "504", "503", "aborted"} {
		r.Observe(900*time.Microsecond, status)
	}
	for _, want := range []*api.RequestSample{{Requests: 7, Failed: 2, Rejected: 1, Latency: []int64{1, 0, 0, 5}}, {}} {
		if got := r.take(); !reflect.DeepEqual(got, want) {
			t.Errorf("got %+v, want %+v", got, want)
		}
	}
}
