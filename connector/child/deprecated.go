// Package child forwards the names of release 0.1.0 to the package's current import path.
//
// Deprecated: use [nyala/tools/child].
package child

import "nyala/tools/child"

// The constants of nyala/tools/child.
const (
	Guarded = child.Guarded
)

// The types of nyala/tools/child.
type (
	Process = child.Process
)

// The functions of nyala/tools/child.
var (
	Cause       = child.Cause
	Start       = child.Start
	StartLogged = child.StartLogged
	Tail        = child.Tail
)
