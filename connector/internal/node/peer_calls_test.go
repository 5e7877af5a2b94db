package node

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"nyala/connector/internal/cluster/peer"
	"nyala/connector/internal/feature"
	"nyala/connector/internal/status"
)

// A node's log listens while the node is still being constructed. A founder that calls it at that
// moment must wait, and must not crash it.
func TestCallWaitsForStartingNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := &Node{Host: &feature.Host{}, opened: make(chan struct{})}
		n.Self.ID = "n3"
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

// fixedParts is a feature that has nothing but its parts.
type fixedParts feature.Parts

func (f fixedParts) Parts() feature.Parts { return feature.Parts(f) }

func TestTwoFeaturesCannotShareANumberOrAName(t *testing.T) {
	for want, f := range map[string]fixedParts{
		"both have the number 12": {PeerCalls: []peer.Handler{rosterMethod.Handle(nil)}},
		`have the name "greet"`:   {Status: status.Source{Work: map[string]status.WorkKind{"greet": {What: "greeting"}}}},
	} {
		t.Run(want, func(t *testing.T) {
			n := &Node{Host: &feature.Host{Failures: &status.Failures{}, Cluster: &status.Cluster{}}, peerCalls: peer.Handlers{}}
			n.register(f)
			defer func() {
				if got := fmt.Sprint(recover()); !strings.Contains(got, want) {
					t.Errorf("got the panic %s", got)
				}
			}()
			n.register(f)
		})
	}
}
