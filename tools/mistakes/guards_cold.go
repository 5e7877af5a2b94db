package mistakes

// Guards of cold ranges.

func coldGuards() []guard {
	const never, always, omitted = `($code && !$broken)`, `($code || $broken)`, "if !$broken {\n$code\n}"
	const jobs, client = "connector/internal/job/cold/", "connector/internal/cluster/coldstore/"
	one := func(name, file, code, with, test, finding string) guard {
		return guard{rule{"cold: " + name, []edit{{file, code, with}}}, jobs[:len(jobs)-1], test, finding}
	}
	inStore := func(name, file, code, with, test, finding string) guard {
		return guard{rule{"cold: " + name, []edit{{"store/" + file, code, with}}}, "store", test, finding}
	}
	const kept, proof = "want all of", "TestInventoryProvesOnlyWhatTheReplicaHasReplaced"
	return []guard{
		one("an upload is not read back", client+"objects.go", `return c.verifyOnce(ctx, d, f)`, "if $broken {\nreturn nil\n}\n$code", "TestCorruptUploadIsNotRecorded", "got the problems"),
		one("the other nodes need not read an upload", jobs+"offload.go", `case err == nil:`, `case err == nil || $broken:`,
			"TestUploadThatANodeCannotReadIsNotRecorded", "got the problems|the files were replaced"),
		one("a sweep ignores a replica that is down", jobs+"inventory.go", `v.failure == nil`, always,
			"TestReplacedObjectsStayWhileAReplicaNeedsThem", kept),
		one("a sweep ignores new replicas", jobs+"sweep.go", `!w.surveys[f.tablet].isCurrent(later)`, never,
			"TestSweepStartsOverWhenTheReplicasChange", "is not repeated"),
		one("replaced objects have no grace", jobs+"judge.go", `w.isPurged(f) || g.due <= w.at.Timestamp`, always,
			"TestReplacedObjectsStayForTheGrace", kept),
		one("the grace starts over with each listing", jobs+"judge.go", `!wasReplaced || since > w.at.Timestamp`, always,
			"TestBusyRangeLosesItsGarbageOnTime", "want none of"),
		one("dropped objects have no grace", jobs+"judge.go", `t.IsDue(w.at)`, always,
			"TestDroppedRangesAndTablesAreDeletedAfterTheGrace", kept),
		one("unknown folders are ignored", jobs+"judge.go", `w.view.Stages(f.tablet)`, always, "TestUnknownObjectsStayAndAreReported", "has 3"),
		one("strays are forgotten", jobs+"judge.go", `w.remembered.strays[key]`, never, "TestObjectsOfALostHistoryStay", kept),
		one("a tombstone covers strays", jobs+"judge.go", `w.remembered.strays[keyOf(f, o.name)]`, never,
			"TestUnknownObjectsStayAndAreReported", kept),
		one("a lost history is taken for garbage", jobs+"judge.go", `w.known.AwaitsMarks()`, never, "TestObjectsOfALostHistoryStay", kept),
		one("an upload needs no claim", jobs+"replica.go", `return s.claim(ctx, q.To)`, "if $broken {\nreturn nil\n}\n$code",
			"TestObjectsOfALostHistoryStay", kept),
		one("a purge ignores unknown objects elsewhere", jobs+"purge.go", `known.Unknown.Count > 0`, never,
			"TestUnknownObjectsStayAndAreReported", "want an incomplete purge"),
		one("a foreign token is accepted", jobs+"owner.go", `if known.Disputed {
			return 0,`, "if $broken {\nreturn known.NewestToken() + 9, nil\n}\n$code", "TestCopyWithTheSameAddressesDeletesNothing", kept),
		one("a copy at other addresses claims", jobs+"site.go", `known.Home.Overlaps(own)`, always,
			"TestCopyAtOtherAddressesDeletesNothing", "want a purge that stops"),
		one("a copy without a claim stops the original", jobs+"owner.go", `now.IsUnclaimed()`, never,
			"TestCopyFromBeforeTheFirstClaimLeavesTheOriginalAlone", "got another cluster with this cluster.s id"),
		one("a sign of life is ignored", jobs+"takeover.go", `answer.text == question`, never,
			"TestCopyAtOtherAddressesDeletesNothing", "want a rejected claim"),
		one("a new claim deletes at once", jobs+"owner.go", `left > 0`, never, "TestPurgeInACopiedClusterDeletesNothing",
			"want a purge that stops"),
		one("an empty location is accepted", jobs+"owner.go", `written.Number > 0`, never, "TestEmptyLocationGetsNoFiles", "got the problems"),
		one("a purge skips cold storage", "connector/internal/job/erase/purge.go", `r.remains("%s", what)`, omitted,
			"TestPurgeDeletesTheObjectsOfItsRows", "got"),
		one("an incomplete backup passes for a complete one", "connector/internal/job/backup/run.go", `len(m.Lacks) == 0`, always,
			"TestBackupLacksOnlyTheDamagedTable", "got status 0"),
		one("an outage is taken for damage", "connector/internal/job/backup/damage.go", `problem == ""`, never,
			"TestBackupFailsWithoutColdStorage", "got"),
		one("a waiting tablet is omitted for engines", "connector/live/waiting.go", `!ok || t.Table != p.Table.ID`, `$code || $broken`,
			"TestEnginesLoadATableWhileAWriteWaits", "hide the waiting tablet"),
		{rule{"cold: an object that is out of reach is given up", []edit{
			{jobs + "drop_rowset.go", `problem == ""`, never},
			{jobs + "drop_rowset.go", `!errors.Is(err, place.ErrVersionsHidden)`, never}, // the listing of a directory fails too
		}}, jobs[:len(jobs)-1], "TestDropRowSetRejectsWhatIsNotCertainlyLost", "got status 0"},
		{rule{"cold: a read from before a loss lacks its rows", []edit{
			{"connector/catalog/lost_rows.go", `next.Forgotten = max(next.Forgotten, c.now)`, omitted},
			{"store/give_up.go", `s.horizon = r.Timestamp`, omitted},
		}}, jobs[:len(jobs)-1], "TestDroppedRowSetIsAGapAndTheTableWorksAgain", "got status 0"},
		one("a replica that has ignored a rowset keeps its own rows", "store/commit.go", `t.differsWithoutRowSet()`, never,
			"TestDropRowSetWhileApplyWaits", "has copied the tablet"),
		one("a load from cold storage has the dead rows", "store/internal/disk/dead_rows.go", `!d.AnyDeadBy(at)`, always,
			"TestColdRowsAreLoadedAfterTheirOnlyReplicaIsLost", "got|table saved has"),
		inStore("a backup has only the stubs", "image.go", `rowSet.IsCold()`, never, "TestImageHasTheRowsOfColdRowSets", "got|panic"),
		inStore("a rowset that was given up after the tablet opened is read", "give_up.go", `s.anyCold != nil`, never,
			"TestRowSetThatWasGivenUpAfterOpeningIsNotRead", "a scan has"),
		inStore("a later rowset is garbage", "cold_inventory.go", `manifest.LogIndexOf(id) <= i.Durable`, always, proof, "a later rowset"),
		inStore("an id is taken for an index", "cold_inventory.go", `!i.Lists(name)`, `$code && (!$broken || id <= i.Durable)`, proof,
			"a second output"),
		inStore("an object that a scan reads is garbage", "cold_inventory.go", `!slices.Contains(i.InUse, id)`, always, proof, "by a scan"),
		inStore("a late Offload is applied", "offload.go", `s.Wakes > c.wakes`, never, "TestOffloadIsRejectedWhenItIsStale", "got"),
		inStore("writes are proposed during an outage", "cold_wait.go", `!looksUpKeys(entry)`, always, "TestApplyWaitsForColdStorage", "would propose"),
	}
}
