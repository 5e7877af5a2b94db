// Package assert checks conditions that only a programming error can violate. Disk, network and
// input errors are returned instead. Any package of this module may import it, and it imports none
// of them.
package assert

import "fmt"

// That panics if ok is false. Like an error, the message should name the package, the object, and
// the actual and expected values.
func That(ok bool, format string, args ...any) {
	if !ok {
		panic(fmt.Sprintf(format, args...))
	}
}
