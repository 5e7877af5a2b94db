package mistakes

// The limit on awake tablets, and the sleep ahead of the checkpoints that it needs.

func tabletGuards() []guard {
	const (
		awake, sleepLedger = "connector/catalog/awake.go", "connector/catalog/sleep_ledger.go"
		behind, quorum     = "connector/catalog/sleep_behind.go", "TestSleepOnAQuorum"
		never, omitted     = `$code && !$broken`, "if !$broken {\n$code\n}"
		beyond, holds      = "TestBackfillBeyondTabletLimit", "TestTabletLimitHoldsBackOldRanges"
		counts, offsets    = "TestEarlySleepCountsUntilTheCheckpointPasses", "TestOffsetsCoverEarlySleep"
	)
	one := func(name, file, code, with, pkg, test, finding string) guard {
		return guard{rule{name, []edit{{file, code, with}}}, pkg, test, finding}
	}
	return []guard{
		one("ranges are created beyond the tablet limit", "connector/catalog/apply_tables.go", `cmd.Bounded != 0`, never,
			"connector/catalog", holds, "want conflict"),
		one("writes wake tablets beyond the limit", "connector/internal/cluster/router/backfill.go",
			`if command.Bounded == 0 || view.MayWake(t, now)`,
			"if $broken {\ncommand.Bounded = 0\n}\n$code", "connector", beyond, "want the limit"),
		one("a backfill starves other tables", awake, `tables[t.ID] >= t.rangeTablets()`, `($code || $broken)`,
			"connector/catalog", holds, "want done"),
		one("an evicted tablet waits for the checkpoint", "connector/control/sleep.go", `maySleepAhead := l.evictable`, never,
			"connector", beyond, "sleeps ahead of the checkpoint"),
		one("settings start below an early sleep", "connector/catalog/apply_settings_version.go", `run == old.Run`, never,
			"connector/catalog", counts, "after the stored records"),
		one("a range that slept early is dropped", "connector/catalog/archive.go", `t.SleepLedger.Low <= p.Low`, never,
			"connector/catalog", counts, "want table_in_use"),
		one("an early sleep lowers the offsets of another", sleepLedger, `t.RaiseToSleepLedger(held)`,
			"$code\nif $broken {\nclear(held)\n}", "connector/catalog", counts, "after the stored records"),
		one("a snapshot omits an early sleep", "connector/read/ledger.go", `t.RaiseToSleepLedger(s.Nothing)`, omitted,
			"connector", offsets, "a snapshot claims"),
		one("a backup omits an early sleep", "connector/internal/job/backup/snapshot.go", `t.RaiseToSleepLedger(held)`, omitted,
			"connector", offsets, "a backup does not cover"),
		one("a restored copy forgets an early sleep", "connector/internal/job/restore/plan.go", `t.SleepLedger != nil`, never,
			"connector/internal/job/restore", "TestRestoreKeepsEarlySleep", "has forgotten the tablets"),
		one("a minority puts a tablet to sleep", "connector/catalog/sleep.go", `!tablet.HasQuorum(cmd.includes)`, never,
			"connector/catalog", quorum, "want conflict"),
		one("a replica that missed a sleep counts as complete", behind, `!cmd.includes(r.Member)`, never,
			"connector/catalog", quorum, "is not behind"),
		one("a replica that missed a sleep stays behind", "connector/catalog/plan_heal.go", `h.catchUp()`, omitted,
			"connector/catalog", quorum, "want a wake"),
		one("a replica that missed a sleep is served", "connector/internal/cluster/replicas/asleep.go", `t.IsBehind(r.self) != behind`,
			never, "connector", "TestReplicaThatMissedASleep", "offers its stale files"),
		one("a recovery trusts a replica that missed a sleep", "connector/internal/cluster/recovery/recovery.go", `t.Missed == nil`,
			`($code || $broken)`, "connector", "TestRecoveryFromAReplicaThatMissedASleep", "counts as complete"),
		one("a purge spares a replica that missed a sleep", behind, `t.IsBehind(m) ||`, `t.IsBehind(m) && !$broken ||`,
			"connector", "TestPurgeWakesAReplicaThatMissedASleep", "finishes the purge"),
		one("a replica that joins a sleeping tablet counts as complete", "connector/catalog/sleep_move.go",
			`!wasListed || old.Missed.By(r.Member)`, `($code) && !$broken`,
			"connector/catalog", "TestJoiningReplicaIsBehindUntilItHasCopied", "want only the new replica behind"),
		one("a late note vouches for deleted files", "connector/catalog/sleep_move.go", `t.Missed.Joined > cmd.Seen`, never,
			"connector/catalog", "TestJoiningReplicaIsBehindUntilItHasCopied", "want unchanged"),
		one("a replica of a sleeping tablet votes without its files", "connector/control/members.go", `t.IsBehind(r.Member)`, never,
			"connector/control", "TestNewReplicaWaitsForItsFiles", "counts on"),
		one("a tablet compacts while it moves asleep", "store/maintain.go", `sleeps == nil`, `($code || $broken)`,
			"connector/control", "TestTabletKeepsItsFilesWhileItMoves", "rowsets, and has"),
		one("a purge spares an uncompacted tablet", behind, `t.Asleep.Uncompacted`, never,
			"connector", "TestPurgeWakesAnUncompactedTablet", "did not wake"),
		one("a read takes its first view for current", "connector/read/settle_now.go", `told != 0`, `($code || $broken)`,
			"connector/read", "TestReadCoversTabletWokenBeforeIt", "misses an entry"),
		one("a dropped range is deleted under a backup", "connector/internal/cluster/replicas/unplaced.go",
			`r.Tablets.Pinned(store.ID(id))`, never,
			"connector/internal/job/backup", "TestBackupKeepsFilesOfDroppedRange", "the backup failed"),
		one("the directory of a new tablet is not synced", "store/internal/manifest/file.go", `err == nil && f.newDir`, never,
			"store", "TestBulkTabletSyncsNothingBeforeItsFlush", "after a power loss"),
		one("scattered entries delay other tables", "ingest/route_backfill.go", `q.mu.pieces[0].scattered`, never,
			"ingest", "TestScatteredRowsDelayNoOthers", "another table took"),
	}
}
