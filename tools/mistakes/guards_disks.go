package mistakes

// Full disks, and the retention that does not wait for the input which they keep unread.

func diskGuards() []guard {
	const (
		closing, overtakes = "connector/catalog/plan_closing.go", "TestRetentionOvertakesOnlyForFullDisks"
		always             = `($code || $broken)`
	)
	one := func(name, file, code, with, test, finding string) guard {
		return guard{rule{"disks: " + name, []edit{{file, code, with}}}, "connector/catalog", test, finding}
	}
	return []guard{
		one("retention overtakes the input of an archive", closing, `s.AwaitedArchives(t) == nil`, always, overtakes, "with an archive"),
		one("retention overtakes any lag", closing, `s.SpaceShortage(t.ID) != ""`, always, overtakes, "with one full node"),
		one("a repair fills a node", "connector/catalog/plan_disks.go", `c.fill(h.bytesOf(t)) < repairBelow`, always,
			"TestRepairFillsNoNode", "want 1"),
		{rule{"disks: a full node leaves without draining", []edit{{"connector/internal/node/withdraw.go", `isDrained || n.isOnlyFull()`,
			`($code) && !$broken`}}}, "connector/internal/node", "TestPauseLeavesNoRowBeyondTheCheckpoints", "below the checkpoints"},
	}
}
