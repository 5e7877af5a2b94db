package rig

// A cluster's configuration file. Nodes see a change at their next start.

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"nyala/internal/launch"
)

// Options describe a cluster. The zero value is one node of the working tree, without Kafka or
// tables.
type Options struct {
	Binary  string        // "" means that the working tree is built
	Dir     string        // for the configuration, the logs and the data; "" means a temporary one
	Timeout time.Duration // for each wait; 0 means 3 minutes

	Name         string   // cluster.name; "" means test
	Nodes        int      // they are named from n1 on, and up to three of them are replicas; 0 means 1
	Memory       string   // node.memory, such as 1GiB; "" means the product's default
	Destinations []string // the elements of node.destinations, each in YAML
	Kafka        string   // the address of a broker; "" means none
	Definition   string   // the rest of the file, such as its tables and connectors
}

// definitionMark is the line of the file after which the definition starts.
const definitionMark = "# The test's definition follows.\n"

// Configure is NewCluster for a program that is not a test. It requires Binary and Dir, and the
// caller must close the cluster.
func Configure(o Options) (*Cluster, error) {
	c := &Cluster{Binary: o.Binary, Dir: o.Dir, Config: filepath.Join(o.Dir, "nyala.yaml"), Timeout: cmp.Or(o.Timeout, 3*time.Minute),
		Transport: &http.Transport{MaxIdleConnsPerHost: 8}}
	if err := c.create(max(o.Nodes, 1)); err != nil {
		return nil, err
	}
	text := c.launched().Section(cmp.Or(o.Name, "test"), min(len(c.Nodes), 3))
	if o.Memory != "" || len(o.Destinations) > 0 {
		text += "node:\n"
	}
	if o.Memory != "" {
		text += "  memory: " + o.Memory + "\n"
	}
	if len(o.Destinations) > 0 {
		text += "  destinations: [" + strings.Join(o.Destinations, ", ") + "]\n"
	}
	if o.Kafka != "" {
		text += "kafka:\n  brokers: ['" + o.Kafka + "']\n"
	}
	return c, os.WriteFile(c.Config, []byte(text+definitionMark+o.Definition), 0o644)
}

// Replace replaces all occurrences of a text in the file. It fails if there is none.
func (c *Cluster) Replace(old, new string) error {
	text, err := os.ReadFile(c.Config)
	if err != nil {
		return err
	}
	if !strings.Contains(string(text), old) {
		return fmt.Errorf("rig: %s has no %q", c.Config, old)
	}
	return os.WriteFile(c.Config, []byte(strings.ReplaceAll(string(text), old, new)), 0o644)
}

// Define replaces the part of the file that came from Options.Definition.
func (c *Cluster) Define(t testing.TB, definition string) {
	t.Helper()
	text, err := os.ReadFile(c.Config)
	Check(t, err)
	_, old, _ := strings.Cut(string(text), definitionMark)
	Check(t, c.Replace(definitionMark+old, definitionMark+definition))
}

// Add adds a node with the next id to the file. It does not start the node.
func (c *Cluster) Add() (*Node, error) {
	last := c.Nodes[len(c.Nodes)-1].Entry()
	if err := c.create(1); err != nil {
		return nil, err
	}
	added := c.Nodes[len(c.Nodes)-1]
	return added, c.Replace(last, last+added.Entry())
}

// TakeOut kills a node and removes it from the file.
func (c *Cluster) TakeOut(n *Node) error {
	n.Kill()
	c.Nodes = slices.DeleteFunc(slices.Clone(c.Nodes), func(other *Node) bool { return other == n })
	return c.Replace(n.Entry(), "")
}

// Secure turns TLS and tokens on with nyala access init, which writes its files to the folder
// access. Call it before the nodes start.
func (c *Cluster) Secure(t testing.TB) {
	t.Helper()
	section := c.Nyala(t, "access", "init", "--config", c.Config)
	Check(t, c.Replace(definitionMark, section+"\n"+definitionMark))
	c.CAFile = filepath.Join(c.Dir, "access", "ca.crt")
	ca, err := os.ReadFile(c.CAFile)
	Check(t, err)
	c.Transport.TLSClientConfig = &tls.Config{RootCAs: x509.NewCertPool()}
	c.Transport.TLSClientConfig.RootCAs.AppendCertsFromPEM(ca)
}

// SetAccess adds a setting, such as "plain_http: true", to the section that Secure has written.
func (c *Cluster) SetAccess(t testing.TB, setting string) {
	t.Helper()
	Check(t, c.Replace(definitionMark, "  "+setting+"\n"+definitionMark))
}

// NewToken creates a token with some rights in the files of a secured cluster, and returns it.
func (c *Cluster) NewToken(t testing.TB, name string, rights ...string) string {
	t.Helper()
	out, err := CLI{Binary: c.Binary}.Run(t.Context(), append([]string{"token", "create", "--config", c.Config, name}, rights...)...)
	Check(t, err)
	return strings.TrimSpace(string(out))
}

// create appends nodes with the next ids, on free ports.
func (c *Cluster) create(count int) error {
	nodes, err := launch.NewNodes(c.created+1, count, c.Dir)
	for _, n := range nodes {
		n.Data = filepath.Join(c.Dir, "data", n.ID)
		c.Nodes = append(c.Nodes, &Node{Node: n, cluster: c})
	}
	c.created += len(nodes)
	return err
}
