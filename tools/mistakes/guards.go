package mistakes

// Guards against operators' mistakes, each with the test that must fail without it.

import "slices"

// guard is a mutation and the named test that finds it. The files guards_*.go list them by topic.
type guard struct {
	rule
	pkg     string // slash path of the test's package from the repository's root
	test    string // a -run pattern without anchors, such as TestOffsetJump
	finding string // a regular expression for the test's first complaint
}

var guards = slices.Concat(clockGuards(), identityGuards(), ingestGuards(), limitGuards())

// guardRules returns the mutations of the guards.
func guardRules() (list []rule) {
	for _, g := range guards {
		list = append(list, g.rule)
	}
	return list
}
