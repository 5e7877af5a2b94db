package control

// The nodes' reports of what they run, and whether they agree.

import (
	"slices"
	"strings"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/store/schema"
)

// Nodes holds the reports of all configured nodes at one moment.
type Nodes struct {
	Names []string             // in the order of the configuration
	Said  map[string]api.Local // the reports by node; a node that did not respond is down
	// Awaited counts the nodes that are down and have never joined. They are not part of a quorum.
	Awaited int
}

// up lists the nodes that responded.
func (n Nodes) up() (names []string) {
	for _, name := range n.Names {
		if l, ok := n.Said[name]; ok && l.Node.State != api.StateDown {
			names = append(names, name)
		}
	}
	return names
}

// AllHave reports whether a quorum of the nodes is up, and has is true for all that are up.
func (n Nodes) AllHave(has func(api.Local) bool) bool {
	up := n.up()
	return len(up) > (len(n.Names)-n.Awaited)/2 && !slices.ContainsFunc(up, func(name string) bool { return !has(n.Said[name]) })
}

// needsAgreement reports whether agreed may hold back a command.
func needsAgreement(c catalog.Command) bool {
	switch c.(type) {
	case catalog.ChangeSettings, catalog.ChangeTable, catalog.CreateTable, catalog.SetReplicas, catalog.SetRemoved:
		return true
	}
	return false
}

// agreed drops the commands that must wait for other nodes. running is the digest of the revision.
// New settings and columns wait until all nodes run it. Replica counts wait for agreement on
// cluster.replicas, which is in the nodes' files.
func (n Nodes) agreed(commands []catalog.Command, running string) (agreed []catalog.Command) {
	for _, c := range commands {
		ok := true
		switch command := c.(type) {
		case catalog.ChangeSettings, catalog.ChangeTable:
			ok = n.AllHave(func(l api.Local) bool { return l.Running == running })
		case catalog.CreateTable:
			ok = n.mayCreate(command)
		case catalog.SetReplicas:
			ok = n.haveReplicas(command)
		case catalog.SetRemoved:
			ok = !command.Removed || n.AllHave(func(l api.Local) bool { return l.Connectors[command.Connector].State == "" })
		}
		if ok {
			agreed = append(agreed, c)
		}
	}
	return agreed
}

// format returns the format to which the catalog may be raised: the newest that this binary and all
// nodes support. A node that is down may run the previous release, so a rolling upgrade waits for
// it. A catalog below catalog.RollingFormat cannot work, so it does not wait if it can go straight to
// the newest format: the handshake then rejects a node that comes back with an older release.
func (n Nodes) format(current, newest int) int {
	if current < catalog.RollingFormat && !slices.ContainsFunc(n.up(), func(name string) bool { return n.Said[name].Format < newest }) {
		return newest
	}
	for _, name := range n.Names {
		newest = min(newest, n.Said[name].Format) // 0 if it is down
	}
	return max(current, newest)
}

// DefinitionOf returns a fingerprint of a table as a configuration file defines it, without the
// changes that records caused.
func DefinitionOf(s *schema.Schema) string {
	d := *s
	d.Version = 1
	d.Columns = nil
	for _, c := range s.Columns {
		for c.Earlier != nil && c.Earlier.Evolved {
			c = c.Earlier.Column
		}
		if c.Field == "" || c.Earlier != nil {
			c.Since, c.ID = 0, schema.ColumnID(len(d.Columns)+1)
			d.Columns = append(d.Columns, c.Narrow())
		}
	}
	return Fingerprint(string(d.Text()))
}

// distinct returns the values that the nodes that are up have for a setting, and a text that says
// which nodes have which. value returns false for a node that lacks the setting.
func distinct[V comparable](n Nodes, value func(api.Local) (V, bool), text func(V) string) (values []V, which string) {
	nodes := map[V][]string{}
	for _, name := range n.up() {
		if v, ok := value(n.Said[name]); ok {
			if nodes[v] == nil {
				values = append(values, v)
			}
			nodes[v] = append(nodes[v], name)
		}
	}
	var each []string
	for _, v := range values {
		each = append(each, text(v)+" on "+strings.Join(nodes[v], ", "))
	}
	return values, strings.Join(each, "; ")
}
