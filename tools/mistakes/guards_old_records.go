package mistakes

// The rules that keep old records from replacing newer rows, or from being stored twice.

func oldRecordGuards() []guard {
	const (
		reread, position = "connector/internal/cluster/reread", "connector/internal/cluster/position"
		newer, keys      = "connector/internal/job/replay/newer.go", reread + "/keys.go"
		deletes          = "connector/internal/job/replay/left_deletes.go"
		original         = "ingest/position_original.go"
		never            = `($code) && !$broken`
	)
	one := func(name, file, code, with, pkg, test, finding string) guard {
		return guard{rule{name, []edit{{file, code, with}}}, pkg, test, finding}
	}
	return []guard{
		one("a replay replaces a newer row", newer, `catalog.Micros(k.written) >= letter.produced`, never, reread,
			"TestReplayFindsANewerRowInAFile", "Replayed 0"),
		one("a replay replaces a newer dead letter", newer, `letter.precedes(known.last)`, never, reread,
			"TestReplayAppliesTheDeadLettersOfAKeyInTurn", "0 would become rows"),
		one("a replay takes its own versioned row for a newer one", newer, `len(l.advances) > 0`, never, reread,
			"TestReplayAppliesTombstonesBetweenVersionedRows", `got \[1\|v2`),
		one("a row overtakes its left tombstone", deletes, `d.keys[id] = true`, "if !$broken {\n$code\n}", reread,
			"TestRowStaysBehindItsLeftTombstone", `got \[\]`),
		one("a row overtakes a tombstone that its tablet has rejected", deletes, `len(rejected) == 0`, `$code || $broken`, reread,
			"TestRowStaysBehindATombstoneThatItsTabletRejects", `got \[\]`),
		one("a row overtakes a tombstone before the selected offsets", deletes, `r.request.earlier == nil`, `$code || $broken`, reread,
			"TestRowStaysBehindATombstoneBeforeTheSelectedOffsets", `got \[2\|v1\]`),
		one("a replay forgets left tombstones", deletes, `d.keys[k.id] || d.isFull()`, `($code) && (d.keys[k.id] || !$broken)`, reread,
			"TestRowsStayBehindMoreTombstonesThanAReplayRemembers", `got \[1\|v2\]`),
		one("a claim replaces a row that was written since", "store/delete_record.go", `trace.written >= since`, never, reread,
			"TestReplayLeavesARowThatIsWrittenAfterItsClaim", "row_is_newer"),
		one("a seek stores a second key", keys, `!replacesIt`, never, reread, "TestSeekRejectsASecondKey", "is accepted"),
		one("an unexamined connector stores a second key", reread+"/key_settings.go", `then[i] != now[i]`, never, reread,
			"TestSeekIsRejectedIfItsRecordsCannotBeFetched", "is accepted"),
		one("a rewound connector gets another unit", "connector/internal/cluster/definition/starts.go", `len(c.yetToRepeat()) > 0`, never,
			reread, "TestUnitIsNotCorrectedAfterARewind", "is accepted"),
		one("a new connector starts at the commit of another", "ingest/group_assign.go", `c.isNew && s.options.Run == 0`, never, reread,
			"TestNewTableGetsTheKeysOfACorrectedUnit", "corrected"),
		one("a mirror that was empty is counted", original, `!w.mayBeCopy`, `($code) || $broken`, position,
			"TestSumStopsAtAMirrorThatAppearsLater", "want the remedy"),
	}
}
