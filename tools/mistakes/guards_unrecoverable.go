package mistakes

// Guards of what Kafka cannot give back, and of reads on a node whose catalog lags.

func unrecoverableGuards() []guard {
	const (
		puts, old = "TestRecordOfPutsOutlivesRebuildRenameAndRestore", "TestOldInputMeetsForgottenDeletes"
		stale     = "TestReadsSeeChangesThatTheirNodeMissed"
		never     = `$code && !$broken`
		skip      = "if !$broken {\n$code\n}"
	)
	one := func(name, file, code, mutated, test, finding string) guard {
		return guard{rule{"catalog: " + name, []edit{{"connector/" + file, code, mutated}}}, "connector", test, finding}
	}
	return []guard{
		one("a put is not recorded", "write/prepare.go", `w.table.Provenance.Puts != catalog.Written`, never, puts, "got direct writes"),
		one("a rebuilt table counts as new", "catalog/apply_rebuild.go", `c.setProvenance(&next, c.afterRebuild(r, old))`, skip,
			old, "warns of"),
		one("a read trusts a stale view", "read/settle_now.go", `!s.Table.IsSystem()`, never, stale, `got 200 .*"text":("old"|null)`),
	}
}
