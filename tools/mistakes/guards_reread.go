package mistakes

// The rules that keep a record from being added to a sum twice.

func rereadGuards() []guard {
	const (
		sums, replay = "connector/catalog/sums.go", "connector/internal/job/replay/sums.go"
		never        = `($code) && !$broken`
	)
	one := func(name, file, code, with, test, finding string) guard {
		return guard{rule{name, []edit{{file, code, with}}}, "connector/internal/job", test, finding}
	}
	return []guard{
		one("a seek rewinds a sum", sums, `at.Next < counted.Next`, never, "TestSumsRejectSeekBack", "want may_count_twice"),
		one("a forced seek adds records in flight again", sums, `p.Next = max(p.Next, cut.beginning(source))`, "if !$broken {\n$code\n}",
			"TestSumsAreExactAboveRestoredCheckpoint", "want may_count_twice"),
		one("a copy of a topic is added again", sums, `slices.ContainsFunc(checked, same)`, never,
			"TestSumsWaitForPositionInRecreatedTopic", "may be a copy"),
		one("two connectors add one topic", sums, `other.Name != connector.Name`, never,
			"TestSumsHaveOneConnectorForEachTopic", "has read topic later"),
		one("a recovery adds copied records again", sums, `return k.Versions[0].beginning(source)`, "if $broken {\nreturn 0\n}\n$code",
			"TestSumsAreNotRewoundBelowRebuild", `got \[8\]`),
		one("a recovery keeps the sources of a sum open", sums, `recovered.Table == t.ID`, never, "TestSumsAreExactAfterRecovery",
			"the other parts twice"),
		one("a replay adds a rewound record", replay, `offset >= checkpoint`, never, "TestSumsAddedDuringRewind", "was rewound"),
		one("a replay overlooks lost claims", replay, `n == 0`, never, "TestSumsRejectReplayAfterLostClaims", "may have lost"),
		one("a load adds a file again", "connector/load/load.go", `l.Again && l.Adds()`, never, "TestSumsCountRepeatedInputOnce",
			"its rows twice"),
	}
}
