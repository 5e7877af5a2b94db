package configs

// Parsing of the number of replicas, for the cluster or for one table.

import (
	"fmt"

	"github.com/dustin/go-humanize/english"
)

// replicas reads the replicas key. known reports whether the node list was readable.
func (s *section) replicas(fallback int, known bool, nodes int) int {
	found := optional(s, "replicas", fallback, parseInteger(1, maxReplicas, "an odd number"))
	switch {
	case !found.given || !found.ok:
	case found.value%2 == 0:
		s.fault(found.at, s.object("replicas"), problem{fmt.Sprintf("got %d, want an odd number", found.value),
			fmt.Sprintf("%d replicas tolerate no more failures than %d", found.value, found.value-1)})
	case known && nodes > 0 && found.value > nodes:
		s.fault(found.at, s.object("replicas"), problem{fmt.Sprintf("got %d, want at most one per node", found.value),
			fmt.Sprintf("cluster.nodes lists %s", english.Plural(nodes, "node", ""))})
	}
	return found.value
}
