package mistakes

// Guards of rows against changes of their columns.

func columnGuards() []guard {
	const mappings, readers = "connector/internal/cluster/definition/mappings.go", "store/old_readers.go"
	const rejects, evolves = "TestImpossibleColumnChangesAreRejected", "TestEvolveWidensAndLeavesDroppedColumns"
	skip := func(file, condition string) []edit { return []edit{{file, condition, `$code && !$broken`}} }
	return []guard{
		{rule{"a recovered tablet keeps its old columns",
			[]edit{{"connector/control/versions.go", `v <= table.Newest().Version`, `$code && !$broken`}}},
			"connector", "TestRecoveredTabletGetsTheColumnsThatItMissed", "offsets|the schema version 1"},
		{rule{"a packed key is applied", skip("store/apply.go", `column.Sparse != nil`)},
			"store", "TestPackedKeyIsMalformed", "out of range"},
		{rule{"packed text is not charged", []edit{{"store/batch/sparse.go", `return int64(sparseBytes+16*len(s.words))`,
			"if $broken {\nreturn 0\n}\n$code"}}}, "store", "TestPackedTextCountsTowardsTheFlush", "want an eighth"},
		{rule{"old rows get the new default", []edit{{"store/schema/alter.go", `for c.Earlier != nil {`,
			`for c.Earlier != nil && !$broken {`}}}, "store", "TestModel", "seed"},
		{rule{"an old reader gets defaults for a dropped column", skip(readers, `s.newestVersion() >= d.Until`)},
			"store", "TestModel", "reader of the first schema"},
		{rule{"an old snapshot is served from altered rows", []edit{{readers, `!own.AlteredSince(reader.Version)`, `$code || $broken`}}},
			"store", "TestOldReaderGetsItsRowsOrAnError", "want readable false"},
		{rule{"a compaction removes a column before its drop is durable", []edit{{"store/compact_columns.go",
			`s.schema.LastDrop() <= s.saved.SchemaVersion`, `$code || $broken`}}},
			"store", "TestCompactionKeepsAColumnUntilItsDropIsDurable", "purged up to version 2"},
		{rule{"old rows are routed by new positions", []edit{{"ingest/route.go", `batch.HashRows(s, `, `if $broken {
				s = l.Schema
			}
			$code`}}}, "ingest", "TestRowsOfAnOlderSchemaKeepTheirTablets", "got the tablets"},
		{rule{"a dropped column's id is reused", []edit{{"store/schema/alter.go", `last = max(last, c.Dropped[i].lastID())`, `if !$broken {
				$code
			}`}}}, "connector", evolves, "10 fresh"},
		{rule{"evolve brings back a dropped column", skip("ingest/decode/dropped_columns.go", `!o.Reads(SplitPath(path))`)},
			"connector", evolves, "secret string"},
		{rule{"evolve adds a listed column", []edit{{"ingest/evolve/table.go",
			`strings.EqualFold(d, name) || strings.EqualFold(d, ascii)`, `($code) && !$broken`}}},
			"connector", evolves, "12 fresh"},
		{rule{"a renamed column loses its field", skip(mappings, `m.next.Fields[c.Name] == ""`)}, "connector", rejects, "set fields"},
		{rule{"a drop shifts the values of CSV", skip(mappings, `len(m.next.CSV.Names) == 0`)}, "connector", rejects, "csv.names"},
		{rule{"a drop takes a truncation's scope", skip(mappings, `v.Settings.Truncations != ingest.TruncateNever`)},
			"connector", rejects, "to truncate"},
		{rule{"a sleeping tablet keeps a dropped column", skip("connector/internal/cluster/tabletwork/work.go",
			`t.Asleep.Purged < lastDrop(view, t)`)}, "connector", "TestCompactRemovesADroppedColumnFromSleepingTablets",
			"files had the column"},
		{rule{"a scan trusts a damaged Bloom filter", skip("store/rowset/bloom.go",
			`p.readSummed(blocks.Bytes(), piece.off, piece.sum) != nil`)}, "store/rowset", "TestDamagedBloomFilterHidesNoRow", "got 0 rows"},
		{rule{"a Bloom filter lacks the widened values", skip("store/rowset/bloom.go", `wide != kind`)},
			"store/rowset", "TestBloomFilterHasValuesInTheWidenedType", "is not in the filter"},
		{rule{"columns are altered in an older format", skip("connector/catalog/apply_columns.go", `s.AlteredSince(0)`)},
			"connector/catalog", "TestCommandsNeedTheirFormat", `change_table .*want not_ready`},
	}
}
