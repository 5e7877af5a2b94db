package configs

// Parsing of the number of replicas, for the cluster or for one table.

import (
	"fmt"

	"github.com/dustin/go-humanize/english"

	"nyala/configs/internal/yamldoc"
)

// replicas reads the replicas key. known reports whether the node list was readable.
func (s *section) replicas(fallback int, known bool, nodes int) int {
	found := yamldoc.Optional(s.Section, "replicas", fallback, parseInteger(1, maxReplicas, "an odd number"))
	switch {
	case !found.Present || !found.OK:
	case found.Value%2 == 0:
		s.Report(found.At, s.Object("replicas"), yamldoc.Problemf("got %d, want an odd number", found.Value).
			WithHint(fmt.Sprintf("%d replicas tolerate no more failures than %d", found.Value, found.Value-1)))
	case known && nodes > 0 && found.Value > nodes:
		s.Report(found.At, s.Object("replicas"), yamldoc.Problemf("got %d, want at most one per node", found.Value).
			WithHint(fmt.Sprintf("cluster.nodes lists %s", english.Plural(nodes, "node", ""))))
	}
	return found.Value
}
