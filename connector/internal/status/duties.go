package status

// Overdue backups, exports and scrubs. The catalog's record decides, and the nodes' reports only explain.

import (
	"fmt"
	"slices"
	"time"

	"nyala/connector/api"
	"nyala/connector/catalog"
)

// A round of scrubbing may take scrubRoundMin, and the time to read the node's files at scrubRateMin.
const (
	scrubRoundMin = 24 * time.Hour
	scrubRateMin  = 4 << 20 // bytes a second; the scrubber's pace on a disk that reads 80 MiB a second
)

// DutyAge is the age of a duty's last result. It is zero while the catalog has no record of the duty.
type DutyAge struct {
	Age, Overdue time.Duration
	succeeded    bool // otherwise, Age is the time since the duty was scheduled
}

// AgeOf returns the age of a duty's last result, by the catalog's record.
func (s *Builder) AgeOf(id catalog.DutyID) DutyAge {
	d, known := s.View.Duty(id)
	if !known {
		return DutyAge{}
	}
	out, from := DutyAge{Overdue: d.Overdue(s.Times.Timestamp).Truncate(time.Second), succeeded: d.Succeeded != 0}, d.Since
	if out.succeeded {
		from = d.Succeeded
	}
	out.Age = s.Since(from)
	return out
}

// Since returns the age of a timestamp, in whole seconds.
func (s *Builder) Since(t catalog.Micros) time.Duration {
	return (time.Duration(max(s.Times.Timestamp-t, 0)) * time.Microsecond).Truncate(time.Second)
}

func (a DutyAge) String() string {
	if a.succeeded {
		return fmt.Sprintf("the last one is %s old", a.Age)
	}
	return fmt.Sprintf("none has succeeded in %s", a.Age)
}

// Scheduled is what backups and exports have in common.
type Scheduled struct {
	What          string // such as "backup to /backups"
	Node          string // as in the definition
	State, Reason string // as reported
}

// ReportOverdue reports an overdue backup or export. f has its cause, and the remedy for a failure.
func (s *Builder) ReportOverdue(f Finding, work Scheduled, age DutyAge) {
	const chooseNode = "set its `node` to another one with nyala apply"
	why := work.Reason
	switch {
	case work.Node != "" && !slices.ContainsFunc(s.View.Nodes, func(n *catalog.Node) bool { return n.Name == work.Node }):
		why, f.Remedy, f.Because = "its node "+work.Node+" is not in the cluster", chooseNode, nil
	case work.Node != "" && !s.responds(work.Node):
		why, f.Remedy, f.Because = "its node "+work.Node+" is down", "start that node, or "+chooseNode, nil
	case work.State == api.ExportUnassigned:
		f.Remedy = "resolve the other problems of the status, or " + chooseNode
	case work.State == api.ExportFailed: // f has the remedy
	case why != "": // it was cancelled
		f.Remedy = "let its next run finish"
	default:
		why = "its runs are slow, hang, or are interrupted"
		f.Remedy = "see nyala job list. If it advances, wait for a first run, or lengthen `every`. Otherwise " + CheckDestination +
			", and cancel the job to restart it"
	}
	f.Text = fmt.Sprintf("%s is overdue: %s, because %s", work.What, age, why)
	s.Report(f)
}

// reportScrub reports a node that has not verified its files for too long.
func (s *Builder) reportScrub(node *api.Node) {
	known, joined := s.View.Node(node.ID)
	if !joined {
		return
	}
	age := s.AgeOf(catalog.ScrubOf(known.Member()))
	if node.ScrubAgeSeconds == 0 && age.succeeded {
		node.ScrubAgeSeconds = int64(age.Age.Seconds()) + 1
	}
	round := scrubRoundMin + time.Duration(node.Bytes/scrubRateMin)*time.Second
	node.ScrubOverdueSeconds = int64(max(age.Overdue-round, 0).Seconds())
	if node.ScrubOverdueSeconds > 0 {
		s.Report(Finding{Cause: Cause{CauseScrub, node.ID}, Of: OfNode(node.ID), Because: []Cause{{CauseNodeDown, node.ID}},
			Text:   fmt.Sprintf("node %s: the scrub of its files is overdue: %s, so damage may be unnoticed", node.ID, age),
			Remedy: "keep the node running until the scrub has finished; if that takes days, check whether a disk is slow or hangs"})
	}
}

// CheckDestination is the remedy for a backup or an export that fails.
const CheckDestination = "check the destination and its credentials"

// FailingLimit is how long a backup or an export may fail before the cluster is unhealthy.
const FailingLimit = time.Minute

// ReportDestination reports a note on an export or a backup. One without a writer waits for a node.
func (s *Builder) ReportDestination(f Finding, state string) {
	if state == api.ExportUnassigned {
		f.Remedy, f.Because = "", AnyOf(CauseNoQuorum, CauseNodeDown)
	}
	s.Report(f)
}
