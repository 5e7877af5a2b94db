package launch

import (
	"context"
	"errors"
	"net"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// start runs a shell in place of the binary, and waits until it has logged its arguments.
func start(t *testing.T, n *Node, word string) {
	t.Helper()
	n.Prefix = []string{"/bin/sh", "-c", `trap 'exit 3' TERM; echo $WORD "$0" "$@"; while :; do sleep 0.01; done`}
	n.Args, n.Env = []string{"-x"}, []string{"WORD=" + word}
	check(t, n.Start("nyala", "file"))
	t.Cleanup(n.Kill)
	check(t, Nodes{n}.Await(t.Context(), time.Minute, time.Millisecond, func(context.Context) error {
		if got := strings.TrimSpace(n.Tail(1)); got != word+" nyala run --config file --node "+n.ID+" -x" {
			return errors.New(got)
		}
		return nil
	}))
}

func TestOnlyUnexpectedExitsAreReported(t *testing.T) {
	nodes, err := NewNodes(1, 2, t.TempDir()) // the first never starts
	check(t, err)
	n, exits := nodes[1], make(chan *Exit, 3)
	n.Exits = exits
	start(t, n, "killed")
	if now, peak := Resident(n.PID()); runtime.GOOS == "linux" && (now < 4096 || peak < 4096) {
		t.Errorf("got %d resident bytes, and a peak of %d", now, peak)
	}
	nodes.Kill()
	if n.Running() || nodes.Failed() != nil {
		t.Errorf("after Kill: running %v, failed %v", n.Running(), nodes.Failed())
	}
	start(t, n, "stopped")
	err = Each(nodes, func(n *Node) error { return n.Stop(time.Minute) })
	if err == nil || err.Error() != "exit status 3" || nodes.Failed() != nil || n.Stop(time.Minute) != nil {
		t.Errorf("after Stop: got %v, failed %v", err, nodes.Failed())
	}
	start(t, n, "crashed")
	notReady := func(context.Context) error { return errors.New("no leader") }
	err = nodes.Await(t.Context(), 0, time.Hour, notReady)
	if err == nil || err.Error() != "after 0s (context deadline exceeded): no leader" {
		t.Errorf("timeout: got %v", err)
	}
	n.Signal(syscall.SIGALRM)
	for _, got := range []error{<-exits, nodes.Await(t.Context(), time.Minute, time.Millisecond, notReady)} {
		if want := "node n2 exited unexpectedly: killed by " + syscall.SIGALRM.String(); got == nil || got.Error() != want {
			t.Errorf("got %v, want %s", got, want)
		}
	}
	n.Kill()
	if n.Exited() != nil || len(exits) > 0 || !strings.Contains(n.Tail(9), "killed nyala") {
		t.Errorf("got exit %v, %d more reports, and the log\n%s", n.Exited(), len(exits), n.Tail(9))
	}
}

func TestPreferredPortsAreTakenOnlyIfFree(t *testing.T) {
	free, err := FreePorts(2)
	check(t, err)
	busy, err := net.Listen("tcp", address(free[0]))
	check(t, err)
	defer busy.Close()
	got, err := FreePorts(3, free[1], free[0], free[1])
	check(t, err)
	if got[0] != free[1] || got[1] == free[0] || got[2] == free[1] {
		t.Errorf("got %v, with %d busy and %d free", got, free[0], free[1])
	}
}

// A port stays unused until its process has started, and again after a kill. Parallel tests must
// not get it meanwhile.
func TestNoPortIsChosenTwice(t *testing.T) {
	chosen := map[int]bool{}
	for range 500 {
		ports, err := FreePorts(2)
		check(t, err)
		for _, port := range ports {
			if chosen[port] || port < portFirst || port >= portLast {
				t.Fatalf("got port %d after %d others, want a new one from %d to %d", port, len(chosen), portFirst, portLast-1)
			}
			chosen[port] = true
		}
	}
}
