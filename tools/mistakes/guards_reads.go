package mistakes

// Guards of reads without log entries.

func readGuards() []guard {
	const (
		index, pkg       = "raftlog/read_index.go", "connector/internal/cluster/system"
		history, promise = "TestGetsAndPutsAreLinearizable", "TestPromiseSurvivesItsLeader"
		skip, repeatable = `if !$broken { $code }`, "is not repeatable"
	)
	one := func(name, file, code, with, test, want string) guard {
		return guard{rule{name, []edit{{file, code, with}}}, pkg, test, want}
	}
	return []guard{
		one("a leader serves reads without confirmation", index, `missing <= 0`, `$code || $broken`,
			"TestIsolatedLeaderConfirmsNoRead", "confirmed a read"),
		one("a read does not wait for stamped entries", index, `g.mu.completed < stamped`, `$code && !$broken`, history, repeatable),
		one("a tablet's leader breaks its promise", "store/promise.go", `t.stamped.Raise(at)`, skip, promise, repeatable),
		one("the catalog's leader breaks its promise", "connector/catalog/apply_promise.go", `c.promised.Raise(at)`, skip, promise, repeatable),
		{rule{"a new leader ignores the reservation", []edit{{"internal/reserve/reserve.go", `term != s.Term`, `$code && !$broken`}}},
			"store", "TestReservationOutlastsARestart", "in a later term"},
		{rule{"a restart forgets the reservation", []edit{{"store/manifest_state.go", `s.reserved = m.Reserved`, skip}}}, "store",
			"TestReservationOutlastsARestart", "in a later term"},
	}
}
