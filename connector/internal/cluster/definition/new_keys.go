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
	for _, t := range next.Tables {
		check(t.PageSize != "", "page_size", catalog.FeaturePageSizes)
		check(t.QualifierColumns != nil, "qualifier_columns", catalog.FeatureQualifiers)
		check(t.Expire.After != 0, "expire", catalog.FeatureExpiry)
		check(!t.Source.IsZero(), "source", catalog.FeatureSourceTables)
		check(t.CreatedAs != "", "created_as", catalog.FeatureSourceTables)
		for _, c := range t.Columns {
			check(c.Merge != "", "merge", catalog.FeatureMergeRules)
		}
	}
	for _, k := range slices.Concat(next.Connectors, next.Creators) {
		check(k.Kafka != "", "a connector's kafka", catalog.FeatureKafkaClusters)
		check(k.HBase.RowKey != nil, "hbase.row_key", catalog.FeatureKeyLayouts)
		check(k.HBase.Qualifier != nil, "hbase.qualifier", catalog.FeatureKeyLayouts)
		check(k.HBase.Encoding != "", "hbase.encoding", catalog.FeatureKeyLayouts)
		check(k.Envelope.BeforePrefix != "", "before_prefix", catalog.FeatureSourceTables)
	}
	return list
}
