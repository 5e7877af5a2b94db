package mistakes

// Guards of the cache of groups, and of the extremes that manifests decide.

func groupGuards() []guard {
	const (
		pieces, lookUp = "store/pieces.go", "connector/read/aggregate_cache.go"
		never, omitted = `$code && !$broken`, "if !$broken {\n$code\n}"
		model, differs = "TestRepeatedAggregatesFollowAModel", ": got "
	)
	one := func(name, file, code, with, test, finding string) guard {
		return guard{rule{name, []edit{{file, code, with}}}, "connector/read", test, finding}
	}
	return []guard{
		one("cached groups keep dead rows", pieces, `piece.IsFinal && d.AnyDeadBy(s.at)`, never, model, differs),
		one("cached groups have rows that are newer than the read", pieces, `d.Summary.LastInsert <= s.at`, `($code || $broken)`,
			"TestEarlierReadDoesNotFindLaterGroups", differs),
		one("cached groups of a sleeping tablet serve earlier reads", lookUp, `scan.at < int64(t.Asleep.Last)`, `($code && !$broken)`,
			"TestEarlierReadDoesNotFindLaterGroups", differs),
		one("cached groups outlast a wake", lookUp,
			`place.version.Closed, place.version.Wakes, place.version.Last = t.Asleep.Closed, t.Wakes, int64(t.Asleep.Last)`, omitted,
			"TestRefreshOfAHistoryOpensNoSleepingTablet", differs),
		one("cached groups ignore the bounds that cut them", "connector/read/question.go",
			`subtle.XORBytes(all.version[:], all.version[:], q.bounds[i].version[:])`, omitted, model, differs),
		one("a cached merge outlasts its members", "connector/read/aggregate_sink.go", `!containsAll(members, earlier.Members)`,
			`($code && !$broken)`, "TestMergeOfManyGroupsFollowsChanges", differs),
		one("a read refills the groups after a purge", "connector/internal/groupcache/cache.go", `a.clears != c.mu.clears`,
			`($code && !$broken)`, "TestReadInFlightDoesNotRefillAClearedCache", "bytes in the cache"),
		one("a dead row is an extreme", "store/pieces_extremes.go", `d.AnyDeadBy(at)`, `($code && !$broken)`, model, differs),
	}
}
