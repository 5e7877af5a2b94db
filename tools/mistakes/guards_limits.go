package mistakes

// Guards for an accurate status, for the limits on HTTP clients, and against secrets in errors.

func limitGuards() []guard {
	const (
		disk    = "TestFailingDiskWorkIsUnhealthy"
		missing = `the status does not report`
		conns   = "connector/internal/http/conns"
	)
	skip := func(file, statement string) []edit { return []edit{{file, statement, "if !$broken {\n$code\n}"}} }
	return []guard{
		{rule{"failing flushes are not reported", skip("store/maintain.go", `t.attempted(WorkFlush, err)`)}, "connector", disk, missing},
		{rule{"failing compactions are not reported", skip("store/compact_schedule.go", `t.attempted(WorkCompact, err)`)},
			"connector", disk, missing},
		{rule{"a rejected login is not reported", skip("ingest/connector_retries.go", `c.attempted(WorkLogin, detail, err)`)},
			"connector", "TestRejectedLoginIsUnhealthy", missing},
		{rule{"a failing dead letter topic is not reported", skip("ingest/deadletter_topic.go", `l.owner.attempted(WorkDeadLetter, err)`)},
			"connector", "TestMissingDeadLetterTopicIsUnhealthy", missing},
		{rule{"a failing export stays a note",
			[]edit{{"connector/internal/job/exporter/status.go", `failing >= status.FailingLimit && !lacksWriter`, `$code && !$broken`}}},
			"connector", "TestFailingExportIsUnhealthy", missing},
		{rule{"starved nodes pass leaderships to each other",
			[]edit{{"raftlog/handover.go", `p.starved.Load()`, `($code && !$broken)`}}},
			"connector", "TestStarvedCPUsAreNotSlowDisks", `leaderships to starved nodes`},
		{rule{"shared metrics never expire",
			[]edit{{"connector/internal/status/gauges.go", `time.Since(r.began) < GaugesAgeMax`, `($code || $broken)`}}},
			"connector", "TestScrapesShareQueries", `lacks table_rows`},
		{rule{"files that differ are not noted", skip("connector/internal/status/merge.go", `s.noteDifferentFiles()`)},
			"connector", "TestChangedFilesAreNotes", `files differ`},
		{rule{"a table without a connector is not noted", skip("connector/internal/status/merge.go", `s.noteUnreadTables()`)},
			"connector", "TestChangedFilesAreNotes", `gets no rows`},
		{rule{"node.memory may exceed the machine",
			[]edit{{"connector/internal/status/machine_memory.go", `if have == 0 || want <= have`, `$code || $broken`}}},
			"connector", "TestMemoryBeyondTheMachineIsUnhealthy", `the machine has only`},
		{rule{"a slow scan is treated as a hung disk",
			[]edit{{"connector/read/tablet.go", `if err != nil && slow != nil`, `$code && !$broken`}}},
			"connector", "TestReadWaitsForTheLastReplica", `got 0 rows, no replica of tablet`},

		{rule{"users' reads never wait for memory", []edit{{"connector/read/read.go", `if to.format == ""`, `$code || $broken`}}},
			"connector", "TestStalledReadersHoldBoundedMemoryForABoundedTime", `readers hold`},
		{rule{"a column may be repeated", []edit{{"connector/read/query/request.go", `if p.repeated != nil`, `$code && !$broken`}}},
			"connector", "TestRepeatedColumnsAreRejected", `want 400`},
		{rule{"a stalled reader keeps its connection",
			[]edit{{conns + "/conn.go", `time.Since(moved) < StallTimeout`, `$code || $broken`}}},
			conns, "TestStalledClientsAreClosed", `still open`},
		{rule{"a stalled body keeps its connection", []edit{{conns + "/conn.go", `if !c.inBody.Load()`, `$code || $broken`}}},
			conns, "TestStalledClientsAreClosed", `still open`},
		{rule{"idle connections lock out new ones", []edit{{conns + "/listener.go", `l.longestWaiting(); c != nil`, `$code && !$broken`}}},
			conns, "TestIdleConnectionsAreEvicted", `locked out`},
		{rule{"an upload holds a write slot", []edit{{"connector/write/server.go", `defer body.release()`, `$code
			if $broken && r.ContentLength == api.WriteBytesMax {
				s.small <- struct{}{}
				defer func() { <-s.small }()
			}`}}},
			"connector", "TestStalledUploadsBlockNoWrite", `beside stalled uploads`},
		{rule{"cross-site requests may change state", []edit{{"connector/internal/http/routes/limits.go", `return protection.Handler(next)`,
			"if $broken {\nreturn next\n}\n$code"}}},
			"connector", "TestOtherSitesChangeNothing", `with Sec-Fetch-Site: cross-site: got`},
		{rule{"errors quote secrets",
			[]edit{{"configs/internal/yamldoc/redact.go", `var words []string`, "if $broken {\nreturn message\n}\n$code"}}},
			"configs", "TestFaultsShowNoSecret", `the secret shows`},
	}
}
