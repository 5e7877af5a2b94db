package history

// The gets or puts since the last sample.

import (
	"math/bits"
	"strings"
	"sync"
	"time"

	"nyala/connector/api"
)

// firstBucket is the end of the first bucket of api.RequestSample.Latency.
const firstBucket = 125 * time.Microsecond

// Requests counts one kind of request during a step. The zero value is ready to use.
type Requests struct {
	mu struct {
		sync.Mutex
		sample api.RequestSample // reset by take
	}
}

// Observe counts a request. status is its label in nyala_http_errors_total, or "" after a success.
func (r *Requests) Observe(took time.Duration, status string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	s := &r.mu.sample
	s.Requests++
	switch {
	case status == "504": // not_in_yet: the client chose how long to wait for Kafka, and asks again
		return
	case strings.HasPrefix(status, "4"):
		s.Rejected++
	case status != "" && status != "cancelled":
		s.Failed++
	}
	bucket := bits.Len64(uint64(took / firstBucket))
	for len(s.Latency) <= bucket {
		s.Latency = append(s.Latency, 0)
	}
	s.Latency[bucket]++
}

func (r *Requests) take() *api.RequestSample {
	r.mu.Lock()
	defer r.mu.Unlock()
	s := r.mu.sample
	r.mu.sample = api.RequestSample{}
	return &s
}
