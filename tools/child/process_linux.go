package child

// On Linux, the kernel kills children when this process exits.

import "syscall"

// Guarded reports whether the kernel kills children when this process exits.
const Guarded = true

func endsWithUs() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
}
