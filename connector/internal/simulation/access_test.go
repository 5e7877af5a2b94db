package simulation

import (
	"nyala/connector/internal/clustertest"
)

// prepareAccess secures two seeds in five. Half of those turn access on during the faults.
func (s *simulation) prepareAccess() {
	switch {
	case s.Seed%5 == 1:
		s.Secure(clustertest.Enforced)
	case s.Seed%5 == 3 && !s.healing: // a node that joins would start without TLS
		s.Secure(clustertest.Unsecured)
	}
}
