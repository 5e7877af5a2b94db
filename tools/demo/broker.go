package demo

// The nyala demo broker command, which runs the embedded Kafka broker by itself.

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"net"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"syscall"

	"github.com/spf13/cobra"

	"nyala/store/vfs"
	"nyala/tools/broker"
)

const (
	kafkaPort = 9092

	// brokerLock is the file that a running broker locks. It also marks a directory as a broker's.
	brokerLock = "demo-broker.lock"

	// brokerRunning is the file that exists from a broker's start until it has saved its state.
	brokerRunning = "demo-broker.running"
)

func brokerCommand() *cobra.Command {
	var port int
	var dir string
	c := &cobra.Command{
		Use:   "broker",
		Short: "Run a Kafka broker for trials",
		Long: `Runs a Kafka-compatible broker until Ctrl-C. It is for trials only: it has no replication and no
authentication, so it listens only on 127.0.0.1. A later release may not read its files.

Topics, records and committed offsets stay in --dir when the broker stops, and are served again when
it restarts. To start over, delete that directory and the data of the nodes that have read from it.

Unlike Kafka, it forgets its producers if it is killed. Their retries can then duplicate records, and
their transactions can be lost, so test a broker's crash with a real one.

The broker starts without topics. Create them with nyala demo produce --create, or any Kafka client.`,
		Example: "  nyala demo broker\n  nyala demo broker --port 19092 --dir /tmp/kafka-data",
		Args:    cobra.NoArgs,
		PreRunE: func(*cobra.Command, []string) error {
			if port < 1 || port > math.MaxUint16 {
				return fmt.Errorf("demo: --port %d: want 1 to %d", port, math.MaxUint16)
			}
			if dir == "" {
				return errors.New("demo: --dir is empty: want a directory for the records")
			}
			return nil
		},
		RunE: func(c *cobra.Command, _ []string) error {
			ctx, stop := signal.NotifyContext(c.Context(), os.Interrupt, syscall.SIGTERM)
			defer stop()
			context.AfterFunc(ctx, stop) // a second signal kills the process
			return runBroker(ctx, port, dir, c.ErrOrStderr())
		},
	}
	c.Flags().IntVar(&port, "port", kafkaPort, "listen on this port of 127.0.0.1")
	c.Flags().StringVar(&dir, "dir", "kafka-data", "keep the records in this directory")
	return c
}

// runBroker serves until ctx is done. The records are always on disk: after a restart from memory,
// a node would find its topics recreated, and stop their connectors.
func runBroker(ctx context.Context, port int, dir string, messages io.Writer) error {
	// Listen first, so that a port in use leaves no directory behind.
	listener, err := net.Listen("tcp", fmt.Sprint("127.0.0.1:", port))
	if errors.Is(err, syscall.EADDRINUSE) {
		return fmt.Errorf("demo: port %d is in use, perhaps by Kafka or another nyala demo: stop that program, or pass another --port, "+
			"and use it in --brokers and kafka.brokers too", port)
	}
	if err != nil {
		return fmt.Errorf("demo: %w", err)
	}
	defer listener.Close()
	absolute, err := filepath.Abs(dir)
	if err != nil {
		return fmt.Errorf("demo: --dir %s: %w", dir, err)
	}
	lock, err := lockBrokerDirectory(absolute)
	if err != nil {
		return fmt.Errorf("demo: --dir %s: %w", dir, err)
	}
	defer lock.Close()
	running := filepath.Join(absolute, brokerRunning)
	warning := ""
	if _, err := os.Stat(running); err == nil {
		warning = "warning: the last broker did not stop cleanly, so a producer's retries can duplicate records, and " +
			"transactions can be lost: if you use them, start over\n"
	}
	if err := os.WriteFile(running, nil, 0o600); err != nil {
		return fmt.Errorf("demo: --dir %s: %w", dir, err)
	}
	kafka, err := broker.Start(broker.Options{Folder: absolute, Listen: func(_, _ string) (net.Listener, error) { return listener, nil }})
	if err != nil {
		return fmt.Errorf("demo: --dir %s: %w: to start without its records, delete the directory", dir, err)
	}
	fmt.Fprintf(messages, "a Kafka broker is listening on %s until Ctrl-C\n"+
		"it is for trials only: it has no replication and no authentication\n"+
		"its records stay in %s when it stops\n%s", listener.Addr(), absolute, warning)
	<-ctx.Done()
	kafka.Close()
	return os.Remove(running)
}

// lockBrokerDirectory creates and locks dir. It rejects a directory with other contents, because
// the broker overwrites and deletes files in it.
func lockBrokerDirectory(dir string) (io.Closer, error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	marked := slices.ContainsFunc(entries, func(e os.DirEntry) bool { return e.Name() == brokerLock })
	if len(entries) > 0 && !marked {
		return nil, fmt.Errorf("it contains %s, and is not a demo broker's directory: pass a new or empty one", entries[0].Name())
	}
	lock, err := vfs.OS().Lock(filepath.Join(dir, brokerLock))
	if errors.Is(err, vfs.ErrLocked) {
		return nil, errors.New("another broker is using it: stop that broker, or pass another directory")
	}
	return lock, err
}
