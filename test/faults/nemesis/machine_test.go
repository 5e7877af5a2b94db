//go:build external

package nemesis

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"log/slog"
	"net"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"nyala/configs"
	"nyala/connector"
	"nyala/connector/command"
	"nyala/store/vfs"
)

// TestMain doubles as the cluster's binary. `run --config FILE --node ID` runs a node on a machine
// with faults, and all other commands are nyala's.
func TestMain(m *testing.M) {
	switch {
	case len(os.Args) < 2 || strings.HasPrefix(os.Args[1], "-"):
		m.Run()
	case os.Args[1] != "run":
		os.Exit(command.Main(os.Args[1:], os.Stdin, os.Stdout, os.Stderr, os.LookupEnv, command.Tools{}))
	default:
		if err := runNode(os.Args[3], os.Args[5]); err != nil {
			fmt.Fprintf(os.Stderr, "the node ends: %q\n", err)
			os.Exit(1)
		}
	}
}

// condition is the state of a node's machine. It is stored in a file, so that it outlives the
// node's process.
type condition struct {
	Proxy string        // through which the node dials; "": none
	Clock time.Duration // how far the clock is ahead
	Disk  diskFault
}

// diskFault is an injected disk fault. The zero value means none.
type diskFault struct {
	Op    vfs.Op // as in vfs.Rule
	Path  string
	Delay time.Duration
	Hangs bool
	Errno syscall.Errno
}

func conditionFile(dir, node string) string { return filepath.Join(dir, node+".json") }

func (c condition) write(file string) error {
	text, err := json.Marshal(c)
	if err != nil {
		return err
	}
	if err := os.WriteFile(file+".new", text, 0o644); err != nil {
		return err
	}
	return os.Rename(file+".new", file)
}

// machine is the disk and the clock of a node.
type machine struct {
	*vfs.Faulty
	file   string
	is     atomic.Pointer[condition]
	repair func() // ends the current disk fault
}

// look applies the machine's condition file.
func (m *machine) look() error {
	text, err := os.ReadFile(m.file)
	if err != nil {
		return err
	}
	var c condition
	if err := json.Unmarshal(text, &c); err != nil {
		return err
	}
	if was := m.is.Swap(&c); was != nil && was.Disk == c.Disk {
		return nil
	}
	m.repair()
	rule, repaired := vfs.Rule{Op: c.Disk.Op, Path: c.Disk.Path, Delay: c.Disk.Delay}, make(chan struct{})
	if c.Disk.Hangs {
		rule.Hang = repaired
	}
	if c.Disk.Errno != 0 {
		rule.Err, rule.Short = c.Disk.Errno, 100
	}
	remove := m.Add(rule)
	m.repair = func() { remove(); close(repaired) }
	return nil
}

// follow polls the file until the process exits.
func (m *machine) follow() {
	for range time.Tick(200 * time.Millisecond) {
		if err := m.look(); err != nil {
			panic(err)
		}
	}
}

// Space implements vfs.SpaceFS. A disk that fails writes with ENOSPC reports no free space.
func (m *machine) Space(name string) (vfs.Space, error) {
	space, err := m.Faulty.Space(name)
	if m.is.Load().Disk.Errno == syscall.ENOSPC {
		space.Free = 0
	}
	return space, err
}

func (m *machine) now() time.Time { return time.Now().Round(0).Add(m.is.Load().Clock) }

// runNode runs a node until SIGTERM, or until it fails. It flushes often, so that a run of a few
// minutes includes compactions, and replicas that are created from files.
func runNode(file, id string) error {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	config, err := configs.Load(file)
	if err != nil {
		return err
	}
	m := &machine{Faulty: vfs.NewFaulty(vfs.OS()), file: conditionFile(filepath.Dir(file), id), repair: func() {}}
	if err := m.look(); err != nil {
		return err
	}
	go m.follow()
	node, err := connector.Start(connector.Options{
		Config: config, Node: id, FS: m, Now: m.now, Entropy: rand.Reader, Logger: slog.New(slog.NewTextHandler(os.Stderr, nil)),
		Flush: connector.FlushOptions{Age: 8 * time.Second}, Segment: 8 << 20,
		Listen: func(addr string) (net.Listener, error) { return net.Listen("tcp", addr) },
		Dial: func(ctx context.Context, addr string) (net.Conn, error) {
			return dial(ctx, m.is.Load().Proxy, id, addr)
		},
	})
	if err != nil {
		return err
	}
	select {
	case <-node.Done():
		return cmp.Or(node.Close(), node.Err())
	case <-ctx.Done():
		return node.Stop(context.Background())
	}
}
