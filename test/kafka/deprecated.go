package kafka

// Names that have moved.

import "nyala/internal/launch"

// FreePorts returns n loopback ports that are currently unused.
//
// Deprecated: use [launch.FreePorts].
func FreePorts(n int) (ports []int, err error) { return launch.FreePorts(n) }
