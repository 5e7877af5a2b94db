package catalog

// Features: what each data format allows nodes to write and send.

// Feature is something that nodes may write or send only when all of them can read it. Code checks
// for a feature with Snapshot.Supports, instead of comparing formats. The value of a feature is
// only a description, and is not stored.
type Feature string

// The features up to data format 7. Like all features up to RollingFormat, they are checked only by
// Apply, and by what can write before a node is ready.
const (
	FeatureCompactions      Feature = "compactions"
	FeatureManifestChanges  Feature = "manifest deltas"
	featureDropTable        Feature = "dropped tables"
	featureMembers          Feature = "changes of replicas and nodes"
	featureHeldHistory      Feature = "held history"
	FeatureRecovery         Feature = "recovery from quorum loss"
	featureDirectWrites     Feature = "direct writes"
	featureForgottenRanges  Feature = "the time of forgotten ranges"
	featureTopicNotes       Feature = "topic names and truncations"
	featureClockGuards      Feature = "guards against wrong clocks"
	featureDefinition       Feature = "the stored definition"
	featureConnectorControl Feature = "pauses, seeks and restarts"
	featureRebuilds         Feature = "rebuilds"
	featureErasure          Feature = "deletes by condition, and purges"
	featureArchives         Feature = "archives"
	featureBackups          Feature = "backups"
	featureAlteredColumns   Feature = "altered columns, long decimals and version columns"
	featureRecoveredWrites  Feature = "forgetting direct writes in a recovery"
	featureDistinctSettings Feature = "settings versions without repeats"
	featureAccounts         Feature = "accounts of topics and gaps"
	featureConsumed         Feature = "consumed input"
	featureExportRecords    Feature = "records of exports"
	featureTokens           Feature = "tokens in the catalog"
	featureFences           Feature = "fenced commands and jobs"
	featureUnfinishedWrites Feature = "awaited and cancelled writes"
	featureRemovals         Feature = "removed connectors"
	FeatureReadIndex        Feature = "reads without a log entry"
	featureTabletLimit      Feature = "limits of awake tablets"
	featureRichColumns      Feature = "nested columns, cell versions, Bloom filters and Unicode names"
	featureRevisionSource   Feature = "sources of revisions"
	FeatureDefaultReplicas  Feature = "tables that follow cluster.replicas"
	featureLineage          Feature = "lineage of tables and clusters"
	featurePurgedErrors     Feature = "purges of the errors of rebuilds"
	featureLostTableIDs     Feature = "skipping table ids in a recovery"
	featurePuts             Feature = "writes without a source"
)

// FeatureHandshakeFormat: the handshake rejects a node that does not support the catalog's format.
const FeatureHandshakeFormat Feature = "data formats in the handshake"

// FeatureSourceTables: the definition and the catalog know the source tables of change events.
const FeatureSourceTables Feature = "source tables"

// FeatureKeyLayouts: the definition and the settings describe the bytes of HBase's keys.
const FeatureKeyLayouts Feature = "layouts of HBase's keys"

// FeatureKafkaClusters: a connector of the definition names the Kafka cluster that it reads.
const FeatureKafkaClusters Feature = "several Kafka clusters"

// The other features of data format 8.
const (
	FeatureSecondSemantics  Feature = "the second semantics of writes"
	FeatureMergeRules       Feature = "merge rules, conditional writes and returned rows"
	FeatureRebuildShares    Feature = "rebuilds in which all nodes copy" // and that hold only their table
	FeatureRescuedMoves     Feature = "rebuilds that name the rescued values to move"
	FeatureDeletionFiles    Feature = "deletion files" // and manifests with file summaries
	FeatureFewerRoundTrips  Feature = "leases of puts, urgent commands, and reads that their readers confirm"
	FeatureHashedWrites     Feature = "direct writes that hash like connectors"
	FeatureSplitCompactions Feature = "compactions with several outputs"
	FeatureNarrowPurges     Feature = "purges that exempt tablets and files"
	FeatureStableManifests  Feature = "stable Iceberg manifests, and several delete files for a data file"
	FeatureProvenance       Feature = "records of puts and of forgotten deletes"
	FeatureQualifiers       Feature = "qualifier columns"
	FeatureQuorumSleep      Feature = "sleep without a replica or a compaction"
	FeaturePageSizes        Feature = "small pages, and uuids that key files share with Parquet"
	FeatureZones            Feature = "healing of racks, and as many catalog voters as replicas"
)

// FeatureRebuildWrites: a rebuild accepts direct writes while it copies, and pauses them for its swap.
const FeatureRebuildWrites Feature = "direct writes during a rebuild"

// FeatureLossyLinks: nodes report the links that lose or delay packets, and act on those reports.
const FeatureLossyLinks Feature = "reports of lossy links"

// FeatureGenerations: a key or version of offsets includes the generation of the record's log.
const FeatureGenerations Feature = "generations of logs"

// FeaturePositions: the catalog identifies the Kafka cluster and the log that a checkpoint belongs to.
const FeaturePositions Feature = "ids of Kafka clusters, leader epochs and hashes of records"

// featureSuccessors: a table knows whether it may have replaced another.
const featureSuccessors Feature = "tables that replace others"

// FeatureDeadRows: the catalog and the nodes know how old a tablet's dead rows are.
const FeatureDeadRows Feature = "the age of dead rows"

// FeatureOmittedColumns: an entry may lack the columns that none of its rows fills.
const FeatureOmittedColumns Feature = "entries that omit columns"

// FeatureColumnRules: a column may have round, by, from or the write time.
const FeatureColumnRules Feature = "rounded times, first and last values by time, promoted values and write times"

// FeatureTypedJSON: a condition that other nodes evaluate compares JSON values by their own types. It
// has the format of batch.ThirdSemantics and of rule.TypedJSON.
const FeatureTypedJSON Feature = "conditions on the values in JSON"

// FeatureCombinedDeletes: any node serves the delete files that cover several data files, and their
// manifests.
const FeatureCombinedDeletes Feature = "combined Iceberg delete files"

// FeatureExportFormats: an export of the definition may have format: parquet, or uuid: text.
const FeatureExportFormats Feature = "exports as Parquet folders, and with UUIDs as text"

// FeatureLastingExports: any node can continue an Iceberg export that is partitioned, keeps its state in
// pages and has the encodings for old readers. It also knows the keys deletes and properties.
const FeatureLastingExports Feature = "partitioned Iceberg exports that reuse their manifests"

// FeatureHDFS: an export or a backup may have a destination in HDFS.
const FeatureHDFS Feature = "destinations in HDFS"

// FeatureProbes: a node tests a destination when another one requests it.
const FeatureProbes Feature = "probes of destinations"

// FeatureUploadMarks: any node's sweep knows the objects that mark unfinished uploads to cold storage.
const FeatureUploadMarks Feature = "marks of unfinished uploads"

// FeatureFourthSemantics: any node applies entries of batch.FourthSemantics.
const FeatureFourthSemantics Feature = "the fourth semantics of writes"

// FeatureJoinedEntries: a tablet's log may have entries that consist of several writes.
const FeatureJoinedEntries Feature = "joined entries"

// FeatureColumnBounds: a column may have past and future, and a new table has defaults for them.
const FeatureColumnBounds Feature = "bounds of the times in any column"

// FeatureUnstoredFields: a connector may count or test a field whose values no column stores.
const FeatureUnstoredFields Feature = "merge: count, and conditions on fields"

// FeatureOldRecords: a tablet keeps a dead letter from replacing a newer row, a connector remembers its
// former settings, and start_from may list offsets.
const FeatureOldRecords Feature = "guards against old records, and start_from with offsets"

// FeatureNullSafeFiles: any node serves a live table's files in the form in which DuckDB skips no nulls.
const FeatureNullSafeFiles Feature = "live files with all columns, and without misleading statistics"

// FeatureNewestFilesFirst: any node generates a live table's manifests with the newest files first.
const FeatureNewestFilesFirst Feature = "live manifests with the newest files first"

// FeatureLargeDictionaries: a compaction may write files in the format rowset.LargeDictionaries.
const FeatureLargeDictionaries Feature = "large dictionaries of floats in compacted files"

// FeatureOneDecoder: no node decodes by edition 1, and a connector may have nulls and bytes.
const FeatureOneDecoder Feature = "one decoder, and the settings nulls and bytes"

// formatOfFeature has the data format that introduces each feature. A released row never changes.
var formatOfFeature = map[Feature]int{
	FeatureCompactions:      2,
	FeatureManifestChanges:  3,
	featureDropTable:        3,
	featureMembers:          4,
	featureHeldHistory:      4,
	FeatureRecovery:         4,
	featureDirectWrites:     5,
	featureForgottenRanges:  5,
	featureTopicNotes:       6,
	featureClockGuards:      6,
	featureDefinition:       6,
	featureConnectorControl: 6,
	featureRebuilds:         6,
	featureErasure:          6,
	featureArchives:         6,
	featureBackups:          6,
	featureAlteredColumns:   6,
	featureRecoveredWrites:  6,
	featureDistinctSettings: 6,
	featureAccounts:         7,
	featureConsumed:         7,
	featureExportRecords:    7,
	featureTokens:           7,
	featureFences:           7,
	featureUnfinishedWrites: 7,
	featureRemovals:         7,
	FeatureReadIndex:        7,
	featureTabletLimit:      7,
	featureRichColumns:      7,
	featureRevisionSource:   7,
	FeatureDefaultReplicas:  7,
	featureLineage:          7,
	featurePurgedErrors:     7,
	featureLostTableIDs:     7,
	featurePuts:             7,
	FeatureKeyLayouts:       8,
	FeatureSourceTables:     8,
	FeatureHandshakeFormat:  8,

	FeatureSecondSemantics:  8,
	FeatureMergeRules:       8,
	FeatureRebuildShares:    8,
	FeatureRescuedMoves:     8,
	FeatureFewerRoundTrips:  8,
	FeatureExpiry:           8,
	FeatureAddedNodes:       8,
	FeatureHashedWrites:     8,
	FeatureDeletionFiles:    8,
	FeatureSplitCompactions: 8,
	FeatureNarrowPurges:     8,
	FeatureStableManifests:  8,
	FeatureProvenance:       8,
	FeatureQualifiers:       8,
	FeatureQuorumSleep:      8,
	FeaturePageSizes:        8,
	FeatureZones:            8,

	FeatureExpiryInApply: 9,
	FeatureDuties:        9,
	FeatureLossyLinks:    9,
	FeatureTableHolds:    9,
	FeatureDeadRows:      9,
	FeatureGenerations:   9,
	FeatureKafkaClusters: 9,
	featureSuccessors:    9,
	FeaturePositions:     9,
	FeatureTypedJSON:     9,

	FeatureOmittedColumns:  9,
	FeatureColumnRules:     9,
	FeatureCombinedDeletes: 9,
	FeatureColdRanges:      9,

	FeatureSymptoms:        10,
	FeatureLostRows:        10,
	FeatureReplacedTablets: 10,
	FeatureDiskStates:      10,
	FeatureExportFormats:   10,
	FeatureCompleteness:    10,
	FeatureRebuildWrites:   10,
	FeatureHDFS:            10,
	FeatureJoinedEntries:   10,
	FeatureSleepingMoves:   10,
	FeatureColumnBounds:    10,
	FeatureForgottenTopics: 10,
	FeatureUnstoredFields:  10,
	FeatureProbes:          10,
	FeatureUploadMarks:     10,
	FeatureColdAccounts:    10,
	FeatureFourthSemantics: 10,
	FeatureLastingExports:  10,
	FeatureOldRecords:      10,
	FeatureNullSafeFiles:   10,

	FeatureNewestFilesFirst:  10,
	FeatureLargeDictionaries: 10,

	FeatureOneDecoder: 11,
}

// Format returns the data format that introduces f. It panics if f is not a feature.
func (f Feature) Format() int {
	format, ok := formatOfFeature[f]
	if !ok {
		panic("catalog: unknown feature " + string(f))
	}
	return format
}

// Supports reports whether every node of the cluster has f. The format of a catalog only rises.
func (s *Snapshot) Supports(f Feature) bool { return s.Format >= f.Format() }
