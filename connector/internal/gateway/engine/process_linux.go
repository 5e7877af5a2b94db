package engine

// What Linux offers to limit an engine's process.

import (
	"fmt"
	"os"

	"golang.org/x/sys/unix"
)

// restrictProcess keeps a crash from writing rows to a core file. It also makes the kernel kill an engine, rather than
// the gateway or a node, if the machine runs out of memory. A container may forbid either.
func restrictProcess(pid int) {
	_ = unix.Prlimit(pid, unix.RLIMIT_CORE, &unix.Rlimit{}, nil)
	_ = os.WriteFile(fmt.Sprintf("/proc/%d/oom_score_adj", pid), []byte("1000"), 0)
}

// growPipe lets an engine and the gateway each work longer before it must wait for the other. The
// default size works too.
func growPipe(pipe *os.File) {
	if conn, err := pipe.SyscallConn(); err == nil {
		_ = conn.Control(func(fd uintptr) { _, _ = unix.FcntlInt(fd, unix.F_SETPIPE_SZ, pipeBytes) })
	}
}

// privateBytes returns the resident memory of a process without its mapped files, or 0 if it has exited.
func privateBytes(pid int) int64 {
	statm, err := os.ReadFile(fmt.Sprintf("/proc/%d/statm", pid))
	if err != nil {
		return 0
	}
	var virtual, resident, shared int64
	if _, err := fmt.Sscan(string(statm), &virtual, &resident, &shared); err != nil {
		return 0
	}
	return (resident - shared) * int64(os.Getpagesize())
}
