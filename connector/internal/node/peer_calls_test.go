package node

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"nyala/configs"
	"nyala/connector/internal/cluster/peer"
)

// A node's log listens while the node is still being constructed. A founder that calls it at that
// moment must wait, and must not crash it.
func TestCallWaitsForStartingNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := &Node{self: configs.ClusterNode{ID: "n3"}, opened: make(chan struct{})}
		for _, method := range []uint8{helloMethod.Number, registerMethod.Number, rosterMethod.Number} {
			ctx, cancel := context.WithTimeout(t.Context(), peer.CallLimit)
			began := time.Now()
			_, err := n.answerCall(ctx, "n1", method, nil)
			cancel()
			if err == nil || !strings.Contains(err.Error(), "node n3 is starting") {
				t.Errorf("method %d: %v, want an error that says that n3 is starting", method, err)
			}
			if waited := time.Since(began); waited != peer.CallLimit {
				t.Errorf("method %d: answered after %s, want it to wait for the parts of the node", method, waited)
			}
		}
	})
}
