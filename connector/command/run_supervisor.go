package command

// What nyala run does while its node is running: it reports readiness, reloads the file, and stops the node.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"time"

	"nyala/configs"
	"nyala/connector"
)

const (
	stopLimit = 30 * time.Second       // timeout for a node to drain and close
	readyPoll = 200 * time.Millisecond // interval between readiness checks
)

// supervisor attends to a started node until it ends.
type supervisor struct {
	node     *connector.Node
	self     configs.ClusterNode
	logger   *slog.Logger
	began    time.Time
	hangup   <-chan os.Signal
	load     func() (*configs.Config, error)
	setLevel func(ofFile string) error
	watcher  *nodesWatcher // nil unless NYALA_WATCH_NODES is set
	onReady  func()        // may be nil
}

// run returns when the node has ended. Canceling ctx stops the node.
func (s supervisor) run(ctx context.Context) error {
	var watch <-chan time.Time
	if s.watcher != nil {
		watch = time.Tick(watchInterval)
	}
	poll := time.NewTicker(readyPoll)
	defer poll.Stop()
	for {
		select {
		case <-poll.C:
			if s.node.Ready() {
				poll.Stop()
				s.reportReady()
			}
		case <-s.hangup:
			s.reload()
		case <-watch:
			if changed, err := s.watcher.changed(); err != nil {
				s.logger.Error("configuration not reloaded", "error", err)
			} else if changed {
				s.reload()
			}
		case <-s.node.Done():
			if errors.Is(s.node.Err(), connector.ErrRemoved) { // requested by a user, so not a failure
				s.logger.Warn("node was removed from the cluster", "node", s.self.ID, "next", "remove it from the configuration file")
				return s.node.Close()
			}
			return fmt.Errorf("node %s failed: %w", s.self.ID, cmp.Or(s.node.Close(), s.node.Err()))
		case <-ctx.Done():
			s.logger.Info("node stopping", "node", s.self.ID, "within", stopLimit)
			return stop(s.node, s.self.ID, s.logger)
		}
	}
}

func (s supervisor) reportReady() {
	s.logger.Info("node ready", "node", s.self.ID, "http", s.self.HTTP, "peer", s.self.Peer, "data", s.self.Data,
		"took", time.Since(s.began).Round(time.Millisecond))
	if s.onReady != nil {
		s.onReady()
	}
}

func (s supervisor) reload() {
	_ = s.node.Reload(func() (*configs.Config, error) { // it reports an error in the log and the status
		file, err := s.load()
		if err != nil {
			return nil, err
		}
		return file, s.setLevel(file.Node.LogLevel)
	})
}

// stop drains and closes the node. If a component hangs, for example on a failed disk, the process
// exits after stopLimit. Acknowledged rows are already durable.
func stop(node *connector.Node, id string, logger *slog.Logger) error {
	began := time.Now()
	ctx, cancel := context.WithTimeout(context.Background(), stopLimit)
	defer cancel()
	done := make(chan error, 1)
	go func() { done <- node.Stop(ctx) }()
	select {
	case err := <-done:
		if err != nil {
			return fmt.Errorf("node %s stopped with an error: %w", id, err)
		}
		logger.Info("node stopped", "node", id, "took", time.Since(began).Round(time.Millisecond))
		return nil
	case <-ctx.Done():
		return fmt.Errorf("node %s did not stop within %s and was terminated: no acknowledged row is lost", id, stopLimit)
	}
}
