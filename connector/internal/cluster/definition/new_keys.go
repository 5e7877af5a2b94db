package definition

// The keys of a definition that nodes of the previous release could not read.

import (
	"slices"

	"nyala/configs"
	"nyala/connector/catalog"
)

// formatRejections rejects each such key until the upgrade is complete.
func formatRejections(next *configs.Config, view *catalog.Snapshot) (list []configs.Rejection) {
	var rejected []string
	check := func(used bool, key string, needs catalog.Feature) {
		if used && !view.Supports(needs) && !slices.Contains(rejected, key) {
			rejected = append(rejected, key)
			list = append(list, reject(nil, "finish the upgrade of all nodes", "%s needs data format %d", key, needs.Format()))
		}
	}
	for _, k := range slices.Concat(next.Connectors, next.Creators) {
		check(k.Kafka != "", "a connector's kafka", catalog.FeatureKafkaClusters)
		check(k.StartFrom.At == configs.StartAtOffsets, "a start_from with offsets", catalog.FeatureOldRecords)
	}
	for _, e := range next.Exports {
		check(e.Format != "", "an export's format: parquet", catalog.FeatureExportFormats)
		check(e.TextUUID, "an export's uuid: text", catalog.FeatureExportFormats)
		check(e.RewriteDeletes, "an export's deletes: rewrite", catalog.FeatureLastingExports)
		check(e.Properties != "", "an export's properties", catalog.FeatureLastingExports)
	}
	for _, t := range next.Tables {
		for _, c := range t.Columns {
			check(c.By != "", "a column's by", catalog.FeatureColumnRules)
			check(c.Round.IsSet(), "a column's round", catalog.FeatureColumnRules)
			check(c.From != "", "a column's from", catalog.FeatureColumnRules)
			check(c.Counts, "merge: count", catalog.FeatureUnstoredFields)
			check(c.Past != 0, "a column's past", catalog.FeatureColumnBounds)
			check(c.Future != 0, "a column's future", catalog.FeatureColumnBounds)
			check(c.Set != "", "a column's set", catalog.FeatureColumnRules)
		}
		check(t.Range != nil && t.Range.Cold != configs.Cold{}, "range.cold", catalog.FeatureColdRanges)
		check(t.Expire.Past != 0, "expire.past", catalog.FeatureExpiryInApply)
		check(t.Expire.Future != 0, "expire.future", catalog.FeatureExpiryInApply)
		check(t.Expire.HoldRow != 0, "expire.hold_row", catalog.FeatureExpiryInApply)
		check(t.Expire.HoldTable != 0, "expire.hold_table", catalog.FeatureExpiryInApply)
	}
	for _, e := range next.Exports {
		check(configs.IsHDFS(e.To), "a destination in HDFS", catalog.FeatureHDFS)
	}
	for _, b := range next.Backups {
		check(configs.IsHDFS(b.To), "a destination in HDFS", catalog.FeatureHDFS)
	}
	return list
}
