package codes

// The only file that may match Nyala's own sentences: those that releases send or store without a code.
//
// The first part reads what nodes of release 0.4.0 send. They match the same sentences, so these keep
// their wording for as long as a rolling upgrade from 0.4.0 is supported. The second part reads stored
// texts, and stays.

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
)

// OfReleasedError returns the code of a peer's error.
func OfReleasedError(text string) string {
	switch {
	case strings.Contains(text, "catalog: node_replaced: "):
		return NodeReplaced
	case strings.Contains(text, "the cluster does not admit this data directory: "):
		return NotAdmitted
	case strings.Contains(text, "was compacted into another one"):
		return FileCompacted
	}
	return ""
}

// OfReleasedNode returns the code of a node's reason.
func OfReleasedNode(reason string) string {
	switch {
	case strings.HasPrefix(reason, "waiting for the system group"), strings.HasSuffix(reason, " has no leader yet"):
		return NoLeader
	case strings.HasPrefix(reason, "tablet "):
		return Replica
	}
	return ""
}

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

// releasedWork has the kinds of background work, by the start of their reasons.
var releasedWork = map[string]string{
	"flushing tablet":                                "flush",
	"compacting tablet":                              "compact",
	"copying the files of tablet":                    "copy",
	"logging in to Kafka for connector":              "login",
	"connecting to Kafka for connector":              "connect",
	"fetching records for connector":                 "fetch",
	"starting to read for connector":                 "start",
	"saving checkpoints of connector":                "checkpoint",
	"committing offsets to Kafka for connector":      "commit",
	"producing dead letters for connector":           "dead letter",
	"purging":                                        "purge",
	"expiring the rows of":                           "expire dead letters",
	"rewriting the replayed dead letters of":         "resend replayed",
	"rebuilding table":                               "rebuild",
	"writing to nyala.gaps":                          "record gaps",
	"saving the catalog":                             "save catalog",
	"writing rows to tablet":                         "write rows",
	"deleting the files of tablet":                   "delete replica",
	"deleting the dead letters of the dropped table": "clear dropped",
}

// OfReleasedWork returns the kind of the work that keeps failing, or "".
func OfReleasedWork(reason string) string {
	for start, kind := range releasedWork {
		if strings.HasPrefix(reason, start+" ") {
			return kind
		}
	}
	return ""
}

// OfReleasedRepair returns the words of a blocked repair's reason, which include the nodes that it
// waits for, and whether it lacks a quorum.
func OfReleasedRepair(reason string) (words []string, noQuorum bool) {
	return strings.FieldsFunc(reason, func(r rune) bool { return strings.ContainsRune(" ,:", r) }), strings.Contains(reason, "no quorum")
}

// IsReleasedMissingTopic reports whether a topic is unreadable because it does not exist.
func IsReleasedMissingTopic(reason string) bool {
	return strings.HasPrefix(reason, "Kafka has no topic")
}

// IsReleasedUnregistered reports whether an export has failed only in its REST catalog.
func IsReleasedUnregistered(reason string) bool {
	return strings.Contains(reason, "the export is written, but not registered")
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
