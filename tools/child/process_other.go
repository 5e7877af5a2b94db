//go:build !linux

package child

// On systems other than Linux, children keep running after this process exits.

import "syscall"

// Guarded reports whether the kernel kills children when this process exits. Here it does not, so
// children that must not survive need their own guard.
const Guarded = false

func endsWithUs() *syscall.SysProcAttr { return &syscall.SysProcAttr{Setpgid: true} }
