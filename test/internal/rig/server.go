package rig

// Other programs that run beside the nodes, and their ports.

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"nyala/internal/launch"
	"nyala/tools/child"
)

// Server is one run of a program, such as a database.
type Server struct {
	*child.Process
	Log  string // the file with its output
	name string
}

// StartServer runs a command until the test ends. Its standard error goes to the log, and so does
// its standard output unless the caller has redirected that.
func StartServer(t testing.TB, name string, cmd *exec.Cmd) *Server {
	t.Helper()
	s := &Server{name: name, Log: filepath.Join(t.TempDir(), "server.log")}
	log, err := os.Create(s.Log)
	Check(t, err)
	defer log.Close() // the process has its own descriptor
	cmd.Stderr = log
	if cmd.Stdout == nil {
		cmd.Stdout = log
	}
	s.Process, err = child.Start(cmd)
	Check(t, err)
	t.Cleanup(func() {
		s.Kill()
		if t.Failed() {
			t.Logf("the log of %s:\n%s", name, child.Tail(s.Log, failureLines))
		}
	})
	return s
}

// Await waits until check returns nil. The server must not exit meanwhile.
func (s *Server) Await(t testing.TB, timeout time.Duration, check func() error) {
	t.Helper()
	Wait{Timeout: timeout, Abort: s.exited}.Await(t, s.name, check)
}

// AwaitListening waits until the server accepts connections at an address.
func (s *Server) AwaitListening(t testing.TB, timeout time.Duration, address string) {
	t.Helper()
	s.Await(t, timeout, func() error { return Listening(address) })
}

func (s *Server) exited() error {
	if !s.Ended() {
		return nil
	}
	return fmt.Errorf("it has exited: %s", child.Cause(s.Wait()))
}

// FreePorts returns different loopback ports that are currently unused.
func FreePorts(t testing.TB, count int) []int {
	t.Helper()
	ports, err := launch.FreePorts(count)
	Check(t, err)
	return ports
}

// FreePort returns one such port.
func FreePort(t testing.TB) int { return FreePorts(t, 1)[0] }

// Loopback returns the address of a port on 127.0.0.1.
func Loopback(port int) string { return fmt.Sprint("127.0.0.1:", port) }
