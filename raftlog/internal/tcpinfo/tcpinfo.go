// Package tcpinfo reads what the kernel knows of a TCP connection. Unlike a ping's round trip, these
// numbers do not depend on how busy the processes at its ends are.
package tcpinfo

import (
	"net"
	"syscall"
	"time"
)

// Info describes the sending direction of a connection.
type Info struct {
	Sent   int64         // segments with data, including those that were sent again
	Resent int64         // segments that were sent again
	Jitter time.Duration // the mean deviation of recent round trips
}

// Of returns a connection's Info. It is zero if the system does not provide it, or conn is closed.
func Of(conn net.Conn) Info {
	switch c := conn.(type) {
	case interface{ TCPInfo() Info }: // a simulated connection
		return c.TCPInfo()
	case interface{ NetConn() net.Conn }: // TLS
		return Of(c.NetConn())
	case syscall.Conn:
		var info Info
		if raw, err := c.SyscallConn(); err == nil {
			_ = raw.Control(func(fd uintptr) { info = ofSocket(fd) }) // it fails if conn is closed
		}
		return info
	}
	return Info{}
}
