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
// RollingFormat. The leader raises it at least that far before it plans anything, and a node is not
// ready until then. Apply still checks the older features (feature.go): an old log must lead to the
// same state. A later feature must also be checked by whatever proposes or writes something of it.
const (
	FirstFormat  = 1
	NewestFormat = 11

	// RollingFormat is the oldest format from which a rolling upgrade starts. The handshake rejects a
	// node that does not support it, so every peer understands the messages of that format.
	RollingFormat = 8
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
	old := c.view().Format
	switch {
	case cmd.Format > NewestFormat:
		return reject(Malformed, "format %d, want at most %d", cmd.Format, NewestFormat)
	case cmd.Format <= old:
		return c.unchanged()
	}
	c.edit().Format = cmd.Format
	c.setEachProvenance(func(t *Table) Provenance { return t.ProvenanceAt(old, c.now) })
	c.adoptGenerations()
	c.startDeadlines(old)
	if old < FeatureReplacedTablets.Format() {
		c.assumeReplays()
	}
	return c.done()
}

// featureOfKind has the feature that a kind of command needs. Apply rejects the command in an older
// catalog, because nodes of an older release skip it. A kind that is missing needs none, or has no
// effect without an earlier command that is listed.
var featureOfKind = map[Kind]Feature{
	KindDropTable:  featureDropTable,
	KindAddReplica: featureMembers, KindRemoveReplica: featureMembers, KindSetReplicas: featureMembers,
	KindSetLeader: featureMembers, KindRemoveNode: featureMembers, KindReplaceNode: featureMembers,
	KindNoteCopied:  FeatureSleepingMoves,
	KindHoldHistory: featureHeldHistory,
	KindRecover:     FeatureRecovery,
	KindBeginWrite:  featureDirectWrites,
	KindNoteTopic:   featureTopicNotes, KindBeginTruncation: featureTopicNotes,
	KindSetRetentionClock: featureClockGuards, KindLowerFloor: featureClockGuards,
	KindRevise: featureDefinition, KindSetBuckets: featureDefinition, KindSetHistory: featureDefinition,
	KindSetDesired: featureConnectorControl, KindSeek: featureConnectorControl, KindRestartConnector: featureConnectorControl,
	KindBeginRebuild: featureRebuilds,
	KindRecordPurge:  featureErasure, KindNoteDeletes: featureErasure,
	KindNoteArchive: featureArchives,
	KindHoldWrites:  featureBackups, KindBeginRestore: featureBackups,
	KindNoteSource: FeatureSourceTables, KindAcknowledgeSource: FeatureSourceTables, KindWatchTopics: FeatureSourceTables,
	KindListTopics: featureAccounts, KindStartSources: featureAccounts, KindNoteDeleted: featureAccounts,
	KindLeaveUnread:  featureAccounts,
	KindNoteConsumed: featureConsumed,
	KindNoteExport:   featureExportRecords, KindAwaitArchive: featureExportRecords, KindReleaseArchive: featureExportRecords,
	KindReplaceToken: featureTokens,
	KindFenced:       featureFences, KindBeginJob: featureFences,
	KindCancelWrite: featureUnfinishedWrites, KindForgetWriter: featureUnfinishedWrites,
	KindSetPutLease:    FeatureFewerRoundTrips,
	KindSetPageSize:    FeaturePageSizes,
	KindSetExpiry:      FeatureExpiry,
	KindNoteExpiry:     FeatureExpiry,
	KindAddNode:        FeatureAddedNodes,
	KindNotePuts:       FeatureProvenance,
	KindSetRemoved:     featureRemovals,
	KindReserve:        FeatureReadIndex,
	KindSetTabletLimit: featureTabletLimit,
	KindSetDiskState:   FeatureDiskStates,
	KindOvertakeInput:  FeatureDiskStates,
	KindHoldExpiry:     FeatureExpiryInApply,
	KindHoldTable:      FeatureTableHolds,
	KindSetDuties:      FeatureDuties,
	KindNoteDuties:     FeatureDuties,
	KindRaiseMarks:     FeaturePositions,
	KindReportKafka:    FeaturePositions,
	KindAdoptKafka:     FeaturePositions,
	KindNoteDivergence: FeaturePositions,
	KindSetCold:        FeatureColdRanges,
	KindPermitOffload:  FeatureColdRanges,
	KindNoteRecalled:   FeatureColdRanges,
	KindFinishRecall:   FeatureColdRanges,
	KindClaimCold:      FeatureColdRanges,
	KindDisputeCold:    FeatureColdRanges,
	KindNoteCold:       FeatureColdRanges,
	KindAskCold:        FeatureColdAccounts,
	KindNoteColdCopy:   FeatureColdAccounts,
	KindAccountCold:    FeatureColdAccounts,
	KindForgetCold:     FeatureColdAccounts,
	KindYieldCold:      FeatureColdAccounts,
	KindNoteComplete:   FeatureCompleteness,
	KindResumeWrites:   FeatureRebuildWrites,
	KindGiveUpRowSet:   FeatureLostRows,
	KindForgetTopics:   FeatureForgottenTopics,
	KindNoteManifest:   FeatureLostRows,
	KindNoteSymptoms:   FeatureSymptoms,
	KindNoteDelivery:   FeatureCompleteness,
	KindNoteFailure:    FeatureCompleteness,
}

// needsFeature rejects what the catalog's format does not have.
func needsFeature(what string, f Feature) Result {
	return reject(NotReady, "%s needs data format %d: finish the upgrade of all nodes", what, f.Format())
}

const ruledColumns = "a column with round, by, from or set"

const richColumns = "a nested column, or a column with cell versions, a Bloom filter or a name outside ASCII,"

// hasRichColumns reports whether a schema needs featureRichColumns.
func hasRichColumns(s *schema.Schema) bool {
	return slices.ContainsFunc(s.Columns, func(c schema.Column) bool {
		return c.Type.Nested() || c.Bloom || c.IsCellVersions || utf8.RuneCountInString(c.Name) < len(c.Name)
	})
}
