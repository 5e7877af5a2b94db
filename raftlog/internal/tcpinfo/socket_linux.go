package tcpinfo

// The statistics of a socket on Linux.

import (
	"time"

	"golang.org/x/sys/unix"
)

func ofSocket(fd uintptr) Info {
	info, err := unix.GetsockoptTCPInfo(int(fd), unix.IPPROTO_TCP, unix.TCP_INFO)
	if err != nil {
		return Info{}
	}
	return Info{Sent: int64(info.Data_segs_out), Resent: int64(info.Total_retrans), Jitter: time.Duration(info.Rttvar) * time.Microsecond}
}
