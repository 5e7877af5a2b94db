package status

// Log lines that a node has dropped.

import (
	"fmt"
	"time"
)

// droppedLinesShown is how long the status warns after the last dropped line.
const droppedLinesShown = 10 * time.Minute

var descDroppedLines = Describe("log_lines_dropped_total", "Log lines that were dropped, because stderr was blocked or failed.")

func (n *Local) droppedLines() (lines int64, last time.Time) {
	if n.DroppedLines == nil {
		return 0, time.Time{}
	}
	return n.DroppedLines()
}

func (n *Local) droppedLinesNotes() []string {
	lines, last := n.droppedLines()
	if lines == 0 || time.Since(last) > droppedLinesShown {
		return nil
	}
	return []string{fmt.Sprintf("%d log lines were dropped, because stderr was blocked or failed: check what collects the log", lines)}
}
