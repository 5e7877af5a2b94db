package control

// The nodes' reports of their configurations and binaries, and whether they agree.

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
	Said  map[string]api.Local // by name; a node that did not respond is down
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
	return len(up) > len(n.Names)/2 && !slices.ContainsFunc(up, func(name string) bool { return !has(n.Said[name]) })
}

// haveSettings reports whether all nodes' configuration files have these settings for a connector.
func (n Nodes) haveSettings(connector, settings string) bool {
	return n.AllHave(func(l api.Local) bool { return l.Settings[connector] == Fingerprint(settings) })
}

// haveColumns reports whether all nodes' configuration files define the table as the command does,
// and agree on its connectors' settings.
func (n Nodes) haveColumns(c catalog.ChangeTable) bool {
	return n.AllHave(func(l api.Local) bool {
		first := n.Said[n.up()[0]]
		return l.Tables[c.Table] == DefinitionOf(c.Schema) && !slices.ContainsFunc(c.Connectors, func(k catalog.ChangeSettings) bool {
			return l.Settings[k.Connector] != first.Settings[k.Connector]
		})
	})
}

// needAgreement reports whether any of the commands must be checked by agreed.
func needAgreement(commands []catalog.Command) bool {
	return slices.ContainsFunc(commands, func(c catalog.Command) bool { return isChange(c) || c.Kind() == catalog.KindSetConnector })
}

// isChange reports whether a command changes the definition of an existing table or connector.
func isChange(c catalog.Command) bool {
	switch c.(type) {
	case catalog.ChangeSettings, catalog.ChangeTable, catalog.SetHistory, catalog.SetRetain, catalog.SetReplicas, catalog.SetBuckets:
		return true
	}
	return false
}

// agreed drops the commands that must wait until all nodes' configuration files agree: new
// settings, new columns, and a different retention or replica count. The status names the nodes
// that they wait for. A new connector does not wait; it starts with decoding rules that every node
// supports.
func (n Nodes) agreed(commands []catalog.Command) (agreed []catalog.Command, errs []error) {
	for _, c := range commands {
		ok := true
		switch command := c.(type) {
		case catalog.ChangeSettings:
			ok = n.haveSettings(command.Connector, command.Settings)
		case catalog.ChangeTable:
			ok = n.haveColumns(command)
		case catalog.SetHistory:
			ok = n.haveHistory(command)
		case catalog.SetRetain:
			ok = n.haveRetain(command)
		case catalog.SetReplicas:
			ok = n.haveReplicas(command)
		case catalog.SetBuckets:
			ok = n.AllHave(func(l api.Local) bool { return l.Running == n.Said[n.up()[0]].Running })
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
// it.
func (n Nodes) format(current, newest int) int {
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
// changes that records caused. Nodes exchange it to compare their files.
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
