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

// dutyAge is the age of a duty's last result. It is zero while the catalog has no record of the duty.
type dutyAge struct {
	age, overdue time.Duration
	succeeded    bool // otherwise, age is the time since the duty was scheduled
}

func (s *clusterStatus) ageOf(id catalog.DutyID) dutyAge {
	d, known := s.view.Duty(id)
	if !known {
		return dutyAge{}
	}
	out, from := dutyAge{overdue: d.Overdue(s.times.Timestamp).Truncate(time.Second), succeeded: d.Succeeded != 0}, d.Since
	if out.succeeded {
		from = d.Succeeded
	}
	out.age = (time.Duration(max(s.times.Timestamp-from, 0)) * time.Microsecond).Truncate(time.Second)
	return out
}

func (a dutyAge) String() string {
	if a.succeeded {
		return fmt.Sprintf("the last one is %s old", a.age)
	}
	return fmt.Sprintf("none has succeeded in %s", a.age)
}

// scheduled is what backups and exports have in common.
type scheduled struct {
	what          string // such as "backup to /backups"
	node          string // as in the definition
	state, reason string // as reported
}

// reportOverdue reports an overdue backup or export. f has its cause, and the remedy for a failure.
func (s *clusterStatus) reportOverdue(f finding, work scheduled, age dutyAge) {
	const chooseNode = "set its `node` to another one with nyala apply"
	why := work.reason
	switch {
	case work.node != "" && !slices.ContainsFunc(s.view.Nodes, func(n *catalog.Node) bool { return n.Name == work.node }):
		why, f.remedy, f.because = "its node "+work.node+" is not in the cluster", chooseNode, nil
	case work.node != "" && !s.responds(work.node):
		why, f.remedy, f.because = "its node "+work.node+" is down", "start that node, or "+chooseNode, nil
	case work.state == api.ExportUnassigned:
		f.remedy = "resolve the other problems of the status, or " + chooseNode
	case work.state == api.ExportFailed: // f has the remedy
	case why != "": // it was cancelled
		f.remedy = "let its next run finish"
	default:
		why = "its runs are slow, hang, or are interrupted"
		f.remedy = "see nyala job list. If it advances, wait for a first run, or lengthen `every`. Otherwise " + checkDestination +
			", and cancel the job to restart it"
	}
	f.text = fmt.Sprintf("%s is overdue: %s, because %s", work.what, age, why)
	s.report(f)
}

// reportScrub reports a node that has not verified its files for too long.
func (s *clusterStatus) reportScrub(node *api.Node) {
	known, joined := s.view.Node(node.ID)
	if !joined {
		return
	}
	age := s.ageOf(catalog.ScrubOf(known.Member()))
	if node.ScrubAgeSeconds == 0 && age.succeeded {
		node.ScrubAgeSeconds = int64(age.age.Seconds()) + 1
	}
	round := scrubRoundMin + time.Duration(node.Bytes/scrubRateMin)*time.Second
	node.ScrubOverdueSeconds = int64(max(age.overdue-round, 0).Seconds())
	if node.ScrubOverdueSeconds > 0 {
		s.report(finding{cause: cause{causeScrub, node.ID}, of: ofNode(node.ID), because: []cause{{causeNodeDown, node.ID}},
			text:   fmt.Sprintf("node %s: the scrub of its files is overdue: %s, so damage may be unnoticed", node.ID, age),
			remedy: "keep the node running until the scrub has finished; if that takes days, check whether a disk is slow or hangs"})
	}
}
