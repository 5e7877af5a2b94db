package mistakes

// The rules that tie a checkpoint to one Kafka cluster and one log.

func positionGuards() []guard {
	const (
		diverged, mirror = "ingest/position_diverged.go", "connector/internal/cluster/seek/mirror_partition.go"
		never, always    = `$code && !$broken`, `($code || $broken)`

		inDoubt, loses = "TestMirrorThatIsInDoubtChangesNothing", "TestLogThatLosesStoredRecordsStops"
	)
	one := func(name, file, code, with, test, finding string) guard {
		return guard{rule{name, []edit{{file, code, with}}}, "connector/internal/cluster/position", test, finding}
	}
	return []guard{
		one("a new epoch is compared only with the checkpoint", diverged, `max(stored, w.position) <= end`,
			`($code || $broken && w.position <= end)`, "TestLogThatDivergesAboveTheCheckpointStops", "from offset 50"),
		one("a connector reads any Kafka cluster", "connector/internal/cluster/position/kafka.go", `k.Kafka != kafka`, never,
			"TestOrdinaryTableReadsNothingFromAnotherKafka", "another Kafka cluster"),
		one("a log is trusted if its epochs fit", diverged, `fingerprint(record).Hash != tail.Recent[0]`, never,
			loses+"/and_reuses_its_leader_epochs", "from offset 50"),
		one("a seek leaves a diverged partition stopped", "connector/catalog/apply_seek.go",
			`next.Diverged = withoutDivergence(next.Diverged, move.Position)`, "if !$broken {\n$code\n}", loses+"/while_the_node_runs",
			"table events has id,n"),
		one("a move takes the first of several matches", mirror, `len(match.Ends) > 1`, never, inDoubt, "want mirror_not_found: several times"),
		one("a move skips what producers wrote to the mirror", mirror, `match.Newer < match.Ends[0]`, never,
			inDoubt, "want mirror_not_found: Producers wrote"),
		one("a move ignores the records in flight", "connector/internal/cluster/seek/move.go", `len(unfinished) == 0`, always,
			"TestRecordsInFlightNeedForce", "want connector_pausing"),
		one("a sum accepts a position before the stored records of a copy", "connector/catalog/sums.go", `next < inCopy.Next`, never,
			"TestTranslatedCommitIsComparedWithTheStoredRecords", "want may_count_twice"),
	}
}
