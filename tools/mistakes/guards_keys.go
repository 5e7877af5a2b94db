package mistakes

// Guards of gets and pages.

func keyGuards() []guard {
	const page, never = "connector/read/page.go", `$code && !$broken`
	one := func(name, file, code, with, test, want string) guard {
		return guard{rule{name, []edit{{file, code, with}}}, "connector", test, want}
	}
	return []guard{
		one("a cursor continues another read", page, `c.Read != read`, never, "TestCursors", "belongs to another"),
		one("a page has its own times", page, `q.At, q.Since, q.Now = c.At, c.Since, c.Now`, `if !$broken { $code }`, "TestCursors",
			`want "id.n2.n"`),
		{rule{"a repeated counter counts as a new key", []edit{{"store/key_counters.go", `*word&bit != 0`, never}}},
			"store", "TestIndexIsBuiltOnDemand", "live rows|was skipped"},
	}
}
