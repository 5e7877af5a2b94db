package mistakes

// Guards of rounded times, values by time, promoted columns and write times.

func trackingGuards() []guard {
	const (
		never, omitted = `$code && !$broken`, "if !$broken {\n$code\n}"
		rules, rebuild = "ingest/decode/promoted.go", "connector/internal/job/rebuild"
	)
	one := func(name, file, code, with, pkg, test, finding string) guard {
		return guard{rule{name, []edit{{file, code, with}}}, pkg, test, finding}
	}
	return []guard{
		one("a promoted column reveals a hashed field", "ingest/transform/hasher.go", `h.hidePromoted()`, omitted,
			"ingest/transform", "TestPromotedColumnCannotRevealAHiddenField", "hash_columns"),
		one("a direct write contradicts a promoted column", rules, `schema.Compare(c.Type, given, lastValue(k)) != 0`, never,
			rebuild, "TestDirectWriteCannotContradictAPromotedColumn", "got status 200"),
		one("a batch promotes its placeholder", rules, `slices.Contains(row.deferred, column.source)`, `($code && !$broken)`,
			"ingest/transform", "TestRowsOfABatchPromoteTheirSharedSource", "row 1"),
		one("a delete tests a column that is not filled yet", "connector/internal/job/erase/promoted.go",
			`s.Columns[p.column].IsUnfilled()`, never,
			rebuild, "TestRebuildFillsAPromotedColumnOnce", "a delete"),
		one("a purge by a promoted column misses its rescued parent", "connector/internal/job/erase/rescued.go",
			`m.promoted.parentOf(s.PositionOf(id))`, `map[bool]int{false: $code, true: s.PositionOf(id)}[$broken]`,
			"connector/internal/job/erase", "TestPurgeByAPromotedColumnFindsItsRescuedParent", "want 1 rows"),
		one("a writer chooses its write time", "store/write_time.go", `p.Segments[0].Source.OfRebuild()`, `($code || $broken)`,
			"store", "TestEveryWriteButACopyGetsTheTimeOfItsEntry", "hasColumn:true"),
		one("a rebuild replaces the write times", "store/write_time.go", `v.Int != 0`, never,
			rebuild, "TestWriteTimesRiseAcrossARebuildWithWrongClocks", `n1: got \[`),
		one("arrival decides between equal times", "store/combine.go", `k.WinsTie(k.results.at(row), k.given.at(row))`, `($code || $broken)`,
			"connector/internal/sequences", "TestFixedTracking", "got the rows"),
	}
}
