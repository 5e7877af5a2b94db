package demo

// The demo's cluster: ports, broker, configuration and three node processes.

import (
	"fmt"
	"os"
	"path/filepath"

	"nyala/internal/launch"
	"nyala/tools/broker"
	"nyala/tools/child"
)

const (
	nodes      = 3
	partitions = 8
	buckets    = 4
	topic      = "app-events"
	table      = "events"
)

// cluster is the set of nodes and the broker that the demo runs.
type cluster struct {
	program string
	dir     string
	config  string
	kafka   *broker.Broker
	nodes   launch.Nodes
	gateway *gateway // set by startGateway, and reset by stopGateway
	guard   *guard
	exits   chan *launch.Exit // unexpected exits of the nodes
}

// prepare chooses ports, starts the broker and writes the configuration. It does not start the
// nodes.
func prepare(dir string) (c *cluster, err error) {
	c = &cluster{dir: dir, config: filepath.Join(dir, "nyala.yaml"), exits: make(chan *launch.Exit, nodes)}
	if c.program, err = os.Executable(); err != nil {
		return nil, fmt.Errorf("demo: cannot locate this executable, which is needed to run the nodes: %w", err)
	}
	if err := os.MkdirAll(filepath.Join(dir, "logs"), 0o755); err != nil {
		return nil, fmt.Errorf("demo: %w", err)
	}
	ports, err := launch.FreePorts(1, kafkaPort)
	if err != nil {
		return nil, fmt.Errorf("demo: %w", err)
	}
	if c.kafka, err = broker.Start(broker.Options{Ports: ports, Topics: []string{topic}, Partitions: partitions}); err != nil {
		return nil, err
	}
	if c.nodes, err = launch.NewNodes(1, nodes, dir, 7401, 7481, 7402, 7482, 7403, 7483); err == nil {
		err = os.WriteFile(c.config, []byte(c.text()), 0o644)
	}
	if err != nil {
		c.kafka.Close()
		return nil, fmt.Errorf("demo: %w", err)
	}
	for _, n := range c.nodes {
		n.Log, n.Exits = filepath.Join(dir, "logs", n.ID+".log"), c.exits
	}
	if !child.Guarded {
		c.guard, err = startGuard(c.program)
	}
	return c, err
}

// text returns the configuration, which a user can keep using after the demo.
func (c *cluster) text() string {
	return fmt.Sprintf(configuration, c.nodes.Section("demo", nodes), c.kafka.Addresses()[0], broker.ColumnsYAML(columns), buckets, topic)
}

const configuration = `# Made by nyala demo: three nodes on this machine.
%s
node:
  memory: 512MiB
kafka:
  brokers: ['%s']
tables:
  - name: events
    columns:%s
    primary_key: [tenant, event_time, event_id]
    hash: {columns: [event_id], buckets: %d}
    range: {column: event_time, every: 1d, ahead: 1}
connectors:
  - name: app-events
    topics: [%s]
    table: events
    format: json
    timestamp_unit: us
    add: {kafka_partition: partition, kafka_offset: offset}
`

// start starts a node's process.
func (c *cluster) start(n *launch.Node) error {
	if err := n.Start(c.program, c.config); err != nil {
		return fmt.Errorf("demo: cannot start node %s: %w", n.ID, err)
	}
	err := c.guard.watch(n.PID(), true)
	if err != nil {
		n.Kill()
	}
	return err
}

// stop stops the gateway and the running nodes gracefully.
func (c *cluster) stop() error {
	c.stopGateway()
	return launch.Each(c.nodes, func(n *launch.Node) error {
		if !n.Running() {
			return nil
		}
		if err := n.Stop(stopLimit); err != nil {
			return fmt.Errorf("demo: node %s: %w", n.ID, err)
		}
		return nil
	})
}

// close ends the processes that are still running, and closes the broker.
func (c *cluster) close() error {
	c.stopGateway()
	c.nodes.Kill()
	err := c.guard.close()
	c.kafka.Close()
	return err
}
