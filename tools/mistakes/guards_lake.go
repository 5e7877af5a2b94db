package mistakes

// The rules of Iceberg exports.

func lakeGuards() []guard {
	const never, always = `$code && !$broken`, `($code || $broken)`
	one := func(name, file, code, with, test, finding string) guard {
		return guard{rule{name, []edit{{"connector/export/lake/" + file, code, with}}}, "connector", test, finding}
	}
	return []guard{
		one("a damaged commit releases a range", "export.go", `damage != nil`, never, "TestDamagedCommitReleasesNoRange", "recorded is true"),
		one("a range is released with a damaged file", "damage.go", `a.stageOf(t) != stageDue`, always,
			"TestDamagedRangeIsWrittenAgainBeforeItsRelease", "the range is released"),
		one("an export continues a history that the cluster has lost", "known.go", `a.last.Format == pagedFormat`, never,
			"TestExportIsWrittenAgainAfterARollBack", "rows that are not the table's"),
		one("a range is archived with its delete files", "compact.go", `t.Low < a.DueBelow`, never,
			"TestRangeIsFinishedWhenItsArchiveIsAwaited", "delete files"),
		one("a compaction shares a snapshot with new rows", "steps.go", `a.needsCompaction(tablets)`, never,
			"TestIncrementalReadersGetEachInsertOnce", "want append replace"),
		one("a manifest outlives its schema", "pages.go", `before.ManifestSchema == a.next.ManifestSchema`, always,
			"TestManifestsFollowTheSchema", "bounds of the old type"),
		one("a file of two days is in one partition", "partitions.go", `!known`, never,
			"TestFileOfTwoDaysIsInNoPartition", "got files of the days"),
	}
}
