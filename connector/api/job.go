package api

// Jobs: GET /api/v1/jobs.

// The states of a job.
const (
	JobRunning    = "running"
	JobScheduled  = "scheduled"  // it has nothing to do until its next turn
	JobWaiting    = "waiting"    // for another job, or for its client
	JobFailing    = "failing"    // its last attempt failed, and it is retried
	JobCancelling = "cancelling" // its node has not stopped it yet
	JobUnknown    = "unknown"    // the node that should run it does not report it
)

// Job is long work of the cluster, such as a rebuild, a purge or a backup.
type Job struct {
	ID      string  `json:"id"`
	Kind    string  `json:"kind"`
	Subject string  `json:"subject"`
	Node    string  `json:"node,omitempty"`
	State   string  `json:"state"`
	Seconds float64 `json:"seconds,omitempty"` // how long it has been running or failing
	Step    string  `json:"step,omitempty"`
	Bytes   int64   `json:"bytes,omitempty"`  // copied by this attempt
	Reason  string  `json:"reason,omitempty"` // why it is not running
	// Cancellation says what nyala job cancel would do. It is empty if the job cannot be cancelled.
	Cancellation string `json:"cancellation,omitempty"`
}
