//go:build external && linux

package network

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"nyala/connector/api"
	"nyala/test/internal/rig"
	"nyala/tools/child"
)

const (
	peerPort   = 7401
	httpPort   = 7481
	partitions = 6
	// settleTimeout bounds the time to become healthy, which includes a node's probation.
	settleTimeout = 4 * time.Minute
)

// settling is the wait for a state that the cluster reaches by itself.
var settling = rig.Wait{Timeout: settleTimeout, Every: time.Second}

// cluster is the nodes of one scenario. The table kv takes puts, and the table events reads the
// topic, which has the scenario's name, like the consumer group.
//
// It is not a rig.Cluster, because its nodes have host names, fixed ports, racks and volumes, and a
// fault replaces their standard error.
type cluster struct {
	scenario
	t       *testing.T
	dir     string
	net     *subnet
	brokers *brokers
	admin   *kadm.Client
	load    *load

	members   []id
	processes [n6 + 1]atomic.Pointer[child.Process] // nil while the test has stopped the node
	repairs   []func()                              // end the faults that are not rules

	client        *http.Client
	access, token string // the section of the configuration, and the admin's token
}

func startCluster(t *testing.T, s scenario, net *subnet, b *brokers) *cluster {
	c := &cluster{scenario: s, t: t, dir: filepath.Join(*root, s.name), net: net, brokers: b, admin: kadm.NewClient(b.client(t))}
	rig.Check(t, os.Mkdir(c.dir, 0o755))
	t.Cleanup(c.close)
	for n := range id(cmp.Or(s.nodes, len(s.racks), 3)) {
		c.members = append(c.members, n+1)
	}
	if s.volume != "" {
		c.mountVolume()
	}
	c.setUpAccess()
	c.configure()
	c.start(c.members...)
	_, err := c.admin.CreateTopic(t.Context(), partitions, int16(len(b.ports)), nil, c.name)
	rig.Check(t, err)
	c.awaitHealthy()
	c.apply(fmt.Sprintf("tables: [%s, %s]\nconnectors: [{name: feed, edition: 2, table: events, write: upsert, topics: [%s], "+
		"consumer_group: %[3]s}]\n", table("kv", len(c.members)), table("events", len(c.members)), c.name))
	settling.Await(t, "work on each node", c.balanced)
	c.load = startLoad(c)
	settling.Await(t, "the load", c.load.flowing)
	return c
}

func table(name string, buckets int) string {
	return fmt.Sprintf("{name: %s, primary_key: [id], hash: {buckets: %d}, columns: [{name: id, type: int64}, {name: v, type: int64}, "+
		"{name: pad, type: string, nullable: true}]}", name, buckets)
}

func (c *cluster) file(name string) string { return filepath.Join(c.dir, name) }

func (c *cluster) logFile(n id) string { return c.file(n.String() + ".log") }

// configure writes the configuration file of the current members.
func (c *cluster) configure() {
	text := fmt.Sprintf("%s\nkafka: {brokers: [%s]}\ncluster:\n  name: network\n  %s\n  nodes:\n",
		c.access, strings.Join(c.brokers.addresses(), ", "), c.setting)
	for _, n := range c.members {
		more := ""
		if c.racks != "" {
			more += ", rack: " + c.racks[n-1:n]
		}
		if c.volume == n.String()+"/tablets" {
			more += fmt.Sprintf(", disks: [%s/data]", c.file(c.volume))
		}
		text += fmt.Sprintf("    - {id: %s, peer: '%s:%d', http: ':%d', data: %s/data%s}\n",
			n, c.net.name(n), peerPort, httpPort, c.file(n.String()), more)
	}
	rig.Check(c.t, os.WriteFile(c.file("nyala.yaml"), []byte(text), 0o644))
}

func (c *cluster) runCommand(n id) *exec.Cmd {
	cmd := c.net.hosts[n].Command(*nyala, "run", "--config", c.file("nyala.yaml"), "--node", n.String())
	cmd.Dir, cmd.Env = c.dir, []string{} // no proxy of the machine
	return cmd
}

func (c *cluster) start(nodes ...id) {
	for _, n := range nodes {
		p, err := child.StartWithLog(c.runCommand(n), c.logFile(n))
		rig.Check(c.t, err)
		c.processes[n].Store(p)
	}
}

func (c *cluster) stop(n id) { rig.Check(c.t, c.processes[n].Swap(nil).Stop(time.Minute)) }

func (c *cluster) kill(n id) { c.processes[n].Swap(nil).Kill() }

func (c *cluster) wipe(n id) { rig.Check(c.t, os.RemoveAll(c.file(n.String()))) }

// running returns the nodes that the test has started and not stopped.
func (c *cluster) running() (nodes []id) {
	for n := n1; n <= n6; n++ {
		if c.processes[n].Load() != nil {
			nodes = append(nodes, n)
		}
	}
	return nodes
}

// tryCommand runs nyala on the hub against a node, and returns all of its output.
func (c *cluster) tryCommand(n id, args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(c.t.Context(), settleTimeout)
	defer cancel()
	cli := rig.CLI{Binary: *nyala, Dir: c.dir, Env: []string{}, Server: c.url(n)}
	if c.tls {
		cli.Token, cli.CAFile = c.token, c.file(caFile)
	}
	out, err := cli.Command(ctx, args...).CombinedOutput()
	return string(out), err
}

func (c *cluster) command(n id, args ...string) {
	c.t.Helper()
	if out, err := c.tryCommand(n, args...); err != nil {
		c.t.Fatalf("nyala %s: %v\n%s", strings.Join(args, " "), err, out)
	}
}

func (c *cluster) apply(definition string) {
	rig.Check(c.t, os.WriteFile(c.file("definition.yaml"), []byte(definition), 0o644))
	c.command(n1, "apply", "definition.yaml", "--add", "--yes")
}

func (c *cluster) awaitHealthy() {
	c.t.Helper()
	settling.Await(c.t, "healthy nodes", func() error {
		for _, n := range c.running() {
			if c.processes[n].Load().Ended() {
				c.t.Fatalf("%s has exited:\n%s", n, child.Tail(c.logFile(n), 5))
			}
			if s := c.status(n); !s.Healthy {
				return fmt.Errorf("%s is not healthy: %q", n, s.Reasons)
			}
			if _, err := c.request(n, "/ready", "", requestTimeout); err != nil {
				return err
			}
		}
		return nil
	})
}

// balanced requires that each node has work that a fault can interrupt.
func (c *cluster) balanced() error {
	s := c.status(n1)
	if !s.Healthy || len(s.Connectors) == 0 {
		return errors.New("not healthy: " + findings(s))
	}
	for _, n := range s.Nodes {
		reads := slices.ContainsFunc(s.Connectors[0].Partitions, func(p api.Partition) bool { return p.Node == n.ID })
		leads := slices.ContainsFunc(s.Tablets, func(t api.Tablet) bool { return t.Leader == n.ID && !strings.Contains(t.Table, ".") })
		if !reads || !leads {
			return fmt.Errorf("%s: reads a partition: %t; leads a tablet: %t", n.ID, reads, leads)
		}
	}
	return nil
}

// logged counts a text in the logs of all nodes.
func (c *cluster) logged(text string) (count int) {
	files, err := filepath.Glob(c.file("n?.log"))
	rig.Check(c.t, err)
	for _, file := range files {
		log, err := os.ReadFile(file)
		rig.Check(c.t, err)
		count += strings.Count(string(log), text)
	}
	return count
}

func (c *cluster) endFaults() {
	c.net.clear()
	for _, repair := range c.repairs {
		repair()
	}
	c.repairs = nil
}

// repair ends all faults, starts the stopped members, and waits until all are healthy and ready.
func (c *cluster) repair() {
	began := time.Now()
	c.endFaults()
	for _, n := range c.members {
		if c.processes[n].Load() == nil {
			c.start(n)
		}
	}
	c.awaitHealthy()
	c.t.Logf("healthy %.0f s after the repair", time.Since(began).Seconds())
}

// close keeps the nodes' data only after a failure.
func (c *cluster) close() {
	c.endFaults()
	for _, n := range c.running() {
		c.kill(n)
	}
	for n := n1; n <= n6 && !c.t.Failed(); n++ {
		c.wipe(n)
	}
}
