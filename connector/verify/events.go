package verify

// The lines of a verification's response, and its progress as a job.

import (
	"encoding/json"
	"net/http"
	"time"

	"nyala/connector/api"
	"nyala/connector/internal/progress"
	"nyala/connector/web"
)

const progressTick = 200 * time.Millisecond // between lines of progress

var steps = map[string]struct{ name, unit string }{
	api.VerifyTable:   {"reading the table", api.UnitRows},
	api.VerifyTopics:  {"rereading the topics", "offsets"},
	api.VerifyCompare: {"comparing", "parts"},
	api.VerifyLookup:  {"looking up older rows", "offsets"},
	api.VerifySearch:  {"searching earlier records", "offsets"},
	api.VerifyLocate:  {"locating the differences", "differences"},
}

// eventStream writes events as they come.
type eventStream struct {
	w     *web.Answer
	meter progress.Meter
	last  time.Time // time of the last progress line
	step  string    // the step in that line
}

func (s *eventStream) send(e api.VerifyEvent) error {
	if err := json.NewEncoder(s.w).Encode(e); err != nil {
		return err
	}
	return http.NewResponseController(s.w).Flush()
}

// progress sends a line periodically, and at the start of each step. It ignores errors, because a
// disconnect cancels the request's context.
func (s *eventStream) progress(p api.VerifyProgress) {
	if p.Step != s.step {
		s.meter.Resume(steps[p.Step].name, p.Done, p.Total, steps[p.Step].unit)
	} else if time.Since(s.last) < progressTick {
		return
	}
	s.meter.Set(p.Done)
	_, now := s.meter.Report()
	s.step, s.last, p.RemainingSeconds = p.Step, time.Now(), now.RemainingSeconds
	_ = s.send(api.VerifyEvent{Progress: &p})
}
