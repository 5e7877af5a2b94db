package mistakes

// The rules that keep DuckDB from skipping nulls.

func nullGuards() []guard {
	const never = `($code && !$broken)`
	one := func(name, file, code, pkg, test, finding string) guard {
		return guard{rule{name, []edit{{file, code, never}}}, pkg, test, finding}
	}
	const rowset, served = "store/rowset", "TestServedFilesHaveAllColumnsAndNoMisleadingStatistics"
	return []guard{
		one("a chunk of nulls keeps its statistics", rowset+"/null_safe.go", `stats.NullCount == m.NumValues`, rowset,
			"TestExportedFilesLackMisleadingStatistics", "got no statistics for"),
		one("a chunk of one value and nulls keeps its statistics", rowset+"/null_safe.go", `bytes.Equal(stats.MinValue, stats.MaxValue)`,
			rowset, served, "got no statistics for"),
		one("a served file lacks an added column", rowset+"/served.go", `(e.NullSafe || hasDefault(&c))`, rowset, served,
			"got no statistics for"),
		one("sleeping tablets keep their misleading files", "connector/live/saved.go", `view.Supports(catalog.FeatureNullSafeFiles)`,
			"connector/live", "TestFilesBecomeNullSafeWhenTheUpgradeEnds", "misleading statistics"),
	}
}
