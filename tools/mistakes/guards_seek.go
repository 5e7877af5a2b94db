package mistakes

// The rules of pauses and seeks.

func seekGuards() []guard {
	const (
		pause, seek, plan = "connector/catalog/apply_pause.go", "connector/catalog/apply_seek.go", "connector/internal/cluster/seek/seek.go"
		recovery          = "connector/internal/cluster/recovery/recovery.go"
		never, always     = `$code && !$broken`, `($code || $broken)`
		omitted           = "if !$broken {\n$code\n}"

		inFlight, rewinds = "TestPauseFinishesRecordsInFlight", "TestSeekRewindsWithCurrentSettings"
		earlier, skips    = "TestSeekRejectsEarlierOwners", "TestSeekRecordsSkippedOffsets"
		sleeps, mirrored  = "TestSeekWakesSleepingTablets", "TestSeekToMirroredTopic"
	)
	one := func(name, file, code, with, test, finding string) guard {
		return guard{rule{name, []edit{{file, code, with}}}, "connector", test, finding}
	}
	return []guard{
		one("a pause is not a settings version", pause, `if old.Desired == Running`, never, inFlight, "below stored rows"),
		one("a pause is complete before its boundary", pause, `next < k.Readable(p)`, never, inFlight, "below stored rows"),
		one("a paused owner passes the cut", "ingest/owner_cut.go", `offset < cut`, always, inFlight, "the cut is at 100"),
		one("a pause hides Kafka's retention", "ingest/connector_idle.go", `p.End <= p.Next`, always, "TestPauseWarnsOfRetention",
			"want healthy"),
		one("a paused owner overwrites a mirrored commit", "ingest/owner_cut.go", `next == o.start`, never, mirrored,
			"want connector_pausing"),
		one("a seek ignores the group's commit", "ingest/kafka_offsets.go", `p.Source.Partition); ok`, never, mirrored, "has no commit"),
		one("a seek keeps the ledgers", "offsets/source.go", `run > 0`, never, rewinds, "text of events"),
		one("a seek fences no tablet", seek, `c.fenceOwners(&next)`, omitted, earlier, "accepts rows of an earlier run"),
		one("a seek spares a sleeping tablet", "connector/catalog/apply_settings_version.go", `f.Version > 1`,
			`$code && !($broken && c.Run > 0)`,
			sleeps, "accepts rows of an earlier run"),
		one("a seek accepts earlier checkpoints", seek, `next.Life = cmd.Version + 1`, omitted, earlier, "raised a checkpoint"),
		one("a seek accepts earlier truncations", "connector/catalog/apply_sources.go", `cmd.Run != old.Run`, never,
			earlier, "began a truncation"),
		one("a seek moves only some checkpoints", seek, `c.checkpoints.CreateIfAbsent(m.source(connector), m.Next)`,
			"$code\nif $broken {\nbreak\n}", earlier, "the checkpoints add up"),
		one("a seek applies an outdated plan", seek, `old.InForce().Version != cmd.Version`, never,
			"TestSeekRejectsWrongRequests", "want stale"),
		one("a seek keeps the old settings", seek, `next.Run = cmd.Version + 1`,
			"$code\nif $broken {\nnext.Versions = old.Versions\n}", rewinds, "text of events"),
		one("a seek marks no dead letter", "ingest/owner_worker.go", `w.markRepaired(c, repaired)`, omitted, rewinds, "of nyala.replays"),
		one("a seek marks a dead letter early", "ingest/deadletter_rewound.go", `len(repaired) > 0`, never,
			"TestSeekMarksNoLetterForAFencedRow",
			"of nyala.replays"),
		one("a seek keeps unknown schemas final", "ingest/deadletter_unknown_schema.go", `by >= run`, always, "TestAvroCluster",
			"want 930"),
		one("a seek records no gap", "connector/internal/job/gaps/copier.go", `rows.Rows() == 0`, always, skips, "of nyala.gaps"),
		one("a seek does not warn", plan, `p.Reread > 0`, never, rewinds, "plan of a rewind"),
		one("verify forgets the runs before a seek", "connector/verify/seeks.go", `view.Connector(o.Name); ok`, never, skips, "extra row"),
		one("a snapshot forgets the runs before a seek", seek, `span.source(k.Name) == source`, never, sleeps, "offsets of a snapshot"),
		one("a seek keeps tablets awake", "connector/control/sleep.go", `run < current`, never, sleeps, "tablets sleep"),
		one("a recovery trusts the ledger before a seek", recovery,
			`next = min(next, max(t.ledger[c.Source.InRun(k.Run)], t.startsAt(k, table, c.Source)))`,
			"$code\nif $broken {\nnext = max(next, t.ledger[c.Source])\n}", "TestRecoverAfterSeek", "missing records"),
		one("a recovery hides a loss before a seek", recovery, `first < span.Next`, never, "TestRecoverAfterSeek", "missing records"),
	}
}
