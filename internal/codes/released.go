package codes

// The only file that may match Nyala's own sentences: those that releases store without a code.

import (
	"fmt"
	"strings"
)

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
