package failpoint

// The table of a package's failpoints, and the hooks that observe them.

import "fmt"

// Names holds the names of a package's failpoints, indexed by failpoint. A name is unique in the
// program.
type Names[P ~int] []string

// All lists the failpoints.
func (n Names[P]) All() []P {
	all := make([]P, len(n))
	for i := range all {
		all[i] = P(i)
	}
	return all
}

// NamesOf returns the names of failpoints.
func NamesOf[P fmt.Stringer](points []P) (names []string) {
	for _, p := range points {
		names = append(names, p.String())
	}
	return names
}

// Reach calls the hook, if there is one.
func Reach[P any](hook func(P), p P) {
	if hook != nil {
		hook(p)
	}
}

// ByName adapts a hook that takes names to the failpoints of one package. It returns nil for nil.
func ByName[P fmt.Stringer](hook func(name string)) func(P) {
	if hook == nil {
		return nil
	}
	return func(p P) { hook(p.String()) }
}
