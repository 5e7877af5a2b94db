package control

// The nodes' reports of what they run, and whether they agree.

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/ingest/decode"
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

// needsAgreement reports whether agreed may hold back or change a command.
func needsAgreement(c catalog.Command) bool {
	switch c.(type) {
	case catalog.ChangeSettings, catalog.ChangeTable, catalog.CreateTable, catalog.SetReplicas, catalog.SetConnector, catalog.SetRemoved:
		return true
	}
	return false
}

// agreed drops the commands that must wait for other nodes. running is the digest of the revision.
// New settings and columns wait until all nodes run it with the same decoding rules. A new connector
// does not wait; it starts with rules that every node supports. Replica counts wait for agreement
// on cluster.replicas, which is in the nodes' files.
func (n Nodes) agreed(commands []catalog.Command, running string) (agreed []catalog.Command, errs []error) {
	oldest, newest := n.rules()
	for _, c := range commands {
		ok := true
		switch command := c.(type) {
		case catalog.ChangeSettings, catalog.ChangeTable:
			ok = oldest == newest && n.AllHave(func(l api.Local) bool { return l.Running == running })
		case catalog.CreateTable:
			ok = n.mayCreate(command)
		case catalog.SetReplicas:
			ok = n.haveReplicas(command)
		case catalog.SetRemoved:
			ok = !command.Removed || n.AllHave(func(l api.Local) bool { return l.Connectors[command.Connector].State == "" })
		case catalog.SetConnector:
			var err error
			if command.Settings, err = n.readableSettings(command.Settings); err != nil {
				errs = append(errs, fmt.Errorf("connector: settings of %s: %w", command.Name, err))
				continue
			}
			c = command
		}
		if ok {
			agreed = append(agreed, c)
		}
	}
	return agreed, errs
}

// readableSettings returns the same settings with decoding rules that all nodes support. The
// connector gets the newest rules once all nodes support them, as an ordinary new settings version.
func (n Nodes) readableSettings(text string) (string, error) {
	var s settings
	if err := json.Unmarshal([]byte(text), &s); err != nil {
		return "", err
	}
	known, _ := n.rules()
	return s.text(max(known, s.oldestRules()))
}

// rules returns the newest decoding rules that all nodes support, and the newest that any supports.
func (n Nodes) rules() (all, any decode.Rules) {
	for _, name := range n.up() {
		r := rulesOfNode(n.Said[name])
		if all == 0 {
			all, any = r, r
		}
		all, any = min(all, r), max(any, r)
	}
	return max(all, decode.FirstRules), max(any, decode.FirstRules)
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

// rulesOfNode returns the newest decoding rules that a node supports. Binaries of data format 1 do
// not report them.
func rulesOfNode(l api.Local) decode.Rules { return max(decode.Rules(l.Rules), decode.FirstRules) }

// byRules splits the nodes that are up by whether they support a version of the decoding rules.
func (n Nodes) byRules(rules decode.Rules) (older, newer []string) {
	for _, name := range n.up() {
		if rulesOfNode(n.Said[name]) < rules {
			older = append(older, name)
		} else {
			newer = append(newer, name)
		}
	}
	return older, newer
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
