package demo

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// startBroker runs a broker on a free port, and returns the address that it prints.
func startBroker(t *testing.T, dir string) (address string, stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	printed, messages := io.Pipe()
	var running sync.WaitGroup
	running.Go(func() { messages.CloseWithError(runBroker(ctx, 0, dir, messages)) })
	stop = func() {
		cancel()
		running.Wait()
	}
	t.Cleanup(stop)
	_, err := fmt.Fscanf(bufio.NewReader(printed), "a Kafka broker is listening on %s", &address)
	check(t, err)
	return address, stop
}

func TestBrokerKeepsRecordsThroughStopAndCrash(t *testing.T) {
	dir, crashed := t.TempDir(), t.TempDir()
	address, stop := startBroker(t, dir)
	if !strings.HasPrefix(address, "127.0.0.1:") {
		t.Errorf("it listens on %s, want loopback", address)
	}
	check(t, produceTo(address, "a\n", "orders", "--create"))
	stop()

	address, _ = startBroker(t, dir)
	check(t, produceTo(address, "b\n", "orders"))
	check(t, os.CopyFS(crashed, os.DirFS(dir))) // the files that SIGKILL would leave

	address, _ = startBroker(t, crashed)
	check(t, produceTo(address, "c\n", "orders"))
	if got, want := consume(t, address, "orders"), "null=a null=b null=c"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestBrokerWarnsOnceAfterCrash(t *testing.T) {
	dir, crashed := t.TempDir(), t.TempDir()
	startBroker(t, dir)
	check(t, os.CopyFS(crashed, os.DirFS(dir)))
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	for _, warns := range []bool{true, false} {
		var printed strings.Builder
		check(t, runBroker(ctx, 0, crashed, &printed))
		if strings.Contains(printed.String(), "did not stop cleanly") != warns {
			t.Errorf("got %q, want a warning: %t", &printed, warns)
		}
	}
}

func TestBrokerExplainsWhyItCannotStart(t *testing.T) {
	used, foreign, unused := t.TempDir(), t.TempDir(), filepath.Join(t.TempDir(), "new")
	address, _ := startBroker(t, used)
	taken, err := net.ResolveTCPAddr("tcp", address)
	check(t, err)
	check(t, os.WriteFile(filepath.Join(foreign, "notes.tmp"), nil, 0o600))
	ctx, cancel := context.WithCancel(t.Context())
	cancel() // a broker that does start returns at once
	for want, err := range map[string]error{
		"pass another --port":        runBroker(ctx, taken.Port, unused, io.Discard),
		"another broker is using it": runBroker(ctx, 0, used, io.Discard),
		"it contains notes.tmp":      runBroker(ctx, 0, foreign, io.Discard),
	} {
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
	if _, err := os.Stat(unused); err == nil {
		t.Error("a broker without a port has created its directory")
	}
}
