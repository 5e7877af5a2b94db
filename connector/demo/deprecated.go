// Package demo forwards the names of release 0.1.0 to the package's current import path.
//
// Deprecated: use [nyala/tools/demo].
package demo

import "nyala/tools/demo"

// The functions of nyala/tools/demo.
var (
	Command = demo.Command
)
