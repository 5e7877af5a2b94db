package mistakes

// Guards against incorrect clocks on nodes and producers.

func clockGuards() []guard {
	const clock, retention = "connector/internal/cluster/clustertime/clock.go", "connector/catalog/retention_clock.go"
	return []guard{
		{rule{"a node stamps with its own clock", []edit{{clock,
			`m.wall = c.medianLocked(own)`, `$code
			if $broken {
				m.wall = own
			}`}}}, "connector", "TestOneWrongClockStampsNothing", "has a timestamp that is off|ahead: got 200"},
		{rule{"timestamps follow every step of the clocks", []edit{{clock,
			`first := !m.agreed && m.base == 0`, `$code || $broken`}}},
			"connector", "TestClockAheadOnTheOnlyNodeDropsNothing", "has a timestamp that is off"},
		{rule{"timestamps do not wait for the catalog's log", []edit{{"connector/internal/cluster/clocks/clocks.go",
			`g != nil && !g.Replaying()`, `$code || $broken`}}},
			"connector", "TestTimestampsResumeFromTheLogAfterASlowElection", "has a timestamp that is off"},
		{rule{"timestamps that are ahead stop advancing", []edit{{clock,
			`func slowed(span int64) int64 {`, `$code
			if $broken {
				return 0
			}
			`}}}, "connector", "TestTimestampsThatAreAheadKeepRunning", "as of .*: got"},
		{rule{"retention follows every step of the clocks", []edit{{retention,
			`if t.Retain > 0 && at.Now-at.Retention`, `if !$broken && t.Retain > 0 && at.Now-at.Retention`}}},
			"connector", "TestRetentionAfterAnOutageWaitsForConfirmation", "expired before the confirmation"},
		{rule{"one clock that is behind stops retention", []edit{{"connector/control/clocks.go",
			`l.Clock = 0`, `if !$broken {
				$code
			}`}}}, "connector", "TestOneLateClockDoesNotStopRetention", "got 1 offsets"},
		{rule{"a floor that is ahead stays", []edit{{retention,
			`if t.floorAbove(max(at.Now, at.Retention))`, `$code && !$broken`}}},
			"connector", "TestFloorThatIsAheadIsLowered", "want 3"},
		{rule{"records are skipped while the floor is ahead", []edit{{retention,
			`return t.floorAbove(now)`, `$code && !$broken`}}},
			"connector", "TestRecordsWaitWhileTheFloorIsAhead", "1 records were skipped"},
		{rule{"reads keep a closed tablet awake", []edit{{"store/idle.go",
			`if s.Closed > s.durable.Index`, `$code && !$broken`}}},
			"connector", "TestRetentionAfterAnOutageWaitsForConfirmation", "got 2 offsets"},
		{rule{"records keep an expired range awake", []edit{{"connector/internal/cluster/router/range_gate.go",
			`if !t.Closing(at)`, `$code || $broken`}}},
			"connector", "TestStuckProducerDoesNotStopRetention", "has kept rows for"},
	}
}
