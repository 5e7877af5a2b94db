package mistakes

// Guards against operators' mistakes, each with the test that must fail without it.

// guard is a mutation and the named test that finds it. The files guards_*.go list them by topic.
type guard struct {
	rule
	pkg     string // slash path of the test's package from the repository's root
	test    string // a -run pattern without anchors, such as TestOffsetJump
	finding string // a regular expression for the test's first complaint
}

var guards []guard

// addGuards is called by the init functions of those files.
func addGuards(list ...guard) {
	for _, g := range list {
		guards, rules = append(guards, g), append(rules, g.rule)
	}
}
