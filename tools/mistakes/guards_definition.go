package mistakes

// Guards of the definition against outdated files and unsafe requests.

func definitionGuards() []guard {
	const keeper, files = "connector/internal/definition/keeper.go", "connector/internal/definition/files.go"
	return []guard{
		{rule{"an unchanged file undoes an online change", []edit{{files, `case d.Ahead:`, `case d.Ahead && !$broken:`}}},
			"connector", "TestFilesNeverUndoAnOnlineChange", "want revision 3"},
		{rule{"the leader's file alone becomes a revision", []edit{{files, `activating && !d.Online`, `$code || d.Online && $broken`}}},
			"connector", "TestFilesNeverUndoAnOnlineChange", "once all nodes have it|want revision 3"},
		{rule{"a node runs its rejected file", []edit{{keeper, `file.Digest == "" || r.rejected`, `$code && !$broken`}}},
			"connector", "TestRejectedFileKeepsItsNodeReady", "got 0 offsets"},
		{rule{"the revision lags behind an activated change", []edit{{"connector/control/leader.go",
			`slices.ContainsFunc(commands, isChange)`, `$code && !$broken`}}},
			"connector", "TestRejectedFileKeepsItsNodeReady", "Version:3"},
		{rule{"a new topic is read with the old settings", []edit{{"connector/internal/node/connectors.go",
			`definition.HasSettings(d.Wanted, view, c.Name)`, `$code || $broken`}}},
			"connector", "TestNewTopicWaitsForItsSettings", "4 of 4 records|want 4"},
		{rule{"new settings leave a partition stopped", []edit{{"connector/internal/node/connectors.go", `running.version != 0`,
			`$code && !$broken`}}},
			"connector", "TestCorrectedSettingsRetryAStoppedPartition", "got 0 offsets"},
		{rule{"a returning node runs its outdated revision", []edit{{"connector/internal/node/definition.go",
			`_, err := n.System.Barrier(ctx, 0)`,
			`if $broken {
				return nil
			}
			$code`}}}, "connector", "TestApplyStartsAndStopsConnectors", "runs the removed connector"},
		{rule{"a node ignores the request to restart a connector", []edit{{"connector/internal/node/connectors.go",
			`k.Restarts == running.restarts`, `($code || $broken)`}}},
			"connector", "TestRestartedConnectorReadsARecreatedTopic", "want 100"},
		{rule{"a node exports to any destination of a revision", []edit{{keeper, `DestinationOf(e); allowed`, `$code || $broken`}}},
			"connector", "TestApplyStartsAndStopsExports", "may not export"},
	}
}
