package mistakes

// The rules of deletes, purges and archives.

func eraseGuards() []guard {
	const (
		erase, lake   = "connector/internal/job/erase/", "connector/export/lake/"
		never, always = `$code && !$broken`, `($code || $broken)`
		omitted       = "if !$broken {\n$code\n}"

		noBytes, left   = "TestPurgeLeavesNoBytes", "still has purged values"
		spares, archive = "TestDeleteSparesRowsWrittenAfterItsRead", "TestArchiveHasARangeBeforeItIsDropped"
		lists, expire   = "TestPurgeListsWhatRemains", "TestDeadLettersExpire"
		remnants, stays = "TestPurgeByValueRemovesVersionsThatNoLongerMatch", "never happens that the dead row has left"
		deadline        = "TestFewDeadRowsLeaveByTheirDeadline"
	)
	one := func(name, file, code, with, test, finding string) guard {
		return guard{rule{name, []edit{{file, code, with}}}, "connector", test, finding}
	}
	return []guard{
		one("a delete takes a newer row in memory", "store/erase.go", `m.InsertTime(row1-1) <= asOf`, always, spares, "want 2 rows"),
		one("a delete takes a newer row in a file", "store/internal/disk/keys.go", `inserted[0] <= asOf`, always, spares, "want 2 rows"),
		one("a delete misses a replaced row", erase+"tablet.go", `a.Rows < len(d.keys)`, never, spares, "want 2 rows"),
		one("a purge ignores dead rows", erase+"tablet.go", `err == nil && d.Purge && !d.holds`, never, noBytes, left),
		one("a purge rewrites no file", "store/purge.go", `mustPurge(s.purge, d, s.saved.Horizon)`, never,
			"TestPurgeOfAnEarlierVersion.*", left),
		one("a purge exempts the files of its earlier keys", erase+"exempt.go", `d.exempt != nil`, never,
			"TestPurgeRewritesOnlyFilesWithVersionsOfItsRows", left),
		one("a purge forgets the tablets of an unfinished one", "connector/catalog/purge_scope.go", `s.anyPurgeDue()`, never,
			"TestPurgeOpensOnlyTabletsThatCanHaveItsRows", left),
		one("a purge by value keeps remnants", erase+"remnants.go", `!r.byValue(of)`, always, remnants, left),
		one("a purge by value exempts remnants", erase+"exempt.go", `remnants.Horizon != 0`, never, remnants, left),
		one("a purge by value keeps an export's deleted rows", lake+"purge.go", `p.DropsDeleted(tablet)`, never,
			"TestPurgeByValueRemovesDeletedRowsFromExports", left),
		one("a few dead rows stay forever", "store/internal/policy/policy.go", `hasAgedRows(oldest, p.Horizon)`, never, deadline, stays),
		one("dead rows stay in a sleeping tablet", "connector/catalog/sleep.go", `tablet.Asleep.hasAgedRows(horizon)`, never, deadline,
			stays),
		one("dead rows stay in the manifest", "store/compact_commit.go", `d.AnyDeadBy(commit.compact.horizon)`, never,
			"TestDeadRowsLeaveTheLogAndTheManifest", left),
		one("overdue dead rows are healthy", "connector/internal/status/dead_rows.go", `overdue > 0`, never,
			"TestOverdueDeadRowsAreUnhealthy", "want healthy false"),
		one("a purge keeps temporary files", "store/internal/disk/directory.go", `writing(manifest.LogIndexOfFile(name))`, always, noBytes, left),
		one("a purge keeps cached pages", "store/rowset/handle.go", `h.pages.slots.Drop()`, omitted,
			"TestPurgeEmptiesThePageCache", "cache still has"),
		one("a purge keeps spare files", erase+"cleaner.go", `homes = append(homes, home)`, omitted, noBytes, left),
		one("a purge recycles log segments", "raftlog/wal/retire.go", `w.mu.retired = w.mu.nextSlot`, omitted, noBytes,
			left+"|not ready because of the purge"),
		one("a purge keeps dropped ranges", "connector/catalog/apply_purge.go", `!cmd.Forget`, always, noBytes, left),
		one("a purge keeps old snapshots", lake+"snapshot.go", `a.Purge != nil`, never, noBytes, left),
		one("a purge keeps archived rows", lake+"archive.go", `a.purged[id]`, never, noBytes, left),
		one("a node serves before it has purged", erase+"cleaner.go", `missed && waits != ""`, never, noBytes, "serves rows before"),
		one("a purge ignores the checkpoints", erase+"reread.go", `checkpoint >= next`, always, lists, "may read the records again"),
		one("a dead letter is deleted before its checkpoint", erase+"tablet.go", `offset >= next`, never, lists, "at or after"),
		one("one node's file expires dead letters", erase+"server.go", `l.RetainLetters == retain`, always, expire, "offset of"),
		one("a range is dropped before its export", "connector/catalog/archive.go", `!s.hasRange(t, l, p)`, never, archive,
			"sleep|dropped"),
		one("an edit deletes an archive", lake+"archive.go", `wasArchive && !a.KeepDropped`, never, archive, "keep_dropped"),
	}
}
