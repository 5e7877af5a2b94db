package mistakes

// Guards of overflows and conditional writes.

func verdictGuards() []guard {
	const never, always = `($code) && !$broken`, `($code) || $broken`
	one := func(name, file, code, mutated, test, finding string) guard {
		return guard{rule{"verdict: " + name, []edit{{file, code, mutated}}}, "connector", test, finding}
	}
	return []guard{
		one("a resent row is not reported", "store/verdicts.go", `len(rejected) > 0`, `$code && (v.rejected != nil || !$broken)`,
			"TestOverflowIsADeadLetterAfterACrash", "would not fit"),
		one("a manifest lacks the rejections", "offsets/rejection.go", `len(b) > 0`, never, "TestDirectOverflowListsItsRows", "sequence=1"),
		one("a replay marks a claim that overflowed", "ingest/deadletter_claims.go", `s.SumColumn() == nil`, `($code || $broken)`,
			"TestReplayThatOverflowsKeepsItsDeadLetter", "Finished:1"),
		one("a condition ignores rows in files", "store/conditions.go", `len(scratch.older) > 0`, never,
			"TestConditionIsDecidedOnTheStoredRow", "status 412"),
		one("a resend decides its condition again", "store/conditions.go", `scratch.isDuplicate(entry, int(clause.Row))`, never,
			"TestRetryOfAConditionalWriteKeepsItsOutcome", "status 412"),
		one("a resend loses the returned rows", "store/verdicts.go", `g.Next > t.scratch.floors[0]`, always,
			"TestConcurrentIncrementsReturnEachNumberOnce", "no increment returned"),
	}
}
