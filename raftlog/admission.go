package raftlog

// Admission of peers, based on the credentials exchanged in the handshake.

import (
	"context"
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"
)

// clusterKey is the identity group's key for the cluster that an empty node chose to join.
const clusterKey = "cluster"

// ClusterID distinguishes clusters of the same name. A cluster started with empty data directories
// gets a new one.
type ClusterID struct {
	ID      string // empty if unknown
	Created int64  // microseconds since 1970
}

// Objection is the reason why a handshake was rejected.
type Objection uint8

// The objections.
const (
	OtherCluster Objection = iota + 1 // the data directory belongs to another cluster of the same name
	OlderCopy                         // it has lost writes that the other node saw it make
	Duplicate                         // another process is connected with a copy of the same directory
	OlderRelease                      // the node presents no credentials, or a format below Options.FormatMin
	DeclaredLost                      // a recovery has continued without the data directory (Options.Lost)
)

// RejectedError is a handshake that failed because of the data directory or release of one side.
type RejectedError struct {
	Objection Objection
	Peer      Member    // the other side of the handshake
	Self      bool      // the objection is to this node. Never set for OtherCluster, which is mutual
	Cluster   ClusterID // the peer's cluster
}

func (e *RejectedError) Error() string {
	what := map[Objection]string{
		OtherCluster: "belongs to another cluster of the same name",
		OlderCopy:    "is an older copy of itself",
		Duplicate:    "is in use by two processes",
		OlderRelease: "is run by an older nyala",
		DeclaredLost: "was declared lost in a recovery",
	}[e.Objection]
	if e.Self {
		return fmt.Sprintf("raftlog: %s rejects this node: its data directory %s", e.Peer.Node, what)
	}
	return fmt.Sprintf("raftlog: %s is rejected: its data directory %s", e.Peer.Node, what)
}

// credentials are what each side presents in a handshake. Both sides check the same pair, so both
// learn the reason for a rejection.
type credentials struct {
	cluster  ClusterID
	used     bool // the directory has been part of a cluster, even if it does not know which
	history  history
	position position
	format   int // Options.Format

	// What this side knows about the other one:
	knows     bool     // it is, or was, a member of this side's cluster
	seen      position // its last known position
	connected uint64   // token of the run currently connected under its name, or 0
	lost      bool     // Options.Lost
}

func (c *credentials) encode() []byte {
	var e encoder
	e.string(c.cluster.ID)
	e.u64(uint64(c.cluster.Created))
	e.bool(c.used)
	e.history(c.history)
	e.position(c.position)
	e.bool(c.knows)
	e.position(c.seen)
	e.u64(c.connected)
	e.u32(uint32(c.format))
	e.bool(c.lost)
	return e.b
}

// decodeCredentials returns nil if a field is missing, so that an old release is rejected as such. It
// ignores bytes after the last field, so that later releases can add fields.
func decodeCredentials(b []byte) *credentials {
	d := &decoder{b: b}
	c := &credentials{cluster: ClusterID{ID: d.string(), Created: int64(d.u64())}, used: d.bool(), history: d.history(),
		position: d.position(), knows: d.bool(), seen: d.position(), connected: d.u64(), format: int(d.u32()), lost: d.bool()}
	if d.err != nil || len(c.history) == 0 {
		return nil
	}
	return c
}

func (c *credentials) token() uint64 { return c.history[len(c.history)-1].token }

// excludes reports whether the other side belongs to another cluster. A used directory without an
// id has lost its catalog or is founding a cluster; in that case membership decides.
func (c *credentials) excludes(other *credentials) bool {
	if c.cluster.ID == "" || other.cluster.ID == "" {
		return c.cluster.ID != "" && other.used && !c.knows
	}
	return c.cluster.ID != other.cluster.ID
}

// objectsTo returns this side's objection to a peer of the same cluster, or 0.
func (c *credentials) objectsTo(other *credentials) Objection {
	switch {
	case c.lost:
		return DeclaredLost
	case c.connected != 0 && c.connected != other.token():
		return Duplicate
	case other.history.lacks(c.seen):
		return OlderCopy
	}
	return 0
}

// admitted is the other side of a connection that passed the handshake.
type admitted struct {
	Member
	shown *credentials // nil only if it is rejected as OlderRelease
}

// credentialsFor returns the credentials that this node presents to a peer.
func (l *Log) credentialsFor(peer Member) *credentials {
	c := &credentials{cluster: l.ClusterID(), used: l.o.Used || l.HasEntries(l.o.Watched), history: l.runs.history, position: l.position(),
		format: l.o.Format, knows: l.knows(peer), seen: l.runs.lastSeen(peer.id())}
	c.lost = l.o.Lost != nil && l.o.Lost(peer.Node, peer.Incarnation)
	for _, open := range l.connections() {
		if open.Member == peer && open.shown.token() == c.seen.token { // an unannounced run blocks no other
			c.connected = c.seen.token
		}
	}
	return c
}

// checkCredentials compares the credentials of both sides. It returns nil if they may connect.
func (l *Log) checkCredentials(own *credentials, peer admitted) *RejectedError {
	other := peer.shown
	switch {
	case l.tooOld(other):
		return &RejectedError{Objection: OlderRelease, Peer: peer.Member}
	case own.excludes(other) || other.excludes(own):
		return &RejectedError{Objection: OtherCluster, Peer: peer.Member, Cluster: other.cluster}
	}
	// Ignore the objections of a peer that is itself a stale copy or was replaced.
	if o := own.objectsTo(other); o != 0 {
		return &RejectedError{Objection: o, Peer: peer.Member, Cluster: other.cluster}
	}
	if o := other.objectsTo(own); o != 0 && !l.gone(peer.Node, peer.Incarnation) {
		return &RejectedError{Objection: o, Peer: peer.Member, Self: true, Cluster: other.cluster}
	}
	return nil
}

// admit completes a handshake on either side, and records the outcome.
func (l *Log) admit(own *credentials, peer admitted) error {
	rejected := l.checkCredentials(own, peer)
	l.mu.Lock()
	before := l.mu.rejected[peer.Node]
	if rejected == nil {
		delete(l.mu.rejected, peer.Node)
	} else {
		l.mu.rejected[peer.Node] = rejected
	}
	l.mu.Unlock()
	if rejected == nil {
		l.runs.note(peer.id(), peer.shown.position)
		return nil
	}
	if before == nil || *before != *rejected {
		l.logger.Warn("handshake rejected", "peer", peer.Node, "incarnation", peer.Incarnation, "err", rejected)
	}
	return rejected
}

func (l *Log) tooOld(c *credentials) bool {
	return c == nil || (l.o.FormatMin != nil && c.format < l.o.FormatMin())
}

// wasTooOld reports whether the last handshake with a node was rejected for its release.
func (l *Log) wasTooOld(node string) bool {
	return slices.ContainsFunc(l.Rejections(), func(r *RejectedError) bool { return r.Peer.Node == node && r.Objection == OlderRelease })
}

func (l *Log) knows(m Member) bool { return l.o.Knows != nil && l.o.Knows(m.Node, m.Incarnation) }

func (l *Log) gone(node, incarnation string) bool {
	return l.o.Gone != nil && l.o.Gone(node, incarnation)
}

// track registers a message connection until the returned function is called.
func (l *Log) track(conn net.Conn, peer admitted) (untrack func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.mu.connections[conn] = peer
	return func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		delete(l.mu.connections, conn)
		if r := l.mu.rejected[peer.Node]; r != nil && !r.Self {
			delete(l.mu.rejected, peer.Node) // the rejection applied to a second process, not this one
		}
	}
}

func (l *Log) connections() map[net.Conn]admitted {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return maps.Clone(l.mu.connections)
}

// Hears reports whether a member has a live connection with this node, in either direction.
func (l *Log) Hears(node, incarnation string) bool {
	for _, peer := range l.connections() {
		if peer.Node == node && peer.Incarnation == incarnation {
			return true
		}
	}
	return false
}

// Rejections lists the peers whose last handshake was rejected, by name.
func (l *Log) Rejections() []*RejectedError {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return slices.SortedFunc(maps.Values(l.mu.rejected), func(a, b *RejectedError) int { return strings.Compare(a.Peer.Node, b.Peer.Node) })
}

// Probe performs a handshake with a node over a new connection, and returns that node's Process. A
// rejection is a *RejectedError.
func (l *Log) Probe(ctx context.Context, node string) (process string, err error) {
	conn, peer, err := l.dial(ctx, node, purposeMessages)
	if err != nil {
		return "", err
	}
	conn.Close()
	return strconv.FormatUint(peer.shown.token(), 16), nil
}

// Process identifies this run of the node. It differs between copies of a data directory.
func (l *Log) Process() string { return strconv.FormatUint(l.runs.current().token, 16) }

// ClusterID returns this node's cluster: Options.ClusterID if known, otherwise the one set by Bind.
func (l *Log) ClusterID() ClusterID {
	if l.o.ClusterID != nil {
		if c := l.o.ClusterID(); c.ID != "" {
			return c
		}
	}
	d := &decoder{b: l.wal.Group(identityGroup).Value(clusterKey)}
	return ClusterID{ID: d.string(), Created: int64(d.u64())}
}

// Bind durably ties an empty node to a cluster before it requests to join. Otherwise it could join
// two clusters, and both leaders would write to its log.
func (l *Log) Bind(c ClusterID) error {
	var e encoder
	e.string(c.ID)
	e.u64(uint64(c.Created))
	if err := l.wal.Group(identityGroup).Set(clusterKey, e.b); err != nil {
		return fmt.Errorf("raftlog: bind to cluster %s: %w", c.ID, err)
	}
	l.DisconnectStrangers()
	return nil
}

// DisconnectStrangers closes the connections that were admitted while one side had no cluster id,
// unless the peer is a member, and those that Options.FormatMin no longer allows. The next handshake
// checks them again.
func (l *Log) DisconnectStrangers() {
	own := l.ClusterID()
	for conn, peer := range l.connections() {
		if (peer.shown.cluster.ID != own.ID && !l.knows(peer.Member)) || l.tooOld(peer.shown) {
			conn.Close()
		}
	}
}
