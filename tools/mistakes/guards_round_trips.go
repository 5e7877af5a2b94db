package mistakes

// Guards of the requests that save a round trip, or share one.

func roundTripGuards() []guard {
	const (
		writes, early = "connector/write/leased.go", "raftlog/early_commit.go"
		stale, quorum = "TestWritesFollowChangesThatTheirNodeMissed", "TestOnlyAQuorumCommitsOnArrival"
	)
	never := func(name, file, code, pkg, test, finding string) guard {
		return guard{rule{name, []edit{{file, code, `$code && !$broken`}}}, pkg, test, finding}
	}
	return []guard{
		never("a lease ends without fences", "connector/internal/cluster/system/lease.go", `tablet.Table == table`, "connector", stale,
			"stale write"),
		never("a stale put passes a fence", writes, `!accepted`, "connector", stale, "stale write"),
		never("a put to a dropped table is acknowledged", writes, `isDropped(now, w.table.ID, w.onlyRange)`, "connector", stale,
			"stale write"),
		never("a write begins with stale terms", "connector/catalog/apply_writers.go", `cmd.Terms != ""`, "connector", stale,
			"stale write"),
		never("a fenced put does not start again", writes, `errors.Is(err, ingest.ErrFenced)`, "connector", "TestRequestStartsAgain",
			"got the steps"),
		never("a partly written put starts again", writes, `errors.Is(err, ingest.ErrMayBePut)`, "connector",
			"TestRequestDoesNotStartAgain", "got the steps"),
		never("a put that a rebuild has copied starts again", writes, `rebuiltSince(now, w.view)`, "connector",
			"TestUnconfirmedPutHasAnUnknownOutcome", "want an unknown outcome"),
		{rule{"entries are joined before all nodes can apply them", []edit{{"store/joined.go", `t.manager.options.Joins()`,
			`($code || $broken)`}}}, "connector/internal/connectors", "TestNodesShareEntries", "cannot apply joined ones"},
		{rule{"joined proposals all get the first result", []edit{{"raftlog/gather.go", `return g.sm.(Joiner).Split(result, count)`,
			`if results := g.sm.(Joiner).Split(result, count); $broken {
				return [][]byte{results[0], results[0], results[0]}[:count]
			}
			$code`}}},
			"raftlog", "TestJoining", "got the result of"},
		never("two of four voters commit", early, `len(voters) > 3`, "raftlog", quorum, "applied on arrival"),
		never("a nonvoter commits", early, `!slices.Contains(voters, to)`, "raftlog", quorum, "applied on arrival"),
	}
}
