package mistakes

// Guards of gets, pages and resumed scans.

func keyGuards() []guard {
	const page, never = "connector/read/page.go", `$code && !$broken`
	const resume, changed = "connector/read/resume.go", "TestClientsNoticeChangedColumns"
	one := func(name, file, code, with, test, want string) guard {
		return guard{rule{name, []edit{{file, code, with}}}, "connector", test, want}
	}
	return []guard{
		one("a cursor continues another read", page, `c.Read != read`, never, "TestCursors", "belongs to another"),
		one("a page has its own times", page, `q.At, q.Since, q.Now = c.At, c.Since, c.Now`, `if !$broken { $code }`, "TestCursors",
			`want "id.n2.n"`),
		one("a resumed scan has its own times", resume, `q.At, q.Now = p.At, p.Now`, `if !$broken { $code }`,
			"TestKeyedReadsMatchAModel", "resumes after"),
		one("a scan resumes with other columns", resume, `meaningOf(out) != p.Meaning`, never, changed, "want stale"),
		one("a client's schema is trusted", "connector/internal/schematag/tag.go", `tag == Of(s)`, `$code || $broken`, changed,
			"want schema_changed"),
		{rule{"a repeated counter counts as a new key", []edit{{"store/internal/mem/key_counters.go", `*word&bit != 0`, never}}},
			"store", "TestIndexIsBuiltOnDemand", "live rows|was skipped"},
	}
}
