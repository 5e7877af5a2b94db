package child

// A child process: its signals, exit and log.

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"syscall"
	"time"
)

// Process is a child process. All methods are safe for concurrent use.
type Process struct {
	cmd  *exec.Cmd
	done chan struct{} // closed when it has exited, after err is set
	err  error
}

// Start starts a command. It overwrites the command's SysProcAttr, except for the Credential.
func Start(cmd *exec.Cmd) (*Process, error) {
	p := &Process{cmd: cmd, done: make(chan struct{})}
	attributes := endsWithUs()
	if cmd.SysProcAttr != nil {
		attributes.Credential = cmd.SysProcAttr.Credential
	}
	cmd.SysProcAttr = attributes
	running := make(chan error)
	go func() {
		runtime.LockOSThread()
		err := cmd.Start()
		running <- err
		if err == nil {
			p.err = cmd.Wait()
		}
		close(p.done)
	}()
	if err := <-running; err != nil {
		return nil, err
	}
	return p, nil
}

// StartLogged starts a command whose output is appended to a file.
func StartLogged(log, name string, args ...string) (*Process, error) {
	return StartWithLog(exec.Command(name, args...), log)
}

// StartWithLog is StartLogged for a prepared command.
func StartWithLog(cmd *exec.Cmd, log string) (*Process, error) {
	out, err := os.OpenFile(log, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return nil, fmt.Errorf("log: %w", err)
	}
	defer out.Close() // the child has its own descriptor
	cmd.Stdout, cmd.Stderr = out, out
	return Start(cmd)
}

// PID returns the process id, which is also the process group id.
func (p *Process) PID() int { return p.cmd.Process.Pid }

// Done returns a channel that is closed when the process has exited.
func (p *Process) Done() <-chan struct{} { return p.done }

// Wait waits for the process to exit and returns its error.
func (p *Process) Wait() error {
	<-p.done
	return p.err
}

// Ended reports whether the process has exited.
func (p *Process) Ended() bool {
	select {
	case <-p.done:
		return true
	default:
		return false
	}
}

// Signal sends a signal to the process and its children, unless it has exited.
func (p *Process) Signal(s syscall.Signal) {
	if !p.Ended() {
		_ = syscall.Kill(-p.PID(), s) // fails only if it has just exited
	}
}

// Kill kills the process with SIGKILL and waits for it to exit.
func (p *Process) Kill() {
	p.Signal(syscall.SIGKILL)
	<-p.done
}

// Stop sends SIGTERM and returns the process's exit error. It kills the process after limit.
func (p *Process) Stop(limit time.Duration) error {
	_ = p.cmd.Process.Signal(syscall.SIGTERM) // not to its group; fails only if it has exited
	select {
	case <-p.done:
		return p.err
	case <-time.After(limit):
		p.Kill()
		return fmt.Errorf("it did not exit within %s and was killed", limit)
	}
}

// tailBytes bounds what Tail reads.
const tailBytes = 64 << 10

// Tail returns the last lines of a log, indented.
func Tail(log string, lines int) string {
	f, err := os.Open(log)
	if err != nil {
		return "    " + err.Error()
	}
	defer f.Close()
	if info, err := f.Stat(); err == nil && info.Size() > tailBytes {
		_, _ = f.Seek(-tailBytes, io.SeekEnd) // if the seek fails, the beginning is shown
	}
	text, err := io.ReadAll(io.LimitReader(f, tailBytes))
	text = bytes.TrimSpace(text)
	if len(text) == 0 {
		return "    (it said nothing)" + strings.TrimPrefix(fmt.Sprint(": ", err), ": <nil>")
	}
	all := strings.Split(string(text), "\n")
	return "    " + strings.Join(all[max(0, len(all)-lines):], "\n    ")
}

// Cause describes how a process exited.
func Cause(err error) string {
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		if status, ok := exit.Sys().(syscall.WaitStatus); ok && status.Signaled() {
			return "killed by " + status.Signal().String()
		}
		return exit.String()
	}
	if err == nil {
		return "exit status 0"
	}
	return err.Error()
}
