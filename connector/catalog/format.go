package catalog

// Data formats: what every node of the cluster can read.

import (
	"context"
	"slices"
	"unicode/utf8"

	"nyala/store/schema"
)

// A format defines what nodes send each other and write to their logs: the kinds of log entries,
// commands and manifests. Snapshot.Format is the newest one that every node supports. During a
// rolling upgrade it stays at the older release's format, and nodes write nothing newer. An older
// release rejects a catalog with a newer format.
//
// A new catalog has FirstFormat, and that of an older release may have any format below
// RollingFormat. The leader raises it to RollingFormat before it plans anything, and a node is not
// ready until then. So only Apply checks the formats up to that one: an old log must lead to the
// same state. A later format must also be checked by whatever proposes or writes something of it.
const (
	FirstFormat  = 1
	FormatMerges = 2 // tablets compact their files, and write manifests without a flush
	FormatSleep  = 3 // tables can be dropped, idle tablets sleep, and old ranges are dropped
	// FormatMembers: replica counts can change, leaders are rebalanced, nodes can be removed, and
	// tablets can recover from quorum loss.
	FormatMembers = 4
	// FormatRecords adds input formats other than JSON, schema evolution, partial updates, direct
	// writes and scheduled exports.
	FormatRecords = 5
	// FormatGuards adds guards against wrong clocks and operator errors, connector editions, the
	// stored definition, changed and dropped columns, long decimals, deletes by condition, purges,
	// and sparse columns in entries.
	FormatGuards = 6
	// FormatJobs adds fenced jobs, and records in the catalog what nodes had kept in memory. It
	// also has nested columns, names outside ASCII, Bloom filters, patches of rescue columns, packed
	// text in entries, reserved timestamps, writes without a source, versions per cell, the
	// translated formats, and create_tables.
	FormatJobs   = 7
	NewestFormat = 8

	// RollingFormat is the oldest format from which a rolling upgrade starts. The handshake rejects
	// the releases below it, because they present no credentials. It cannot tell later formats
	// apart, so it must learn that before this constant is raised.
	RollingFormat = FormatGuards
)

// AwaitFormat waits until the catalog has at least a format, or until ctx is done.
func (c *Catalog) AwaitFormat(ctx context.Context, format int) error {
	for view := c.Snapshot(); view.Format < format; view = c.Snapshot() {
		select {
		case <-view.Superseded():
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	return nil
}

func (cmd RaiseFormat) apply(c *change) Result {
	switch old := c.view().Format; {
	case cmd.Format > NewestFormat:
		return reject(Malformed, "format %d, want at most %d", cmd.Format, NewestFormat)
	case cmd.Format <= old:
		return c.unchanged()
	}
	c.edit().Format = cmd.Format
	return c.done()
}

// formatOfKind has the format that a kind of command needs. Apply rejects the command in an older
// catalog, because nodes of an older release skip it. A kind that is missing needs none, or has no
// effect without an earlier command that is listed.
var formatOfKind = map[Kind]int{
	KindDropTable: FormatSleep,

	KindAddReplica: FormatMembers, KindRemoveReplica: FormatMembers, KindSetReplicas: FormatMembers, KindSetLeader: FormatMembers,
	KindRemoveNode: FormatMembers, KindReplaceNode: FormatMembers, KindHoldHistory: FormatMembers, KindRecover: FormatMembers,

	KindBeginWrite: FormatRecords,

	KindNoteTopic: FormatGuards, KindBeginTruncation: FormatGuards, KindSetRetentionClock: FormatGuards, KindLowerFloor: FormatGuards,
	KindRevise: FormatGuards, KindSetDesired: FormatGuards, KindSeek: FormatGuards, KindSetBuckets: FormatGuards,
	KindRestartConnector: FormatGuards, KindBeginRebuild: FormatGuards, KindSetHistory: FormatGuards, KindRecordPurge: FormatGuards,
	KindNoteDeletes: FormatGuards, KindNoteArchive: FormatGuards, KindHoldWrites: FormatGuards, KindBeginRestore: FormatGuards,

	KindListTopics: FormatJobs, KindStartSources: FormatJobs, KindNoteDeleted: FormatJobs, KindNoteConsumed: FormatJobs,
	KindNoteExport: FormatJobs, KindAwaitArchive: FormatJobs, KindReleaseArchive: FormatJobs, KindReplaceToken: FormatJobs,
	KindFenced: FormatJobs, KindBeginJob: FormatJobs, KindCancelWrite: FormatJobs, KindLeaveUnread: FormatJobs, KindSetRemoved: FormatJobs,
	KindReserve:      FormatJobs,
	KindForgetWriter: FormatJobs, KindSetTabletLimit: FormatJobs,
}

// needsFormat rejects what the catalog's format does not have.
func needsFormat(what string, format int) Result {
	return reject(NotReady, "%s needs data format %d: finish the upgrade of all nodes", what, format)
}

const columnsOfFormatJobs = "a nested column, or a column with cell versions, a Bloom filter or a name outside ASCII,"

// NeedsFormatJobs reports whether older releases would reject the definition of a column.
func NeedsFormatJobs(s *schema.Schema) bool {
	return slices.ContainsFunc(s.Columns, func(c schema.Column) bool {
		return c.Type.Nested() || c.Bloom || c.IsCellVersions || utf8.RuneCountInString(c.Name) < len(c.Name)
	})
}
