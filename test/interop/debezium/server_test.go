//go:build debezium

package debezium

// A server's process, and waiting for what it does.

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"nyala/internal/launch"
	"nyala/tools/child"
)

const (
	retryAfter = 300 * time.Millisecond
	waitMax    = 10 * time.Minute // for one condition on a busy machine
)

// server is one run of a program. It is killed when the test ends.
type server struct {
	*child.Process
	name string
}

// startServer runs a command. A test that fails shows the end of what it printed.
func startServer(t *testing.T, name string, cmd *exec.Cmd) *server {
	t.Helper()
	log, err := os.Create(filepath.Join(t.TempDir(), name+".log"))
	check(t, err)
	defer log.Close() // the process has its own
	cmd.Stdout, cmd.Stderr = log, log
	p, err := child.Start(cmd)
	check(t, err)
	t.Cleanup(func() {
		p.Kill()
		if t.Failed() {
			t.Logf("%s said:\n%s", name, child.Tail(log.Name(), 30))
		}
	})
	return &server{p, name}
}

// await polls until ask succeeds. The server must not exit meanwhile.
func (s *server) await(t *testing.T, ask func() error) {
	t.Helper()
	deadline := time.After(waitMax)
	for err := ask(); err != nil; err = ask() {
		select {
		case <-s.Done():
			t.Fatalf("%s has ended (%s): %v", s.name, child.Cause(s.Wait()), err)
		case <-deadline:
			t.Fatalf("after %s: %v", waitMax, err)
		case <-time.After(retryAfter):
		}
	}
}

func (s *server) awaitPort(t *testing.T, port int) {
	t.Helper()
	s.await(t, func() error {
		conn, err := net.Dial("tcp", fmt.Sprint("127.0.0.1:", port))
		if err != nil {
			return err
		}
		return conn.Close()
	})
}

func freePort(t *testing.T) int {
	t.Helper()
	ports, err := launch.FreePorts(1)
	check(t, err)
	return ports[0]
}

func writeFile(t *testing.T, dir, name, text string) string {
	t.Helper()
	file := filepath.Join(dir, name)
	check(t, os.WriteFile(file, []byte(text), 0o644))
	return file
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
