package connectors

// The Kafka clusters of the node's file, and the work that runs once for each of them.

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"os"
	"slices"
	"sync"
	"time"

	"nyala/configs"
	"nyala/connector/internal/access/login"
	"nyala/ingest"
	"nyala/internal/kafkaname"
	"nyala/internal/wait"
)

// kafkaDialLimit is how long a broker may take to accept a connection.
const kafkaDialLimit = 5 * time.Second

// Kafka returns the options with which this node connects to a Kafka cluster. The name is that in a
// connector's kafka key.
func (s *Set) Kafka(name string) (ingest.Kafka, error) {
	switch settings := s.Definition.Now().Config.KafkaNamed(name); {
	case settings != nil:
		return kafkaOptions(settings, s.Self.ID, s.Dial, s.Logger)
	case name == "":
		return ingest.Kafka{}, errors.New("the node was started without a kafka section: add one to its file, and restart it")
	}
	return ingest.Kafka{}, fmt.Errorf("node %s cannot read it, because its file has no %s: add that, and reload the file with SIGHUP",
		s.Self.ID, kafkaname.Section(name))
}

// KafkaID queries the id of the default Kafka cluster.
func (s *Set) KafkaID(ctx context.Context) (string, error) {
	kafka, err := s.Kafka("")
	if err != nil {
		return "", err
	}
	return kafka.ClusterID(ctx)
}

// KafkaOf returns the options with which the named command connects to a configuration's Kafka and
// schema registry.
func KafkaOf(c *configs.Config, command string) (ingest.Kafka, error) {
	return kafkaOptions(c.Kafka, command, func(ctx context.Context, addr string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "tcp", addr)
	}, slog.Default())
}

type dialer = func(ctx context.Context, addr string) (net.Conn, error)

func kafkaOptions(settings *configs.Kafka, node string, connect dialer, logger *slog.Logger) (ingest.Kafka, error) {
	dial := func(ctx context.Context, _, addr string) (net.Conn, error) {
		// Without a timeout, an unresponsive broker would block all later requests, and a graceful
		// shutdown too.
		ctx, cancel := context.WithTimeout(ctx, kafkaDialLimit)
		defer cancel()
		return connect(ctx, addr)
	}
	out, err := login.Kafka(settings, login.Options{Dial: dial, Env: os.LookupEnv, Logger: logger})
	out.ClientID = kafkaname.ClientID(node)
	return out, err
}

// groupWatcher returns the group watcher that the connectors of a Kafka cluster share.
func (s *Set) groupWatcher(kafka string) *ingest.Lookout {
	l, _ := s.groupWatchers.LoadOrStore(kafka, &ingest.Lookout{})
	return l.(*ingest.Lookout)
}

// ForEachKafka runs a loop for the default Kafka cluster, and another one for each cluster that the
// definition names, now or later. With one loop for all, each timeout of a cluster that is down would
// delay the work for the others. It returns when ctx is done and the loops have returned.
func (s *Set) ForEachKafka(ctx context.Context, loop func(ctx context.Context, kafka string)) {
	var loops sync.WaitGroup
	defer loops.Wait()
	loops.Go(func() { loop(ctx, "") })
	started := map[string]bool{"": true}
	var seen *configs.Config
	for wait.Sleep(ctx, time.Second) {
		config := s.Definition.Now().Config
		if config == seen {
			continue
		}
		seen = config
		for _, k := range slices.Concat(config.Connectors, config.Creators) {
			if !started[k.Kafka] {
				started[k.Kafka] = true
				loops.Go(func() { loop(ctx, k.Kafka) })
			}
		}
	}
}

// NodesInGroups lists the nodes that are members of the connectors' consumer groups. It fails only if no
// Kafka cluster responds, so that one which is down does not hide what the others know.
func (s *Set) NodesInGroups(ctx context.Context) ([]string, error) {
	groups := map[string][]string{}
	for _, c := range s.Definition.Connectors() {
		groups[c.Kafka] = append(groups[c.Kafka], c.ConsumerGroup)
	}
	names := slices.Collect(maps.Keys(groups))
	members, errs := make([][]string, len(names)), make([]error, len(names))
	var queries sync.WaitGroup
	for i, name := range names {
		queries.Go(func() {
			kafka, err := s.Kafka(name)
			if err == nil {
				members[i], err = kafka.NodesInGroups(ctx, s.Catalog.Snapshot().Cluster.ID, groups[name]...)
			}
			errs[i] = err
		})
	}
	queries.Wait()
	nodes := slices.Compact(slices.Sorted(slices.Values(slices.Concat(members...))))
	if slices.Contains(errs, nil) {
		return nodes, nil
	}
	return nodes, errors.Join(errs...)
}
