package mistakes

// Guards that keep the wrong data directories out of a cluster.

func identityGuards() []guard {
	skip := func(file, condition string) []edit { return []edit{{file, condition, `!$broken && ($code)`}} }
	return []guard{
		{rule{"the handshake ignores cluster ids", skip("raftlog/admission.go", `own.excludes(other) || other.excludes(own)`)},
			"connector", "TestLostCatalogNotTakenFromOtherCluster", `gives no reason with .*another cluster`},
		{rule{"HTTP requests of another cluster are served", skip("connector/internal/node/admission.go", `own != "" && own != other`)},
			"connector", "TestRequestOfOtherClusterRejectedAtHTTPAddress", `a node of another cluster got the answer`},
		{rule{"an empty directory replaces one that a quorum needs", skip("connector/catalog/apply_nodes.go", `n > 0 && cmd.KeepQuorum`)},
			"connector", "TestEmptyDirectoryCostsNoQuorum", `gives no reason with .*no quorum`},
		{rule{"an empty duplicate evicts a live node", skip("connector/internal/node/registration.go",
			`j.raft.Hears(name, old.Incarnation)`)},
			"connector", "TestNewAddressEvictsNoLiveNode", `was evicted`},
		{rule{"a clone is admitted beside its original", skip("raftlog/admission.go", `c.connected != 0 && c.connected != other.token()`)},
			"connector", "TestSecondProcessEvictsNoNode", `gives no reason with .*already runs`},
		{rule{"a node that cannot be dialled joins",
			[]edit{{"connector/internal/node/admission.go", `len(met) == 0 && a.held.Load() == nil`, `$broken || $code`}}},
			"connector", "TestUnreachableNodeReadsNoPartition", `gives no reason with .*cannot reach it`},
		{rule{"a leader that cannot be dialled keeps its partitions",
			skip("raftlog/ping.go", `len(m.meta) > 1`)},
			"connector", "TestNodeThatBecomesUnreachableLeaves/leader", `gives no reason with .*cannot reach it`},
		{rule{"a node that cannot dial a peer keeps its partitions",
			[]edit{{"connector/internal/cluster/links/monitor.go", `m.links[b] > lastingPings`, `!$broken && $code`}}},
			"connector", "TestNodeWithAWrongAddressOfAPeerLeaves", `gives no reason with .*cannot reach n3`},
		{rule{"a snapshot of a running node is accepted as current",
			[]edit{{"raftlog/runs.go", `end.sequence >= p.sequence`, `($broken || $code)`}}},
			"connector", "TestRolledBackDiskNeverVotes", `gives no reason with .*older copy`},
		{rule{"an older copy keeps running after a peer has recognized it",
			[]edit{{"connector/internal/node/admission.go", `!a.passed.Load()`, `$broken || $code`}}},
			"connector", "TestRolledBackQuorumStopsWhenWitnessReturns", `runs on with forgotten state`},
		{rule{"a new leader counts silence from zero", skip("connector/control/heal.go", `silent[name] >= silentAfter`)},
			"connector", "TestRepairDelayOutlastsLeaders", `n5 still has`},
		{rule{"an intact catalog stays set aside", []edit{{"connector/catalog/set_aside.go",
			`aside := c.file + DamagedSuffix`, `$code
			if $broken {
				return nil
			}`}}},
			"connector", "TestCatalogSetAsideByOlderReleaseIsUsed", `starts without its catalog`},
		{rule{"a tablet's file of a newer format is repaired", skip("store/damage.go", `errors.Is(err, vfs.ErrNewerFormat)`)},
			"connector", "TestNewerFormatIsNotDamage", `taken for damage|copying them from other nodes`},
	}
}
