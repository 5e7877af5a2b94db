package mistakes

// Guards of OpenTelemetry, the line protocol and length-prefixed Protobuf.

func telemetryGuards() []guard {
	const (
		never        = `$code && !$broken`
		otlp, prefix = "internal/ingest/translate/otlp", "ingest/decode/protobuf/prefix.go"
	)
	one := func(name, file, code, with, pkg, test, finding string) guard {
		return guard{rule{name, []edit{{file, code, with}}}, pkg, test, finding}
	}
	return []guard{
		one("a record of another signal is read", otlp+"/rows.go", `w.needsMark && !w.marked`, never, otlp, "TestRecords", "otlp-traces"),
		one("an unknown field without a row is lost", otlp+"/rows.go", `w.rows == before`, never, otlp, "TestRecords", "an unknown field"),
		one("a field overwrites its line's time", "internal/ingest/translate/influx/influx.go", `reserved.Match(key)`, never,
			"internal/ingest/translate/influx", "TestLines", "field_time"),
		one("a compacted topic's key replaces telemetry", "connector/infer/key.go", `recordformat.Of(d.format).Telemetry()`, never,
			"connector/infer", "TestRecordKeysDoNotReplaceTelemetry", "ends with the index"),
		one("a length is read as a tag", prefix, `r.message.looksPrefixed(body)`, never,
			"ingest/decode/protobuf", "TestLengthPrefix", "set length_prefixed"),
		one("older rules reject a length", prefix, `rule.Applies(rule.RejectLengthPrefix, d.Options.Rules)`, `($code || $broken)`,
			"ingest/decode/protobuf", "TestLengthPrefix", "size=4458"),
	}
}
