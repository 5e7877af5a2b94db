package conns

// Empties the kernel's backlog of a listener, whose connections a close would reset.

import (
	"context"
	"math"
	"net"
	"syscall"

	"golang.org/x/sys/unix"

	"nyala/internal/wait"
)

// emptyBacklog makes the kernel reject new connections, and waits until the others are accepted.
//
// No system call does the former, so it binds the socket to an interface that does not exist. Before
// Linux 5.7 that fails, and a connection can still arrive between the last check and the close.
func emptyBacklog(ctx context.Context, l net.Listener) {
	socket, ok := l.(syscall.Conn)
	if !ok {
		return
	}
	raw, err := socket.SyscallConn()
	if err != nil {
		return
	}
	err = raw.Control(func(fd uintptr) {
		_ = unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_BINDTOIFINDEX, math.MaxInt32)
	})
	for waiting := true; waiting && err == nil && wait.Sleep(ctx, roundTrip); {
		err = raw.Control(func(fd uintptr) {
			ready, failed := unix.Poll([]unix.PollFd{{Fd: int32(fd), Events: unix.POLLIN}}, 0)
			waiting = ready > 0 || failed == unix.EINTR
		})
	}
}
