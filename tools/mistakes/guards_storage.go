package mistakes

// The rules of deletion files, the sweep and the throttle.

func storageGuards() []guard {
	const (
		never, omitted    = `$code && !$broken`, "if !$broken {\n$code\n}"
		unreadable, wrong = "TestUnreadableDeletionsReviveNoRow", "want an error for the deletion file"
	)
	one := func(name, file, code, with, test, finding string) guard {
		return guard{rule{name, []edit{{"store/" + file, code, with}}}, "store", test, finding}
	}
	return []guard{
		one("a deletion file is not synced", "internal/disk/deletion_file.go", `w.err = w.out.Sync()`, omitted, "TestModel", `\.deletions`),
		one("a compaction forgets unflushed deletions", "internal/disk/carry.go", `output.Recent.Set(outputRow, at)`, omitted,
			"TestDeletionsDuringCompaction", `got "0=0`),
		one("a compaction forgets a truncation", "internal/disk/carry.go", `d.Recent.Truncate(truncated)`, omitted,
			"TestTruncationWhileCompacting", "got deletions at"),
		one("an idle manifest passes unflushed deletions", "idle.go", `d.Recent.AnyBy(deletion.EndOfTime)`, never,
			"TestIdleManifestWaitsForDeletions", "only in memory"),
		one("a scan ignores unreadable deletions", "scan_disk.go", `failed != nil`, never, unreadable, wrong),
		one("a lookup ignores unreadable deletions", "lookup.go", `return dead.Err`, "if $broken {\nreturn nil\n}\n$code",
			unreadable, wrong),
		one("the lookups that need the disk are skipped", "lookup.go", `len(left) > 0`, never,
			"TestLookupsOfAnEntryWaitForTheDiskTogether", "deleted 0 rows"),
		one("a compaction ignores unreadable deletions", "internal/disk/inputs.go", `c.Err != nil`, never, unreadable, wrong),
		one("the files of an uncertain manifest are deleted", "copy.go", `t.files.List(fresh.files, err)`, omitted,
			"TestFilesOfAnUncertainManifestStay", "not exist"),
		one("files are deleted during a copy", "tablet.go", `t.files.LeaseCopy(s.files)`, omitted,
			"TestCopyOutlastsCompactions", "was compacted"),
		one("a purge keeps keys in the manifest", "internal/manifest/file.go", `f.size == f.full`, `($code || $broken)`,
			"TestPurgeRemovesKeysFromTheManifest", "still has the purged key"),
		one("writes never stall", "throttle.go", `t.isStalled(&s)`, never, "TestCompactionBehind", "want stalled"),
		one("expanding writes do not wait for the flush", "throttle.go", `t.awaitsFlush()`, never,
			"TestExpandingWritesWaitForTheFlush", "want the write to wait"),
		one("spilled values are not verified", "internal/spill/file.go", `got != v.sums[row]`, never,
			"TestDamagedSpillFileStopsTheTablet", "went unnoticed|and the document"),
		one("a merge returns a file's whole batch for a part of it", "internal/ordered/merge.go", `len(t.refs) == first.Rows`, `($code || $broken)`,
			"TestMergeIsASort", "got"),
		one("a tried scan reads a column index", "scan_disk.go", `next-first > shortScanRows`, never,
			"TestTriedScanOfALongRangeReadsNoIndex", "has read"),
	}
}
