package job

// Requests that are listed as jobs, but are not recorded in the catalog.

import (
	"time"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/internal/progress"
)

type watched struct {
	spec  Spec
	began time.Time
	meter *progress.Meter
}

// Watch lists a request that only reads, until the caller calls done. It needs no fence and has no
// conflicts, and only its client can cancel it.
func (r *Runner) Watch(kind, subject string, m *progress.Meter) (done func()) {
	s := Spec{Kind: catalog.JobKind(kind), Key: r.requestKey(), Subject: subject}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.mu.watched[s.ID()] = watched{s, time.Now(), m}
	return func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		delete(r.mu.watched, s.ID())
	}
}

func (w watched) describe() api.Job {
	out := describe(w.spec)
	out.State, out.Seconds = api.JobRunning, time.Since(w.began).Seconds()
	out.Step, out.Progress = w.meter.Report()
	return out
}
