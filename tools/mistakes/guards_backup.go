package mistakes

// Guards of backups and restores.

func backupGuards() []guard {
	const cut, never, always = "connector/internal/job/backup/snapshot.go", `$code && !$broken`, `($code || $broken)`
	one := func(name, file, code, mutated, test, finding string) guard {
		return guard{rule{"backup: " + name, []edit{{file, code, mutated}}}, "connector", test, finding}
	}
	return []guard{
		one("checkpoints are read last", cut, `return c, c.explains(later)`, `if $broken { c.connectors = later.connectors }; $code`,
			"TestRestoreContinuesAtTheCheckpoints", "events has 200"),
		one("tablets are not flushed", "store/image.go", `t.Durable().Index < first`, never,
			"TestBackupHoldsDirectWrites", "events has 101"),
		one("settings change during the cut", cut, `k.InForce().Version == later.InForce().Version`, always,
			"TestBackupFollowsNewSettings", "events has 100"),
		one("ledgers are ahead of sequence numbers", cut, `written = errWritten`, `if !$broken { $code }`,
			"TestBackupHoldsDirectWrites", "at sequence 0"),
		one("direct writes are not held", "connector/catalog/apply_writers.go", `c.now < c.view().WritesHeld`, never,
			"TestBackupHoldsDirectWrites", "at sequence 2"),
		one("pinned files are deleted", "store/image.go", `t.files.Use(pin.names...)`, "if !$broken {\n$code\n}",
			"TestBackupKeepsReplacedFiles", "the backup failed"),
		one("expiry ignores a running backup", "connector/internal/job/vault/lease.go", `name != owner`, never,
			"TestScheduledBackupsExpire", "is missing"),
		one("a restored connector reads", "connector/internal/connectors/sources.go", `k.Restored`, never,
			"TestRestoredConnectorStaysOutOfItsGroup", "has read records"),
	}
}
