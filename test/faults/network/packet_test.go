//go:build external && linux

package network

import (
	"bytes"
	"encoding/binary"
	"net/netip"
	"syscall"
	"time"
)

// packet is an IPv4 packet with TCP or UDP on its way.
type packet struct {
	bytes          []byte
	from, to       id
	source, target netip.AddrPort
	delay          time.Duration // rules may add to it
}

const (
	ipBytes  = 20 // the headers without options
	tcpBytes = 20

	flagSYN = 0x02
	flagRST = 0x04
	flagACK = 0x10
)

// parsePacket returns nil for other protocols.
func parsePacket(b []byte) *packet {
	if b[0] != 0x45 || b[9] != syscall.IPPROTO_TCP && b[9] != syscall.IPPROTO_UDP {
		return nil
	}
	p := &packet{bytes: b}
	p.source = netip.AddrPortFrom(netip.AddrFrom4([4]byte(b[12:])), binary.BigEndian.Uint16(b[ipBytes:]))
	p.target = netip.AddrPortFrom(netip.AddrFrom4([4]byte(b[16:])), binary.BigEndian.Uint16(b[ipBytes+2:]))
	p.from, p.to = hostOf(p.source.Addr()), hostOf(p.target.Addr())
	return p
}

func (p *packet) isTCP() bool { return p.bytes[9] == syscall.IPPROTO_TCP }

func (p *packet) has(flag byte) bool { return p.isTCP() && p.bytes[ipBytes+13]&flag != 0 }

// payload returns the data of a TCP packet.
func (p *packet) payload() []byte { return p.bytes[ipBytes+4*int(p.bytes[ipBytes+12]>>4):] }

// reset returns the response of a closed port to a TCP packet (RFC 9293, 3.10.7.1).
func (p *packet) reset() []byte {
	b := bytes.Clone(p.bytes[:ipBytes+tcpBytes])
	binary.BigEndian.PutUint16(b[2:], uint16(len(b)))
	copy(b[12:], p.target.Addr().AsSlice())
	copy(b[16:], p.source.Addr().AsSlice())
	got, tcp := p.bytes[ipBytes:], b[ipBytes:]
	clear(tcp)
	binary.BigEndian.PutUint16(tcp, p.target.Port())
	binary.BigEndian.PutUint16(tcp[2:], p.source.Port())
	tcp[12], tcp[13] = tcpBytes/4<<4, flagRST
	if p.has(flagACK) {
		copy(tcp[4:8], got[8:])
	} else {
		tcp[13] |= flagACK
		binary.BigEndian.PutUint32(tcp[8:], binary.BigEndian.Uint32(got[4:])+1)
	}
	setChecksums(b)
	return b
}

// setChecksums corrects both checksums of a TCP packet.
func setChecksums(b []byte) {
	tcp := b[ipBytes:]
	clear(b[10:12])
	binary.BigEndian.PutUint16(b[10:], checksum(0, b[:ipBytes]))
	clear(tcp[16:18])
	binary.BigEndian.PutUint16(tcp[16:], checksum(syscall.IPPROTO_TCP+len(tcp), b[12:])) // with both addresses
}

// checksum is that of RFC 1071.
func checksum(sum int, b []byte) uint16 {
	for i, v := range b {
		sum += int(v) << (8 * (1 - i%2))
	}
	for sum > 0xffff {
		sum = sum>>16 + sum&0xffff
	}
	return ^uint16(sum)
}
