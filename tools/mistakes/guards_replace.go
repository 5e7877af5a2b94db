package mistakes

// The rules that keep the replacement of a lost tablet from losing, doubling or reviving rows silently.

func replacementGuards() []guard {
	const (
		recovery = "connector/internal/cluster/recovery"
		plan     = recovery + "/replace.go"
		never    = `($code) && !$broken`
	)
	one := func(name, file, code, with, test, finding string) guard {
		return guard{rule{name, []edit{{file, code, with}}}, recovery, test, finding}
	}
	return []guard{
		one("a refill hides what Kafka has deleted", plan, `log.First > from`, never, "TestWhatKafkaLacksOfALostTabletIsAGap",
			"may lose rows"),
		one("a refill brings truncated rows back", "ingest/owner_truncate.go", `slices.Contains(r.Replacements, tablet)`, never,
			"TestTruncatedRowsDoNotReturn", "table events has"),
		one("a refill hides purged rows", plan, `e.wasPurged(view)`, never, "TestPurgedRowsDoNotReturnSilently", "want the remedy"),
		one("a recovery replaces a replica that is starting", plan, `unopened >= 0`, never, "TestReplicaThatDoesNotRunYetIsNotReplaced",
			"want no tablet to be replaced"),
		one("an archive keeps a replaced tablet", "connector/export/lake/archive.go", `slices.Contains(a.snapshot.Refilled, id)`, never,
			"TestExportsFollowAReplacedTablet", "rows"),
		one("a refill revives expired totals", plan, `mayRevive && e.table.Schema.SumColumn() != nil`, never,
			"TestExpiredTotalsDoNotReturnWithALostTablet", "want only those totals"),
		one("an unfilled tablet takes old records", "connector/catalog/apply_replace.go", `r.Unfilled`, never,
			"TestExpiredTotalsDoNotReturnWithALostTablet", "want only those totals"),
		one("a refill hides the order of partitions", plan, `dependsOnOrder(e.table, input)`, never,
			"TestRefillFromSeveralPartitionsIsNotCalledExact", "want no promise"),
		one("the copy of a move hides what it lacks", recovery+"/recovery.go", `isCopy(t, from, best)`, never,
			"TestCopyOfAMoveLosesNoRowWithoutAGap", "may lose rows"),
		one("a recovery acts on a stale report", recovery+"/report.go", `!wasShown || (t.Gap && !hadGap)`, never,
			"TestRecoveryStopsIfTheRecoveredCatalogHasLostMore", "want the rejection"),
	}
}
