package raftlog

import (
	"bytes"
	"errors"
	"io"
	"net"
	"testing"
	"time"

	"nyala/raftlog/simnet"
	"nyala/store/vfs"
)

func TestHistoryLacksPosition(t *testing.T) {
	h := history{{5, 50, 100}, {6, 60, 200}}
	for p, want := range map[position]bool{
		{}:           false,
		{4, 40, 999}: false, // older than the recorded history
		{5, 50, 100}: false,
		{5, 50, 101}: true, // the run continued after the copy was taken
		{6, 61, 1}:   true, // this run belongs to another copy
		{7, 70, 1}:   true,
	} {
		if got := h.lacks(p); got != want {
			t.Errorf("%+v: got %t, want %t", p, got, want)
		}
	}
}

// TestDivergedCopiesDoNotStopEachOther: two copies of a cluster have diverged, and a node of one
// connects to a node of the other. Neither is told that it is the older copy.
func TestDivergedCopiesDoNotStopEachOther(t *testing.T) {
	own := &credentials{history: history{{2, 21, 9}}, seen: position{2, 23, 1}}
	other := &credentials{history: history{{2, 22, 9}}, seen: position{2, 24, 1}}
	if r := new(Log).checkCredentials(own, admitted{shown: other}); r == nil || r.Objection != OlderCopy || r.Self {
		t.Errorf("got %v, want an objection to the peer", r)
	}
}

// openMember opens a log of the cluster "a", which knows the incarnation "1" of each node.
func openMember(t *testing.T, network *simnet.Network, node string) *Log {
	files, host := vfs.NewMem(), network.Host(node)
	l, err := Open(Options{
		Node: node, Incarnation: "1", Cluster: "test", FS: files, Dir: "wal", SegmentBytes: 64 << 10,
		Listener: host.Listen(), Dial: host.Dial, Address: func(node string) string { return node },
		ClusterID: func() ClusterID { return ClusterID{ID: "a"} },
		Knows:     func(_, incarnation string) bool { return incarnation == "1" },
		HTTP:      func(c net.Conn) { io.CopyN(c, c, 5); c.Close() },
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	return l
}

// TestOlderReleaseDials: it sends no credentials, and its request directly follows the first block.
func TestOlderReleaseDials(t *testing.T) {
	sim(t, func(t *testing.T) {
		network := simnet.New(1)
		l := openMember(t, network, "n1")
		conn, err := network.Host("n2").Dial(t.Context(), "n1")
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		if _, err := greet(conn, hello{purposeHTTP, "test", "n2", "1", "n1"}); err != nil {
			t.Fatal(err)
		}
		conn.Write([]byte("GET /"))
		if echo, _ := io.ReadAll(conn); len(echo) > 0 {
			t.Errorf("an older release was served %q", echo)
		}
		if got := l.Rejections(); len(got) != 1 || got[0].Objection != OlderRelease {
			t.Errorf("got the rejections %v", got)
		}
		again, err := network.Host("n2").Dial(t.Context(), "n1")
		if err != nil {
			t.Fatal(err)
		}
		defer again.Close()
		if _, err := greet(again, hello{purposeHTTP, "test", "n2", "1", "n1"}); !errors.Is(err, errHandshakeRejected) {
			t.Errorf("the second time: got %v, want a rejection that it understands", err)
		}
	})
}

// TestOlderReleaseListens: it would parse a second block as a frame.
func TestOlderReleaseListens(t *testing.T) {
	sim(t, func(t *testing.T) {
		network := simnet.New(1)
		l, listener := openMember(t, network, "n1"), network.Host("n2").Listen()
		defer listener.Close()
		rest := make(chan []byte, 1)
		go func() {
			conn, _ := listener.Accept()
			defer conn.Close()
			readBlock(conn)
			var e encoder
			e.bool(true)
			e.string("1")
			e.string("")
			writeBlock(conn, e.b)
			b, _ := io.ReadAll(conn)
			rest <- b
		}()
		_, err := l.Probe(t.Context(), "n2")
		if r, ok := errors.AsType[*RejectedError](err); !ok || r.Objection != OlderRelease {
			t.Errorf("got %v, want a rejection of the older release", err)
		}
		if b := <-rest; len(b) > 0 {
			t.Errorf("an older release was sent %q", b)
		}
	})
}

func TestTruncatedCredentialsAreThoseOfAnOlderRelease(t *testing.T) {
	b := (&credentials{history: history{{2, 21, 9}}, format: 8}).encode()
	if c := decodeCredentials(append(b, "a later field"...)); c == nil || c.format != 8 {
		t.Errorf("got %+v, want format 8", c)
	}
	if c := decodeCredentials(b[:len(b)-5]); c != nil { // without format and lost
		t.Errorf("got %+v, want none", c)
	}
}

func TestRaisedFormatDisconnectsOlderPeer(t *testing.T) {
	var least int
	l := &Log{o: Options{FormatMin: func() int { return least }, ClusterID: func() ClusterID { return ClusterID{ID: "a"} }}}
	conn, _ := net.Pipe()
	l.mu.connections = map[net.Conn]admitted{conn: {shown: &credentials{cluster: l.ClusterID(), format: 8}}}
	for _, least = range []int{8, 9} {
		l.DisconnectStrangers()
		if closed := conn.SetDeadline(time.Time{}) != nil; closed != (least == 9) {
			t.Errorf("at format %d, the connection is closed: %t", least, closed)
		}
	}
}

// TestBindDisconnectsOtherCluster: an empty node was admitted by a cluster, and joins another one.
func TestBindDisconnectsOtherCluster(t *testing.T) {
	sim(t, func(t *testing.T) {
		network := simnet.New(1)
		member, host := openMember(t, network, "n1"), network.Host("n2")
		empty, err := Open(Options{Node: "n2", Incarnation: "2", Cluster: "test", FS: vfs.NewMem(), Dir: "wal", SegmentBytes: 64 << 10,
			Listener: host.Listen(), Dial: host.Dial, Address: func(node string) string { return node }})
		if err != nil {
			t.Fatal(err)
		}
		defer empty.Close()
		member.Call(t.Context(), "n2", 1, nil)
		if !member.Connected("n2") {
			t.Fatal("an empty node is not admitted")
		}
		if err := empty.Bind(ClusterID{ID: "b"}); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		var rejected *RejectedError
		if _, err := member.Probe(t.Context(), "n2"); member.Connected("n2") || !errors.As(err, &rejected) || rejected.Cluster.ID != "b" {
			t.Errorf("still connected: %t; a new handshake: %v", member.Connected("n2"), err)
		}
	})
}

// TestIdlePeersStopSavingPositions: each save advances a position that the other side would save
// again.
func TestIdlePeersStopSavingPositions(t *testing.T) {
	sim(t, func(t *testing.T) {
		network := simnet.New(1)
		a, b := openMember(t, network, "n1"), openMember(t, network, "n2")
		for l, other := range map[*Log]string{a: "n2", b: "n1"} {
			l.BeginRun()
			l.Announce()
			l.Call(t.Context(), other, 1, nil)
		}
		time.Sleep(3 * seenEvery)
		before := a.Stats().WAL.Syncs
		time.Sleep(10 * seenEvery)
		if writes := a.Stats().WAL.Syncs - before; writes > 0 || a.runs.lastSeen(b.self).token != b.runs.current().token {
			t.Errorf("%d writes while idle; the peer was seen at %+v", writes, a.runs.lastSeen(b.self))
		}
	})
}

func FuzzCredentials(f *testing.F) {
	f.Add((&credentials{cluster: ClusterID{"a", 1}, history: history{{1, 2, 3}}, knows: true}).encode())
	f.Fuzz(func(t *testing.T, b []byte) {
		c := decodeCredentials(b)
		if c == nil {
			return
		}
		c.objectsTo(c)
		if again := decodeCredentials(c.encode()); again == nil || !bytes.Equal(again.encode(), c.encode()) {
			t.Errorf("%+v does not survive its encoding", c)
		}
	})
}
