package mistakes

// Guards on the path from Kafka to a tablet: start offsets, segments, truncations and replays.

func ingestGuards() []guard {
	return []guard{
		{rule{"a checkpoint is set, not raised", []edit{{"offsets/checkpoint.go", `return c.next.raise(s, next)`, `if $broken {
			delete(c.next, s)
		}
		$code`}}}, "connector/catalog", "TestCheckpoints", `raised: got \[9 99\]`},
		{rule{"start_from applies to added partitions",
			[]edit{{"ingest/group_start.go", `} else if known {`, `} else if known && !$broken {`}}},
			"connector", "TestAddedPartitionStartsAtItsFirstOffset", `got \d+ rows`},
		{rule{"a topic is identified only by its id", []edit{{"connector/internal/connectors/sources.go", `(ok && k.HasRead(topic)) ||`,
			`!$broken && $code`}}},
			"connector", "TestRecreatedTopicStartsAtItsFirstOffset", `got 100 rows`},
		{rule{"verify trusts where a source began", []edit{{"connector/verify/run.go", `Since: r.o.Created[c.Name],`,
			`Since: map[bool]time.Time{false: r.o.Created[c.Name]}[$broken],`}}},
			"connector", "TestVerifyChecksTheStart", `"exact":true`},
		{rule{"a lane moves up to the start of a chunk, not to its first record",
			[]edit{{"ingest/owner_worker.go", `c.first = records[0].Offset`, `$code
			if $broken {
				c.first = c.span.First
			}`}, {"ingest/send.go", `distant.lane.next, distant.after =`, `if $broken {
				wait.Sleep(q.sender.ctx, time.Second)
			}
			$code`}}},
			"ingest", "TestOffsetJump", `got 10 rows`},
		{rule{"a rejected batch keeps its other rows", []edit{{"ingest/chunk_batches.go", `return hasRejected[c.records[row]]`,
			`$code && !$broken`}}},
			"ingest", "TestBatchesWithRowsThatHaveNoRange", `got the rows`},
		{rule{"work items are not checked for holes",
			[]edit{{"ingest/owner_worker.go", `!w.follows(it.from, w.position)`, `!$broken && $code`}}},
			"ingest", "TestLostWorkItemIsReadAgain", `.`},
		{rule{"pieces are not checked for holes", []edit{{"ingest/send.go", `checkChains(pieces)`, `if !$broken {
				$code
			}`}}},
			"ingest", "TestLostPieceIsReadAgain", `got 4 rows`},
		{rule{"a resent truncation empties newer tablets",
			[]edit{{"ingest/owner_truncate.go", `tablet < w.truncateBelow`, `$code || $broken`}}},
			"connector", "TestResentTruncationSparesLaterRows", `want both`},
		{rule{"marked claims are not sent again", []edit{{"connector/internal/job/replay/replay.go", `out, err := r.Reader.Rows(`, `if $broken {
				where = append(where, "replayed is null")
			}
			$code`}}},
			"connector", "TestReplayedRowsReturnAfterRecovery", `got \d+ rows`},
		{rule{"direct writes are deduplicated across a recovery",
			[]edit{{"connector/catalog/apply_recover.go", `ok && next.Asleep == nil`, `$code && !$broken`}}},
			"connector", "TestDirectWriteIsRepeatedAfterRecovery", `want 120`},
	}
}
