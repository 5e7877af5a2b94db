package mistakes

// What a Raft group must not do after its log has failed.

func failedLogGuards() []guard {
	one := func(name, file, code, with, test, finding string) guard {
		return guard{rule{"a failed group " + name, []edit{{"raftlog/" + file, code, with}}}, "raftlog", test, finding}
	}
	return []guard{
		one("applies the entries after an unreadable one", "machine.go", `failed != nil`, `$code && !$broken`,
			"TestRule18NothingIsApplied", "the state is"),
		one("acknowledges an entry that it has not applied", "propose.go", `err, _ = future.Response().(error)`, "if !$broken {\n$code\n}",
			"TestRule18UnappliedEntryHasNoResult", "want ErrUnknown"),
		one("truncates its log at an unreadable entry", "store.go", `failed != nil`, `$code && !$broken`,
			"TestRule18NothingIsTruncated", "the log ends at"),
		one("claims a shorter log", "store.go", `err != nil && err != wal.ErrNotFound`, `$code && !$broken`,
			"TestUnreadableLastEntry", "still running"),
		{rule{"a failed group is not reported after its restart", []edit{{"connector/internal/cluster/replicas/replicas.go",
			`running != nil && logErr != nil`, `$code && !$broken`}}},
			"connector/internal/node", "TestUnreadableLogIsReportedUntilItIsReplayed", "does not name the error"},
	}
}
