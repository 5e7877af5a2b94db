package status

// Slow disks, and what full disks do to a table.

import (
	"fmt"
	"time"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/internal/cluster/links"
	"nyala/internal/codes"
)

// freeSpace is the remedy for whatever waits for connectors that full disks have paused.
const freeSpace = "free up space, add disks or nodes, or raise node.disk, so that the table's connectors can catch up"

// overtakenNoted is how long the status says that records may have become late. It covers a weekend.
const overtakenNoted = 72 * time.Hour

// describeSlowDisk returns api.Node.DiskSlow.
func describeSlowDisk(view *links.View) string {
	switch own, usual, slow := view.SlowDisk(); {
	case !slow:
		return ""
	case usual == 0 || own <= usual:
		return "its disk was slow until recently, and has to stay fast for up to 8 minutes"
	default:
		return fmt.Sprintf("its disk is slow: a write to its log takes %s, and at most %s on most nodes",
			own.Round(time.Millisecond), usual)
	}
}

func (s *Builder) reportSlowDisk(node *api.Node) {
	if node.DiskSlow != "" {
		s.Report(Finding{Cause: Cause{CauseDiskSlow, node.ID}, Of: OfNode(node.ID), Code: codes.SlowDisk,
			Text: fmt.Sprintf("node %s: %s", node.ID, node.DiskSlow), Because: []Cause{{CauseDiskFull, node.ID}},
			Remedy: "check the disk's load and health, or replace the node"})
	}
}

// reportShortage reports a table that takes no rows because of full disks, and the space that will return.
func (s *Builder) reportShortage(t *catalog.Table) {
	why := s.View.SpaceShortage(t.ID)
	if why == "" || t.IsSystem() {
		return
	}
	s.Report(Finding{Cause: Cause{CauseDiskFull, "table " + t.Name}, Of: OfTable(t.Name), Code: codes.PausedDisk,
		Because: AnyOf(CauseDiskFull), Text: fmt.Sprintf("table %s takes no new rows, because %s", t.Name, why)})
	if len(t.Dropped) > 0 {
		s.WarnOf(OfTable(t.Name), "table %s: its dropped ranges stay on the disks for its history of %s: "+
			"to free their space sooner, shorten `history`", t.Name, t.History)
	}
}

// noteOvertaken says that retention has not waited for a table's input. The counts of late records cannot say it
// alone, because they end with the process that has read them.
func (s *Builder) noteOvertaken(t *catalog.Table) {
	consumed, fed := s.View.ConsumedUntil(t.ID)
	isRecent := s.Times.Now-t.Overtaken < catalog.Micros(overtakenNoted.Microseconds())
	if t.Overtaken == 0 || !(isRecent || (fed && consumed < t.Overtaken)) {
		return
	}
	s.Report(Finding{Cause: Cause{CauseRetention, t.Name + " overtaken"}, Of: OfTable(t.Name), Severity: api.SeverityOK,
		Code: codes.RetentionOvertook, Runbook: fullDisksRunbook,
		Text: fmt.Sprintf("table %s: until %s, ranges expired while full disks kept records unread in Kafka: "+
			"the unread records of those ranges are late, and do not become rows",
			t.Name, time.UnixMicro(int64(t.Overtaken)).UTC().Format(time.RFC3339))})
}
