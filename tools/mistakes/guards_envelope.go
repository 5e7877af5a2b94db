package mistakes

// Guards of change events in an envelope.

func envelopeGuards() []guard {
	const never, dir = `$code && !$broken`, "internal/ingest/translate/envelope"
	event := func(name, file, code, finding string) guard {
		return guard{rule{name, []edit{{file, code, "(" + never + ")"}}}, dir, "TestOutcomesOfEvents", finding}
	}
	source := func(name, code, test, finding string) guard {
		return guard{rule{name, []edit{{"internal/mirror/guard.go", code, "(" + never + ")"}}}, "ingest/internal/convert", test, finding}
	}
	return []guard{
		event("an envelope takes events of another table", dir+"/envelope.go", `t.Only != ""`, "want !another source table"),
		event("a row without its values is stored", dir+"/envelope.go", `v != nil && v[0] != 'f'`, "want !large-message-handle-option"),
		event("a partial update moves half a row", dir+"/envelope.go", `!has[t.options.Path(column)[0]]`, "want !column b"),
		event("a part of a document replaces its column", dir+"/mongodb.go", `at.Columns != nil`, "want !updateLookup"),
		source("a shared topic's tables are rejected", `foreign && shared`, "TestEventsOfAnotherSourceTable", "want no_row row"),
		source("a new key merges rows", `slices.ContainsFunc(earlier, g.covers)`, "TestEventsWithAnotherKey", "want row bad_key"),
		event("one filtered row stands for its record", "ingest/transform/decoder.go", `probe.Len() > max(d.Len(), 1)`,
			"want !where may have left out"),
	}
}
