//go:build external && !linux

package nemesis

import "testing"

func ranApart(*testing.T) bool { return false }

func newWiring(t *testing.T, n *network) wiring { return newProxy(t, n) }
