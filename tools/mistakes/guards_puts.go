package mistakes

// Guards of puts, and of deleted sources.

func putGuards() []guard {
	const (
		lanes, writers = "ingest/direct_put.go", "connector/catalog/apply_writers.go"
		fences, vacant = "TestRebuildFencesPutsInFlight", "TestDeletedSourceLeavesItsLedgerName"
		never          = `$code && !$broken`
	)
	one := func(name, file, code, mutated, test, finding string) guard {
		return guard{rule{"put: " + name, []edit{{file, code, mutated}}}, "connector", test, finding}
	}
	return []guard{
		one("a resent entry is applied twice", "store/apply_rows.go", `entry.Offset(row) < x.floors[entry.Segment[row]]`,
			`$code && !($broken && entry.Segments[0].Source.OfPuts())`, "TestResentPutIsAppliedOnce", `1\|a`),
		one("a lost count is reported as 0", lanes, `answer.Seen > 0`, never, "TestResentPutIsAppliedOnce", "want an unknown outcome"),
		one("a process continues its predecessor's offsets", lanes, `next := a.Position + offsets.PutEpoch`,
			"$code\nif $broken {\nnext = max(a.Position, 1)\n}", "TestPutsOfEarlierProcessAreDuplicates", `1\|late`),
		one("a rebuild fences no tablet", "connector/internal/job/rebuild/rebuilder.go", `t.Table == s.Old`, never, fences, "want a rejection"),
		one("a new range is not fenced", "connector/catalog/apply_settings_version.go", `(t.Retired || s.Rebuilding(table))`, never,
			"TestRebuildFencesNewRanges", `got \[1\|a\]`),
		one("an applied put is reported as fenced", "offsets/ledger.go", `seg.Source.OfPuts()`, never, fences, "before the fence"),
		one("a lost rebuild fences puts permanently", "connector/catalog/apply_recover.go", `s.NextTable += lostTablesMax`,
			`if !$broken { $code }`, "TestRecoveryLiftsFenceOfLostRebuild", "only the first rejected"),
		one("an old catalog is trusted", "connector/internal/cluster/system/read.go", `!confirmed`, never,
			"TestPutSeesColumnsThatItsNodeMissed", "old catalog"),
		one("a client that leaves blocks its source", "connector/write/progress.go", `cause != context.Canceled`, `$code || $broken`,
			"TestNodeFinishesAbandonedRequest", "want the source to be free"),
		one("a late finish ends a new source's write", writers, `cmd.First != 0`, never, vacant, "late commands ended"),
		one("a late delete removes a new source", writers, `last.First != cmd.First`, never, vacant, "late commands ended"),
		one("two sources share a ledger name", writers, `o.Ledger == name`, never, vacant, "share a ledger name"),
	}
}
