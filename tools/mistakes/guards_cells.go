package mistakes

// Guards of tables with cell versions.

func cellGuards() []guard {
	const connectors, changes = "connector/internal/connectors", "TestHBaseCellsSurviveChangesOfTheTable"
	skip := func(file, condition string) []edit { return []edit{{file, condition, `($code) && !$broken`}} }
	always := func(file, condition string) []edit { return []edit{{file, condition, `($code || $broken)`}} }
	const keys, collisions = "internal/ingest/translate/hbase", "TestDifferentKeysStayDifferent"
	return []guard{
		{rule{"a row key may have trailing bytes", skip(keys+"/layout.go", `len(after) > 0`)}, keys, collisions, "both become"},
		{rule{"a number in a row key may have any padding", always(keys+"/part_values.go", `string(v) == fmt.Sprintf("%0*d", length, n)`)},
			keys, collisions, "both become"},
		{rule{"a row key loses its nanoseconds", skip(keys+"/times.go", `at.Nanosecond()%1000 != 0`)}, keys, collisions, "both become"},
		{rule{"a put wins against a delete of its version", []edit{{"store/batch/cell_versions.go", `version <= upTo`,
			`($code && !($broken && version == upTo))`}}}, "store", "TestMarkersKeepTheirCellVersions", "want the put to be outdated"},
		{rule{"the oldest marker has a key's deletes", []edit{{"store/cell_versions.go", `newest[i] < marker.At`,
			`$code && (newest[i] == 0 || !$broken)`}}},
			"store", "TestMarkersKeepTheirCellVersions", "want the put to be outdated"},
		{rule{"a rebuild copies markers without their cell versions",
			always("connector/internal/job/rebuild/markers.go", `!to.Columns[i].IsCellVersions`)}, connectors, changes,
			`got \[r1\|a:x5\|a:y1\|NULL\],`},
		{rule{"the checksums omit merged values", skip("store/encode_or_copy.go", `b.Merged`)},
			"store", "TestFlushReportsDifferentMergedValues", "differs true"},
		{rule{"a rebuild changes a cell", skip("connector/internal/job/rebuild/plan.go", `was.Cell != c.Cell`)},
			connectors, "TestRebuildKeepsCellsAndTheirVersions", "would no longer match"},
		{rule{"a late put ignores its family's delete", skip("store/cell_versions.go", `row.familyDeleted != batch.NoVersion`)},
			"store", "TestFamilyDeletesInAnyOrder", "want"},
		{rule{"a family delete misses the rows in files", always("store/qualifiers.go", `len(rows) == 0`)},
			"store", "TestFamilyDeletesInAnyOrder", "want"},
		{rule{"the delete of one row removes its family's", always("store/cell_row.go", `name != batch.AllQualifiers`)},
			connectors, "TestFamilyDeletesSurviveChangesOfTheTable", `zero\|8\|old`},
		{rule{"a delete of several cells misses the untouched", skip("store/cell_row.go", `strings.HasSuffix(name, batch.AllCells)`)},
			"store", "TestUntouchedCellsChangeNothing", "got version"},
	}
}
