package mistakes

// Guards of nested columns and rescued values.

func nestedGuards() []guard {
	const (
		never, omitted = `$code && !$broken`, "if !$broken {\n$code\n}"
		rescue, values = "ingest/decode/rescue.go", "TestNestedValuesFromJSON"
		convert        = "ingest/internal/convert"
	)
	one := func(name, file, code, with, pkg, test, finding string) guard {
		return guard{rule{name, []edit{{file, code, with}}}, pkg, test, finding}
	}
	return []guard{
		one("a nested column is created in an older format", "connector/catalog/format.go", `c.Type.Nested()`, never,
			"connector/catalog", "TestCommandsNeedTheirFormat", "does not need its feature"),
		one("a plan drops a struct's last original field", "connector/catalog/plan_alter_fields.go", `o.Since == 0`, `($code || $broken)`,
			"connector", "TestImpossibleFieldChangesAreRejected", "must keep one of its original fields"),
		one("verify compares dropped fields", "connector/verify/digest.go", `nested != nil`, never,
			"connector", "TestTraceAndVerifyCompareCells", "verify: "),
		one("drop_fields stops at a nested column", "ingest/decode/nested.go", `text = n.remover.Without(nil, text, path)`, omitted,
			convert, values, "card"),
		one("a dropped field is rescued", rescue, `hidden := o.DroppedPaths()`, "$code\nif $broken {\nhidden = nil\n}",
			convert, values, "card"),
		one("a hashed field is rescued", rescue, `paths := slices.Clone(o.HashedFields)`, "$code\nif $broken {\nreturn nil\n}",
			convert, "TestRescueOfText", "mail"),
		one("a hashed field is stored in another letter case", "ingest/decode/drops.go", `strings.EqualFold(unmarked, name)`,
			"($code && (!$broken || unmarked == name))", convert, "TestHashedFieldStaysHiddenInAnotherLetterCase", "77"),
		one("a struct's dropped field is rescued", rescue, `c.Type.Nested() && o.Path(column) != nil`, never, convert, values, "old"),
		one("a purge misses a rescued leaf", "connector/internal/job/erase/rescued.go", `inside != nil`, never,
			"connector", "TestPurgeByAPathFindsARescuedLeaf", "got 0 rows"),
		one("a purge deletes a row by its text", "connector/internal/job/erase/rescued.go", `recordOf(nil, all...).has(m.contains)`,
			`($code || $broken && all.has(m.long))`, "connector", "TestPurgeSparesThoseWhoMatchOnlyByText", "got 6 rows"),
		one("a tombstone repeats an outdated delete", convert+"/convert.go", `c.deletes != nil`, never,
			"connector/internal/connectors", "TestTombstoneOfAnOutdatedDeleteKeepsTheNewerRow", "1|300"),
		one("a tombstone is skipped after another key's delete", convert+"/tombstones.go", `bytes.Equal(r.Key, event.key)`,
			`($code || $broken)`, "connector/internal/connectors", "TestTombstoneOfAnOutdatedDeleteKeepsTheNewerRow", "3|300"),
		one("a write leaves its column's rescued value", "ingest/decode/derived.go", `d.clearRescued(r, columns)`, omitted,
			"connector", "TestOnlyARequestedRebuildMovesValuesIntoUnchangedColumns", "consent"),
		one("every rebuild moves rescued values", "connector/internal/job/rebuild/plan_moves.go",
			`moves.Requested && p.Pending[source.Column]`, `($code || $broken)`,
			"connector", "TestOnlyARequestedRebuildMovesValuesIntoUnchangedColumns", "got the notes"),
	}
}
