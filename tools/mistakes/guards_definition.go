package mistakes

// Guards of the definition against outdated files and unsafe requests.

func definitionGuards() []guard {
	const keeper, files = "connector/internal/cluster/definition/keeper.go", "connector/internal/cluster/definition/files.go"
	return []guard{
		{rule{"an edited file undoes an online change", []edit{{keeper, `d.Files != r.Digest`, `$code && !$broken`}}},
			"connector", "TestFilesNeverUndoAnOnlineChange", "the edited definition is not applied"},
		{rule{"the leader's file alone becomes a revision", []edit{{files, `r.Proposes && agreed()`, `$code || r.Proposes && $broken`}}},
			"connector", "TestOneFileAloneChangesNothing", "got revision|got 0 offsets"},
		{rule{"an older file drops a column that was added again", []edit{{files, `c != nil`, `$code && !$broken`}}},
			"connector", "TestOlderFileKeepsAColumnThatWasAddedAgain", "which was added again"},
		{rule{"a new topic is read with the old settings", []edit{{"connector/internal/connectors/set.go",
			`definition.HasSettings(d.Wanted, view, c.Name)`, `$code || $broken`}}},
			"connector", "TestNewTopicWaitsForItsSettings", "4 of 4 records|want 4"},
		{rule{"new settings leave a partition stopped", []edit{{"connector/internal/connectors/set.go", `running.version != 0`,
			`$code && !$broken`}}},
			"connector", "TestCorrectedSettingsRetryAStoppedPartition", "got 0 offsets"},
		{rule{"a returning node runs its outdated revision", []edit{{"connector/internal/node/definition.go",
			`_, err := n.System.Barrier(ctx, 0)`,
			`if $broken {
				return nil
			}
			$code`}}}, "connector", "TestApplyStartsAndStopsConnectors", "runs the removed connector"},
		{rule{"a node ignores the request to restart a connector", []edit{{"connector/internal/connectors/set.go",
			`k.Restarts == running.restarts`, `($code || $broken)`}}},
			"connector", "TestRestartedConnectorReadsARecreatedTopic", "want 100"},
		{rule{"create_tables recreates a dropped table", []edit{{"connector/internal/job/create/creator.go",
			`slices.Contains(r.k.SkipTables, table)`, `$code && !$broken`}}},
			"connector", "TestDroppedTableStaysAway", "has returned"},
		{rule{"an older file lets create_tables recreate a dropped table", []edit{{"connector/internal/cluster/definition/create.go",
			`!pulled`, `$code && !$broken`}}},
			"connector", "TestDroppedTableStaysAway", "has returned"},
		{rule{"a node exports to any destination of a revision", []edit{{keeper, `DestinationOf(e); allowed`, `$code || $broken`}}},
			"connector", "TestApplyStartsAndStopsExports", "may not export"},
	}
}
