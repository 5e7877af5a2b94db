package raftlog

// The connection handshake, in which each side identifies itself.

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"net"
	"time"
)

const (
	helloMagic     = 0x414c594e // "NYLA"
	helloVersion   = 1
	helloBytesMax  = 4 << 10
	handshakeLimit = 5 * time.Second
)

// purpose says what a connection is for.
type purpose uint8

const (
	purposeMessages purpose = 1
	purposeFile     purpose = 2
	purposeHTTP     purpose = 3
)

// hello is the dialler's first block.
type hello struct {
	purpose           purpose
	cluster           string
	node, incarnation string // the dialler
	to                string // the node that the dialler expects
}

// errHandshakeRejected means that the peer rejected the handshake because the cluster, node or
// version does not match.
var errHandshakeRejected = errors.New("raftlog: connection rejected by the peer")

// writeBlock writes a block of the handshake: magic, version, length, checksum and payload.
func writeBlock(w io.Writer, payload []byte) error {
	var e encoder
	e.u32(helloMagic)
	e.u16(helloVersion)
	e.u16(uint16(len(payload)))
	e.u32(crc32.Checksum(payload, castagnoli))
	_, err := w.Write(append(e.b, payload...))
	return err
}

func readBlock(r io.Reader) (*decoder, error) {
	var b [12]byte
	if _, err := io.ReadFull(r, b[:]); err != nil {
		return nil, fmt.Errorf("raftlog: handshake: %w", err)
	}
	if b[0] == 0x16 && b[1] == 3 {
		return nil, errors.New("raftlog: handshake: the other side uses TLS, and this node has no access section")
	}
	if magic := binary.LittleEndian.Uint32(b[0:]); magic != helloMagic {
		return nil, fmt.Errorf("raftlog: handshake: magic %08x, want %08x: not a Nyala peer", magic, helloMagic)
	}
	if version := binary.LittleEndian.Uint16(b[4:]); version != helloVersion {
		return nil, fmt.Errorf("raftlog: handshake: protocol version %d, want %d", version, helloVersion)
	}
	payload := make([]byte, binary.LittleEndian.Uint16(b[6:]))
	if len(payload) > helloBytesMax {
		return nil, fmt.Errorf("raftlog: handshake: %d bytes, want at most %d", len(payload), helloBytesMax)
	}
	if _, err := io.ReadFull(r, payload); err != nil {
		return nil, fmt.Errorf("raftlog: handshake: %w", noEOF(err))
	}
	if got, want := crc32.Checksum(payload, castagnoli), binary.LittleEndian.Uint32(b[8:]); got != want {
		return nil, fmt.Errorf("raftlog: handshake: crc %08x, want %08x", got, want)
	}
	return &decoder{b: payload}, nil
}

// greet sends the dialler's first block, and returns the peer that responded.
func greet(conn net.Conn, h hello) (peer admitted, err error) {
	if err := conn.SetDeadline(time.Now().Add(handshakeLimit)); err != nil {
		return peer, err
	}
	var e encoder
	e.u8(uint8(h.purpose))
	e.string(h.cluster)
	e.string(h.node)
	e.string(h.incarnation)
	e.string(h.to)
	if err := writeBlock(conn, e.b); err != nil {
		return peer, err
	}
	d, err := readBlock(conn)
	if err != nil {
		return peer, err
	}
	ok := d.bool()
	incarnation := d.string()
	text := d.bytes()
	if err := d.finish(); err != nil {
		return peer, err
	}
	if !ok {
		return peer, fmt.Errorf("%w: %s", errHandshakeRejected, text)
	}
	peer.Member = Member{Node: h.to, Incarnation: incarnation}
	peer.shown = decodeCredentials(text)
	return peer, nil
}

// introduce performs the dialler's side of a handshake. It sends its credentials only to a peer
// that has sent its own, because an older release would parse them as a frame.
func (l *Log) introduce(conn net.Conn, node string, p purpose) (admitted, error) {
	peer, err := greet(conn, hello{purpose: p, cluster: l.o.Cluster, node: l.o.Node, incarnation: l.o.Incarnation, to: node})
	if err != nil {
		return peer, err
	}
	own := l.credentialsFor(peer.Member)
	if peer.shown != nil {
		if err := writeBlock(conn, own.encode()); err != nil {
			return peer, err
		}
	}
	if err := l.admit(own, peer); err != nil {
		return peer, err
	}
	return peer, conn.SetDeadline(time.Time{})
}

// acceptHandshake performs the listener's side of a handshake.
func (l *Log) acceptHandshake(conn net.Conn) (hello, admitted, error) {
	h, own, err := l.answerHello(conn)
	peer := admitted{Member: Member{Node: h.node, Incarnation: h.incarnation}}
	if err == nil {
		peer.shown, err = readCredentials(conn)
	}
	if err == nil {
		err = l.admit(own, peer)
	}
	if err == nil {
		err = conn.SetDeadline(time.Time{})
	}
	return h, peer, err
}

// readCredentials reads the dialler's second block. It returns nil for an older release, which
// sends a frame or an HTTP request instead. Neither starts with the magic.
func readCredentials(conn net.Conn) (*credentials, error) {
	var first [4]byte
	if _, err := io.ReadFull(conn, first[:]); err != nil {
		return nil, fmt.Errorf("raftlog: handshake: %w", err)
	}
	if binary.LittleEndian.Uint32(first[:]) != helloMagic {
		return nil, nil
	}
	d, err := readBlock(io.MultiReader(bytes.NewReader(first[:]), conn))
	if err != nil {
		return nil, err
	}
	return decodeCredentials(d.b), nil
}

// answerHello responds to the dialler's first block. A rejection carries a reason, and a welcome
// carries this node's credentials in the same field.
func (l *Log) answerHello(conn net.Conn) (h hello, own *credentials, err error) {
	if err := conn.SetDeadline(time.Now().Add(handshakeLimit)); err != nil {
		return h, nil, err
	}
	d, err := readBlock(conn)
	if err != nil {
		return h, nil, err
	}
	h = hello{purpose: purpose(d.u8()), cluster: d.string(), node: d.string(), incarnation: d.string(), to: d.string()}
	if err := d.finish(); err != nil {
		return h, nil, err
	}

	// Authorization comes first, so that a stranger does not learn this node's cluster, name or
	// incarnation from a rejection.
	if l.o.Authorize != nil {
		err = l.o.Authorize(conn, h.node)
	}
	cluster := l.o.Cluster
	node := l.o.Node
	incarnation := l.o.Incarnation
	var rejection string
	switch {
	case err != nil:
		rejection = err.Error()
		incarnation = ""
	case h.cluster != cluster:
		rejection = fmt.Sprintf("%s belongs to cluster %q, want %q, the cluster of %s", h.node, h.cluster, cluster, node)
	case h.to != node:
		rejection = fmt.Sprintf("%s wants node %q, but this is %q: the addresses of two nodes may be swapped", h.node, h.to, node)
	case h.purpose < purposeMessages || h.purpose > purposeHTTP:
		rejection = fmt.Sprintf("unknown connection purpose %d: the other node may be newer", h.purpose)
	case h.purpose == purposeHTTP && l.wasTooOld(h.node):
		// After a welcome, it would see only a reset, and could not say why it has no status of this node.
		rejection = fmt.Sprintf("the nyala on %s is too old for %s", h.node, node)
	}

	// A rejection is sent too, so that the dialler can report more than a closed connection.
	var answer encoder
	answer.bool(rejection == "")
	answer.string(incarnation)
	if rejection != "" {
		answer.string(rejection)
		return h, nil, errors.Join(fmt.Errorf("raftlog: handshake: %s", rejection), writeBlock(conn, answer.b))
	}
	own = l.credentialsFor(Member{Node: h.node, Incarnation: h.incarnation})
	answer.bytes(own.encode())
	return h, own, writeBlock(conn, answer.b)
}
