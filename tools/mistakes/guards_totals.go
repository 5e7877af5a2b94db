package mistakes

// Guards of the verification of totals.

func totalGuards() []guard {
	never := func(name, file, code, test, finding string) guard {
		return guard{rule{name, []edit{{"connector/verify/" + file, code, `$code && !$broken`}}}, "connector/verify", test, finding}
	}
	return []guard{
		never("verify ignores totals", "letters.go", `right && r.combines`, "TestVerifyNamesWrongTotals", "other total"),
		never("verify adds a record that overflowed", "run.go", `r.overflows.has(&d, b, i)`, "TestVerifyOverflows", "extra dead letter"),
		never("verify orders the upserts and merges of different partitions", "totals.go", `k.unordered && k.sets`,
			"TestTotalsAgainstEveryOrder", "possible are"),
		never("verify skips the changes of totals", "total_changes.go", `r.combines && lacksRecords`, "TestVerifyChangesOfTotals",
			"right changes"),
		never("verify adds a record that a tablet had before the interval", "interval.go", `offset < t.first.hadBelow(id)`,
			"TestVerifyChangesSkipEarlierRecordsOfOtherTablets", "right changes"),
		never("verify starts an interval before the records that Kafka has", "interval.go", `between.First < s.wanted.First`,
			"TestVerifyChangesOfTotals", "right changes"),
		never("verify passes although it checked nothing", "checked.go", `matched == 0 && leftOut`,
			"TestVerifySaysThatNothingWasChecked", "want nothing_checked"),
	}
}
