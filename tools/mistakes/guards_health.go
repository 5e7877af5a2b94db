package mistakes

// Guards of health that follows results: overdue duties, unfinished writes and lossy links.

func healthGuards() []guard {
	const never, always = `$code && !$broken`, `($broken || $code)`
	one := func(name, file, code, mutated, test, finding string) guard {
		return guard{rule{"health: " + name, []edit{{"connector/internal/" + file, code, mutated}}}, "connector", test, finding}
	}
	const hung, links = "TestHungWorkIsOverdueThroughRestarts", "cluster/links/"
	return []guard{
		one("an overdue backup is a note", "job/backup/status.go", `b.OverdueSeconds > 0`, never, hung, "no reason for the backup"),
		one("an overdue export is a note", "job/exporter/status.go", `age.Overdue > 0`, never, hung, "no reason for the export"),
		one("an export that is behind is healthy", "job/exporter/status.go", `behind > 0`, never, "TestExportThatIsBehindIsUnhealthy",
			"it never happens"),
		one("a table is complete before its records", "cluster/complete/samples.go", `position(p.Source) < p.Next`, never,
			"TestLagHoldsTheTime", "want a time before"),
		one("a success is not recorded", "job/duty/recorder.go", `at > d.Succeeded+newerBy`, never, hung, "too early"),
		one("a late scrub waits", "job/duty/recorder.go", `late && r.Ready()`, never, "TestScrubIsOverdueUntilItHasEnded",
			"after the scrub"),
		one("a node with duties leaves", "http/routes/nodes.go", `duties == nil`, always, "TestNodeWithDutiesCannotLeave",
			"DELETE n3: got"),
		one("wrong totals are a note", "job/unfinished/writes.go", `t.Schema.SumColumn() != nil`, never,
			"TestStatusNamesAPartlyWrittenBatch",
			"want the severity degraded"),
		one("overload counts as a bad link", links+"quality.go", `p.Jitter >= jitterMin`, always, "TestQualityOfLinks",
			"an overloaded process"),
		one("a lossy link flaps", links+"quality.go", `q.mean(recoveredPings) >= recoveredDamage`, never, "TestQualityOfLinks",
			`the verdict changed \d+ times, want 1`),
		one("a failback trusts an unknown tail", "cluster/seek/mirror_partition.go", `!skips`, always, "TestFailbackWithoutATailIsADoubt",
			"want mirror_not_found"),
	}
}
