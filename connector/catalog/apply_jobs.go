package catalog

// The runs of jobs, which fence what an earlier or cancelled run still proposes.

import "slices"

// JobKind names what a job does.
type JobKind string

// The kinds of jobs.
const (
	JobRebuild JobKind = "rebuild"
	JobRestore JobKind = "restore" // one node's part
	JobDelete  JobKind = "delete"
	JobPurge   JobKind = "purge"
	JobCleanup JobKind = "cleanup" // one node removes what a purge has left on its disks
	JobReplay  JobKind = "replay"
	JobBackup  JobKind = "backup"
	JobExport  JobKind = "export"
	JobClear   JobKind = "clear"   // deletes the rows of dropped connectors from the system tables
	JobExpire  JobKind = "expire"  // deletes old dead letters, or a table's expired rows
	JobPause   JobKind = "pause"   // completes a pause that waits for a topic which is no longer read
	JobGaps    JobKind = "gaps"    // copies the gaps of connectors to nyala.gaps
	JobWrite   JobKind = "write"   // a direct write that is unfinished; only its client can run it
	JobOffload JobKind = "offload" // moves a table's ranges to cold storage, or back
	JobSweep   JobKind = "sweep"   // compares a destination of cold ranges with the tablets, and deletes garbage
)

// JobKinds lists all kinds of jobs.
func JobKinds() []JobKind {
	return []JobKind{JobRebuild, JobRestore, JobDelete, JobPurge, JobCleanup, JobReplay, JobBackup, JobExport, JobClear, JobExpire,
		JobPause, JobGaps, JobWrite, JobOffload, JobSweep}
}

// JobRun identifies one attempt at a job. It is the fence of that attempt's commands.
type JobRun struct {
	ID   string `json:"id"` // of the job
	Node Member `json:"node"`
	At   Micros `json:"at"` // distinguishes the node's attempts
}

// Job is a job that a node is working on. What it has achieved is stored by its own commands.
type Job struct {
	JobRun
	Kind    JobKind `json:"kind"`
	Subject string  `json:"subject"`         // for people
	Table   TableID `json:"table,omitempty"` // 0 if it is not limited to one
	// Cancelled is set by CancelJob. The run is fenced, but conflicts until its node has stopped it.
	Cancelled bool `json:"cancelled,omitempty"`
}

// BeginJob records a run, and fences any other run of the job. It is rejected with Conflict if the
// job must wait for another (conflicts.go).
type BeginJob struct {
	Job Job `json:"job"`
}

// EndJob forgets a run.
type EndJob struct {
	Run JobRun `json:"run"`
}

// CancelJob fences a run, and asks its node to stop it. Repeating it forgets the run, whose node may
// never return.
type CancelJob struct {
	Run JobRun `json:"run"`
}

// Kind implements Command.
func (BeginJob) Kind() Kind  { return KindBeginJob }
func (EndJob) Kind() Kind    { return KindEndJob }
func (CancelJob) Kind() Kind { return KindCancelJob }

// Job finds the run of a job.
func (s *Snapshot) Job(id string) (Job, bool) {
	i := slices.IndexFunc(s.Jobs, func(j Job) bool { return j.ID == id })
	if i < 0 {
		return Job{}, false
	}
	return s.Jobs[i], true
}

// Runs reports whether a run is recorded and not cancelled.
func (s *Snapshot) Runs(run JobRun) bool {
	j, ok := s.Job(run.ID)
	return ok && j.JobRun == run && !j.Cancelled
}

func (cmd BeginJob) apply(c *change) Result {
	s := c.view()
	j := cmd.Job
	switch old, _ := s.Job(j.ID); {
	case j.ID == "" || j.Cancelled || !slices.Contains(JobKinds(), j.Kind):
		return reject(Malformed, "job %q of kind %q", j.ID, j.Kind)
	case (j.Kind == JobOffload || j.Kind == JobSweep) && !s.Supports(featureColdRanges):
		return needsFeature("cold", featureColdRanges)
	case old.JobRun == j.JobRun:
		return c.unchanged()
	case !s.runsJobs(j.Node):
		return reject(NotReady, "node %s counts as down", j.Node.Node)
	}
	if why := s.Conflict(j.Kind, j.Table); why != "" && j.Kind != JobRebuild && j.Kind != JobRestore { // these were checked when they began
		return reject(Conflict, "%s", why)
	}
	c.forgetJobs(func(old Job) bool { return old.ID == j.ID })
	c.edit().Jobs = append(slices.Clip(c.view().Jobs), j)
	return c.done()
}

func (cmd EndJob) apply(c *change) Result {
	return c.forgetJobs(func(j Job) bool { return j.JobRun == cmd.Run })
}

func (cmd CancelJob) apply(c *change) Result {
	i := slices.IndexFunc(c.view().Jobs, func(j Job) bool { return j.JobRun == cmd.Run })
	if i < 0 || c.view().Jobs[i].Cancelled {
		return EndJob(cmd).apply(c)
	}
	s := c.edit()
	s.Jobs = slices.Clone(s.Jobs)
	s.Jobs[i].Cancelled = true
	return c.done()
}

// runsJobs reports whether a member may have runs. Those of a lost node must not block other jobs.
func (s *Snapshot) runsJobs(m Member) bool {
	n, ok := s.Node(m.Node)
	return ok && n.Member() == m && n.State != NodeDown
}

func (s *Snapshot) checkJobs(fault func(string, ...any)) {
	for _, j := range s.Jobs {
		if first, _ := s.Job(j.ID); first != j || !s.runsJobs(j.Node) {
			fault("job %s: it has two runs, or node %s is down", j.ID, j.Node)
		}
	}
}

func (c *change) forgetJobs(selected func(Job) bool) Result {
	if !slices.ContainsFunc(c.view().Jobs, selected) {
		return c.unchanged()
	}
	s := c.edit()
	s.Jobs = slices.DeleteFunc(slices.Clone(s.Jobs), selected)
	if len(s.Jobs) == 0 {
		s.Jobs = nil // as after a reload
	}
	return c.done()
}
