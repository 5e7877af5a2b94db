package tcpinfo

import (
	"crypto/tls"
	"net"
	"testing"
)

func TestSocketBelowTLSCountsItsSegments(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	conn, err := net.Dial("tcp", listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	if _, err := conn.Write([]byte("a")); err != nil {
		t.Fatal(err)
	}
	if got := Of(tls.Client(conn, nil)); got.Sent-got.Resent != 1 {
		t.Errorf("got %+v, want one segment", got)
	}
	conn.Close()
	if got := Of(conn); got != (Info{}) {
		t.Errorf("got %+v of a closed connection", got)
	}
}
