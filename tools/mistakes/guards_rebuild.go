package mistakes

// Guards of renames and rebuilds.

func rebuildGuards() []guard {
	const (
		state, blocks = "connector/catalog/apply_rebuild.go", "connector/catalog/conflicts.go"
		pass, settle  = "connector/internal/job/rebuild/pass.go", "connector/read/settle_now.go"
		fed, stops    = "TestRebuildWhileFed", "TestRebuildStopsBeforeTheSwap"
		keeps, steps  = "TestRebuildKeepsWritesAndReplaysApplied", "TestRebuildCommands"
		writes        = "connector/catalog/rebuild_writes.go"
		pauses        = "TestPauseOfDirectWrites"
		never, skip   = `$code && !$broken`, `if !$broken { $code }`
	)
	one := func(name, file, code, mutated, test, finding string) guard {
		return guard{rule{"rebuild: " + name, []edit{{file, code, mutated}}}, "connector", test, finding}
	}
	return []guard{
		one("the final pass precedes the cut", state, `!k.AtCut(c.checkpoints.Get)`, never, steps, "advance_rebuild"),
		one("a replaced leader sets the progress", state, `rebuild.Pass != cmd.From`, never, steps, "advance_rebuild"),
		one("a replaced owner raises a checkpoint", state, `moved.Life = version.Version`, skip, steps, "raise_checkpoints"),
		one("a connector resumes before the swap", blocks, `r.Pass.Cut`, never, fed, "was resumed"),
		one("a cancel leaves connectors paused", state, `SetDesired{Connector: name, Desired: Running}.apply(c)`, skip, stops, "want 141"),
		one("replaced rows stay", "connector/internal/job/rebuild/rebuilder.go", `Inserting: p.Number == 0`, `$code || $broken`,
			"TestRebuildSurvivesItsLeaders", "the copy has 4 rows"),
		one("all connectors are sampled in one Kafka cluster", "connector/internal/job/rebuild/plan.go", `o.Kafkas.SamplerOf(k)`,
			`o.Kafkas.SamplerOf(map[bool]configs.Connector{false: k, true: next.Connectors[len(next.Connectors)-1]}[$broken])`,
			"TestRebuildSamplesEachConnectorsKafka", "would differ"),
		one("rows collide", pass, `rows != p.Rows && !collided`, never, stops, "rows collide"),
		one("integers wrap around", "connector/internal/job/rebuild/convert.go", `v.Int<<unused>>unused == v.Int`, `$code || $broken`,
			stops, "do not convert"),
		one("the history expires", "connector/catalog/apply_holds.go", `at = s.Rebuild.held()`, skip, steps, "history"),
		one("shares have one source", pass, `endOfCopy.Source.Partition + 1 + int32(i)`, `map[bool]int32{false: $code}[$broken]`,
			"TestAllNodesCopy", "the copy has"),
		one("direct writes continue", blocks, `return s.Conflict(JobWrite, table)`, `if $broken { return "" }; $code`, pauses,
			"begin_write"),
		one("an upgrade lets writes into a fenced rebuild", writes, `s.Rebuild.AcceptsWrites`, `($code || $broken)`, pauses, "begin_write"),
		one("a pause keeps the epoch of puts", state, `cmd.To.Writes.Paused`, never, pauses, "does not fence"),
		one("the final pass needs no pause", writes, `to.Final && !r.Pass.Writes.Paused`, never, pauses, "advance_rebuild"),
		one("the final pass precedes the end of a write", writes, `(!continues || outlastsPass)`, never, pauses, "advance_rebuild"),
		one("a pass stays final after writes resume", writes, `next.Pass.AfterCut, next.Pass.Final = false, false`, skip, pauses,
			"Final:true.*Resumed:1"),
		one("writes resume after the markers", writes, `!p.Closing`, `($code || $broken)`, "TestPauseEnds", "sequence=1 with"),
		one("a put resends its applied rows", "connector/write/switch.go", `rows.Keep(p.left)`, skip,
			"TestPutContinuesAfterTheFenceOfAPause", `"returned":.*"id":[2-6],"n":2`),
		one("replays are applied again", "connector/internal/job/replay/rebuild.go", `ok && open.predates(row, t)`, never,
			keeps, "replay: got"),
		one("a replay follows the final pass", "connector/internal/job/replay/rebuild.go", `view.Swapping(table)`, never,
			keeps, "a replay during"),
		one("a claim stays open", "connector/internal/job/rebuild/rebuilder.go", `if err := s.replayer.Finish(`,
			`if $broken { break }; $code`, "TestRebuildFinishesAnInterruptedReplay", "were being replayed"),
		one("an owner routes by name", "connector/internal/cluster/router/bound.go", `table != b.name`, `$code || $broken`, fed,
			"an owner from before"),
		one("users read the hidden table", "connector/read/settle.go", `catalog.IsHidden(table)`, never, fed, "hidden table is readable"),
		one("time travel finds a partial copy", state, `next.Forgotten = next.Rebuilt.At`, skip, fed, "before the swap"),
		one("an old tablet reads as empty", "connector/read/rebuild.go", `s.Table.Rebuilt.At == 0`, `$code || $broken`,
			fed, "before the swap"),
		one("a lagging node reads the old table", settle, `s.View.Rebuilding(table)`, never,
			"TestReadDuringRebuildAsksTheCatalog", "did not pass"),
		one("an export appends the copy", "connector/export/lake/steps.go", `a.last.Schema < a.snapshot.FirstSchema`, never,
			"TestExportFollowsRebuild", "every row twice"),
	}
}
