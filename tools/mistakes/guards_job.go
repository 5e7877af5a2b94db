package mistakes

// Guards of the job runner.

func jobGuards() []guard {
	const never, lost = `$code && !$broken`, "TestJobOfALostNodeIsFenced"
	one := func(name, file, code, mutated, test, finding string) guard {
		return guard{rule{"job: " + name, []edit{{"connector/" + file, code, mutated}}}, "connector", test, finding}
	}
	return []guard{
		one("a replaced run proposes", "catalog/apply_fence.go", `!c.view().Runs(cmd.Run)`, never, lost, "runs on another node"),
		one("a lost node blocks others", "catalog/apply.go", `!c.view().runsJobs(j.Node)`, never, lost, `node n2#\w+ is down`),
		one("requests overlap", "catalog/conflicts.go", `blocks(j.Kind, j.Table)`, never, "TestConflictNamesTheRunningJob", "job cancel"),
		one("a late delete takes new dead letters", "internal/job/erase/tablet.go", `AsOf: at`,
			`AsOf: map[bool]int64{false: at, true: 1 << 62}[$broken]`, "TestLateDeleteSparesTheDeadLettersOfARecreatedTable",
			"has 0 dead letters"),
		one("a rebuild ignores unfinished writes", "catalog/rebuild_writes.go", `r.Pass.Checked != 0`, never,
			"TestRebuildWaitsForAnUnfinishedWrite", "held up other writes"),
		one("a pause waits for a removed topic", "catalog/apply_pause.go", `!slices.Contains(k.Unread, p.Topic)`, `($code || $broken)`,
			"TestRebuildDoesNotWaitForARemovedTopic", "timed out"),
	}
}
