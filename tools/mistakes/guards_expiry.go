package mistakes

// The rules of the expiry of rows.

func expiryGuards() []guard {
	const (
		rules, pass = "connector/catalog/expiry.go", "connector/internal/job/erase/expire.go"
		never, rows = `$code && !$broken`, "id of events: got"
	)
	one := func(name, file, code, mutated, test, finding string) guard {
		return guard{rule{"expiry: " + name, []edit{{file, code, mutated}}}, "connector", test, finding}
	}
	const times, record, totals = "ingest/expiry.go", "store/delete_record.go", "n of events: got"
	const backlog, keepDeleted = "TestDeadLetterInABacklogKeepsItsRowFromRestarting", "TestKeepDeletedKnowsEveryDelete"
	return []guard{
		one("a record may have any time", "ingest/internal/convert/convert.go", `p.lacksTime(times)`, `($code || $broken)`,
			"TestImplausibleTimeDeletesNoRow", rows),
		one("a new table has no default bounds", "connector/control/time_bounds.go", `!hasDefaults`, `($code || $broken)`,
			"TestWrongClockDoesNotFreezeARowOfANewTable", "got"),
		one("a delete may have any version", "ingest/internal/convert/time_check.go", `!p.column.IsVersion`, `($code || $broken)`,
			"TestWrongClockDoesNotFreezeARowOfANewTable", "got"),
		one("a delete may have any unit", "ingest/internal/convert/time_bounds.go", `!slices.Contains(s.Key, p.Position)`,
			`($code || $broken)`, "TestTombstoneInSecondsIsReplayedWithItsRow", `got \[1 2 3\]`),
		one("a write adds to an expired row", "store/vector.go", `ok && n < bound`, never,
			"TestRestoredTableRestartsTheSameCounters", "n of copy: got"),
		one("a replay backdates a row", "store/expiry.go", `given.Int < stored.Int`, never, "TestReplayDoesNotBackdateARow", rows),
		one("a put ignores a paused connector", times, `w.CurrentUntil < e.Now`, never, "TestWriteSparesARowWhoseRefreshWaitsElsewhere",
			totals),
		one("a record ignores other connectors", times, `w.Connector != connector`, never, "TestWriteSparesARowWhoseRefreshWaitsElsewhere",
			totals),
		one("a record ignores other partitions", times, `at > unordered`, never, "TestRecordsOfOneRowInTwoPartitionsKeepItsTotal", totals),
		one("a grown topic counts as ordered", "ingest/expiry_order.go", `max(m.Partitions, 1) != p.partitions`, never,
			"TestRecordsOfOneRowInTwoPartitionsKeepItsTotal", totals),
		one("a new connector takes its topic for ordered", "ingest/expiry_order.go", `m.Connector == w.source.Connector`,
			`$code && (m.Partitions != 0 || !$broken)`, "TestNewTableKeepsTheTotalsOfATopicThatHasGrown", "the rows are counted"),
		one("any partitioner counts as ordered", "ingest/expiry_order.go", `!slices.Contains(p.refuted[:], false)`, never,
			"TestRecordsOfOneRowInTwoPartitionsKeepItsTotal", totals),
		one("a wrong clock restarts a row", times, `recorded <= latest`, `($code || $broken)`, "TestRecordWithAWrongClockRestartsNoRow",
			totals),
		one("a write ignores dead letters", times, `e.HeldSince != 0`, never, backlog, totals),
		one("an entry ignores its overflow", "store/expiry.go", `c.overflowed`, never, backlog, totals),
		one("a queued chunk ignores an overflow", "ingest/route_blocks.go", `p.chunk.overflows == p.chunk.owner.overflows.Load()`,
			`($code || $broken)`, backlog, totals),
		one("a pass ignores dead letters", pass, `p.held.Keys == 0`, `$code || $broken`, "TestDeadLetterHoldsOnlyItsRowAndNotForever", rows),
		one("a delete without a row is not recorded", record, `!k.hadRow || k.unseen`, `($code) && !$broken`, keepDeleted, "can come back"),
		one("a claim outlives a delete", record, `until >= since`, never, "TestKeepDeletedCoversADeleteAfterTheClaim", rows),
		one("a direct delete forgets its version", record, `>= 0 && hasRecords(p)`, never, "TestLateVersionStaysOutAfterEveryDelete",
			rows),
		one("any marker hides a deleted row", "store/cell_versions.go", `c.entry.Header.Semantics < batch.FourthSemantics`,
			`($code || $broken)`, "TestLateVersionStaysOutAfterEveryDelete", rows),
		{rule{"expiry deletes a row that was refreshed after its read", []edit{{"connector/internal/job/erase/tablet.go",
			`a, err := s.WriteRows(ctx, uint64(id), erase.Entry())`, `if $broken {
				erase.Expired = store.Cutoff{}
			}
			$code`}}}, "connector", "TestExpirySparesARowThatIsRefreshedDuringThePass", rows},
		{rule{"expiry does not wait for the input", []edit{
			{rules, `s.ConsumedUntil(t.ID); held`, never}, {rules, `held && until < cmd.AsOf`, never},
		}}, "connector", "TestExpiryWaitsForARefreshInKafka", rows},
		{rule{"expiry follows every step of the clocks", []edit{{rules,
			`if at.Now-at.Retention`, `if !$broken && at.Now-at.Retention`}}},
			"connector", "TestExpiryWaitsForTheConfirmationOfAClockJump", rows},
		{rule{"expiry ignores the slowest clock", []edit{{pass,
			`p := &expiryPass{`, `if $broken {
				at = s.Clocks.Times()
			}
			$code`}}}, "connector", "TestExpiryFollowsTheSlowestClock", rows},
		{rule{"expiry skips a tablet that sleeps again", []edit{{pass,
			`found, known := p.known[key]`, `if $broken {
				key.closed = 0
			}
			$code`}}}, "connector", "TestExpiryWakesOnlyTabletsWithExpiredRows", rows},
		{rule{"verify takes every missing row for expired", []edit{{"connector/verify/expiry_times.go",
			`values == nil || c.isOld(values, row)`, `$code || $broken`}}},
			"connector", "TestOnlyExpiredRowsMayBeMissing", `got \d expired`},
	}
}
