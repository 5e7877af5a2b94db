package raftlog

import (
	"fmt"
	"io"
	"net"
	"testing"
	"testing/synctest"

	"nyala/raftlog/simnet"
)

// TestOtherConnectionsLockNobodyOut: 100 nodes have more connections open to one node than it has
// places. A peer still connects at once, for any purpose.
func TestOtherConnectionsLockNobodyOut(t *testing.T) {
	for name, kind := range map[string]purpose{"silent": 0, "idle after a file": purposeFile} {
		t.Run(name, func(t *testing.T) {
			sim(t, func(t *testing.T) {
				network := simnet.New(1)
				crowded, peer := openMember(t, network, "n1"), openMember(t, network, "n2")
				var others []net.Conn
				for i := range 100 {
					other := fmt.Sprint("other", i)
					dial := func() (net.Conn, error) { return network.Host(other).Dial(t.Context(), "n1") }
					if kind != 0 {
						l := openMember(t, network, other)
						dial = func() (net.Conn, error) {
							conn, _, err := l.dial(t.Context(), "n1", kind)
							return conn, err
						}
					}
					for range 11 {
						conn, err := dial()
						if err != nil {
							t.Fatalf("connection %d: %v", len(others), err)
						}
						defer conn.Close()
						others = append(others, conn)
						synctest.Wait()
					}
				}

				for _, p := range []purpose{purposeMessages, purposeFile, purposeHTTP} {
					conn, _, err := peer.dial(t.Context(), "n1", p)
					if err != nil {
						t.Fatalf("a connection of purpose %d: %v", p, err)
					}
					defer conn.Close()
				}
				synctest.Wait()
				if !crowded.Hears("n2", "1") {
					t.Error("the connection for Raft's messages is not served")
				}
				if n := crowded.waiting.count(); n > waitingMax || n < waitingMax-3 {
					t.Errorf("%d connections wait, want about %d", n, waitingMax)
				}
				if _, err := others[0].Read(make([]byte, 1)); err != io.EOF {
					t.Errorf("the oldest connection: got %v, want it closed", err)
				}
			})
		})
	}
}

func (w *waitingConns) count() int {
	w.Lock()
	defer w.Unlock()
	return w.conns.Len()
}
