package node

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

// clientID returns a node's Kafka client id.
func clientID(node string) string { return "nyala-" + node }

// kafka returns the options with which this node connects to a Kafka cluster. The name is that in a
// connector's kafka key.
func (n *Node) kafka(name string) (ingest.Kafka, error) {
	switch settings := n.Definition.Now().Config.KafkaNamed(name); {
	case settings != nil:
		return kafkaOptions(settings, &n.options, n.log)
	case name == "":
		return ingest.Kafka{}, errors.New("the node was started without a kafka section: add one to its file, and restart it")
	}
	return ingest.Kafka{}, fmt.Errorf("node %s cannot read it, because its file has no %s: add that, and reload the file with SIGHUP",
		n.options.Node, kafkaname.Section(name))
}

// kafkaID queries the id of the default Kafka cluster.
func (n *Node) kafkaID(ctx context.Context) (string, error) {
	kafka, err := n.kafka("")
	if err != nil {
		return "", err
	}
	return kafka.ClusterID(ctx)
}

// KafkaOf returns the options with which the named command connects to a configuration's Kafka and
// schema registry.
func KafkaOf(c *configs.Config, command string) (ingest.Kafka, error) {
	return kafkaOptions(c.Kafka, &Options{Node: command, Dial: func(ctx context.Context, addr string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "tcp", addr)
	}}, slog.Default())
}

func kafkaOptions(settings *configs.Kafka, o *Options, logger *slog.Logger) (ingest.Kafka, error) {
	dial := func(ctx context.Context, _, addr string) (net.Conn, error) {
		// Without a timeout, an unresponsive broker would block all later requests, and a graceful
		// shutdown too.
		ctx, cancel := context.WithTimeout(ctx, kafkaDialLimit)
		defer cancel()
		return o.Dial(ctx, addr)
	}
	out, err := login.Kafka(settings, login.Options{Dial: dial, Env: os.LookupEnv, Logger: logger})
	out.ClientID = clientID(o.Node)
	return out, err
}

// groupWatcher returns the group watcher that the connectors of a Kafka cluster share.
func (n *Node) groupWatcher(kafka string) *ingest.Lookout {
	l, _ := n.groupWatchers.LoadOrStore(kafka, &ingest.Lookout{})
	return l.(*ingest.Lookout)
}

// forEachKafka runs a loop for the default Kafka cluster, and another one for each cluster that the
// definition names, now or later. With one loop for all, each timeout of a cluster that is down would
// delay the work for the others.
func (n *Node) forEachKafka(loop func(ctx context.Context, kafka string)) {
	n.background(func(ctx context.Context) {
		var loops sync.WaitGroup
		defer loops.Wait()
		loops.Go(func() { loop(ctx, "") })
		started := map[string]bool{"": true}
		var seen *configs.Config
		for wait.Sleep(ctx, time.Second) {
			config := n.Definition.Now().Config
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
	})
}

// nodesInGroups is contact.inGroups. It fails only if no Kafka cluster responds, so that one which
// is down does not hide what the others know.
func (n *Node) nodesInGroups(ctx context.Context) ([]string, error) {
	groups := map[string][]string{}
	for _, c := range n.Definition.Connectors() {
		groups[c.Kafka] = append(groups[c.Kafka], c.ConsumerGroup)
	}
	names := slices.Collect(maps.Keys(groups))
	members, errs := make([][]string, len(names)), make([]error, len(names))
	var queries sync.WaitGroup
	for i, name := range names {
		queries.Go(func() {
			kafka, err := n.kafka(name)
			if err == nil {
				members[i], err = kafka.NodesInGroups(ctx, n.Catalog.Snapshot().Cluster.ID, groups[name]...)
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
