package codes

// The only file that may match Nyala's own sentences: those that releases send or store without a code.
//
// The first part reads what nodes of release 0.4.0 send to a newer nyala command, which may run before
// they are upgraded. The second part reads stored texts.

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
)

// OfReleasedPartition returns the code of a partition's reason and, for BadRecord, the offset.
func OfReleasedPartition(reason string) (code string, offset int64) {
	if _, err := fmt.Sscanf(reason, "bad record at offset %d:", &offset); err == nil {
		return BadRecord, offset
	}
	switch {
	case strings.HasPrefix(reason, "paused: disk"):
		code = PausedDisk
	case strings.HasPrefix(reason, "paused: memory") && strings.HasSuffix(reason, "their tablets"):
		code = PausedLog
	case strings.HasPrefix(reason, "paused: memory"):
		code = PausedMemory
	case strings.Contains(reason, ": schema registry "):
		code = SchemaRegistry
	}
	return code, 0
}

var releasedBadRow = regexp.MustCompile(`^(?:line|row) (\d{1,18}): (?:column (\S+): got no value)?`)

// OfReleasedBadRow returns the line or row that a write rejects, or 0, and the column that it lacks.
func OfReleasedBadRow(message string) (position int64, missing string) {
	if m := releasedBadRow.FindStringSubmatch(message); m != nil {
		position, _ = strconv.ParseInt(m[1], 10, 64)
		missing = m[2]
	}
	return position, missing
}

// Stored texts.

// runForm follows the code in the reason of a dead letter whose outcome is final only within a run.
const runForm = " in run %d:"

// InRun adds a run to a dead letter's reason, which has the form "CODE: text".
func InRun(reason string, run uint32) string {
	return strings.Replace(reason, ":", ":"+fmt.Sprintf(runForm, run), 1)
}

// OfDeadLetter returns the code of a dead letter's reason, and the run of InRun or else 0.
func OfDeadLetter(reason string) (code string, run uint32) {
	code, rest, found := strings.Cut(reason, ":")
	if !found {
		return "", 0
	}
	_, _ = fmt.Sscanf(rest, runForm, &run) // the first run does not name itself
	return code, run
}

// RebuildError returns the text that the catalog stores for a failed rebuild.
func RebuildError(table, why string) string {
	return "the rebuild of table " + table + " stopped, and changed nothing: " + why
}

// IsRebuildErrorOf reports whether such a text is about a table.
func IsRebuildErrorOf(text, table string) bool {
	return strings.HasPrefix(text, RebuildError(table, ""))
}

// ChangedReplicas reports whether a revision of data format 6 changed a replica count.
func ChangedReplicas(summary string) bool { return strings.Contains(summary, "~ replicas") }
