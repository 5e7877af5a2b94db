//go:build external && linux

package network

import (
	"bytes"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"testing"

	"nyala/test/internal/rig"
)

const dnsPort = 53

// name returns a node's host name. Nodes are configured by name, as in the Helm chart.
func (s *subnet) name(n id) string { return fmt.Sprintf("%s.s%03d.test", n, s.number) }

// resolve returns the address that DNS gives a client for a node.
func (s *subnet) resolve(client, n id) netip.Addr {
	s.mu.Lock()
	defer s.mu.Unlock()
	moves := s.mu.moves[n]
	if slices.Contains(s.mu.stale, client) {
		moves = 0
	}
	return netip.AddrFrom4([4]byte{10, s.number, moves, byte(n)})
}

// move gives a host a new address, which the stale hosts do not learn.
func (s *subnet) move(n id, stale ...id) error {
	s.mu.Lock()
	s.mu.moves[n]++
	s.mu.stale = stale
	s.mu.Unlock()
	return s.hosts[n].SetAddress(netip.PrefixFrom(s.resolve(hub, n), prefixBits))
}

func (f *fabric) serveNames(t *testing.T, at netip.Addr) {
	conn, err := net.ListenUDP("udp", net.UDPAddrFromAddrPort(netip.AddrPortFrom(at, dnsPort)))
	rig.Check(t, err)
	t.Cleanup(func() { conn.Close() })
	go func() {
		for query := make([]byte, mtu); ; {
			size, client, err := conn.ReadFromUDPAddrPort(query)
			if err != nil {
				return // it is closed
			}
			_, _ = conn.WriteToUDPAddrPort(f.answer(hostOf(client.Addr()), query[:size]), client) // the client retries
		}
	}()
}

// answer responds to a query with one question (RFC 1035, 4.1).
func (f *fabric) answer(client id, query []byte) []byte {
	const headerBytes, typeA, classIN, nameError, ttl = 12, 1, 1, 3, 30
	name, rest, _ := bytes.Cut(query[headerBytes:], []byte{0})
	out := bytes.Clone(query[:headerBytes+len(name)+5])
	out[2], out[3] = 0x85, 0x80 // an authoritative response
	clear(out[6:headerBytes])
	var n, number byte
	_, err := fmt.Sscanf(string(name), "\x02n%d\x04s%d\x04test\n", &n, &number)
	switch s := f.subnets[number].Load(); {
	case err != nil || s == nil:
		out[3] |= nameError
	case rest[1] == typeA:
		out[7] = 1 // one record, whose name points to the question
		out = append(out, 0xc0, headerBytes, 0, typeA, 0, classIN, 0, 0, 0, ttl, 0, 4)
		out = append(out, s.resolve(client, id(n)).AsSlice()...)
	}
	return out
}
