package control

// What the nodes say of their files and their nyala, and whether they agree.

import (
	"encoding/json"
	"fmt"
	"slices"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/ingest/decode"
	"nyala/store/schema"
)

// Nodes is what every node of the configuration says of itself at one moment.
type Nodes struct {
	Names []string             // in the order of the configuration
	Said  map[string]api.Local // by name; one that did not answer is down
}

// up lists the nodes that answered.
func (n Nodes) up() (names []string) {
	for _, name := range n.Names {
		if l, ok := n.Said[name]; ok && l.Node.State != api.StateDown {
			names = append(names, name)
		}
	}
	return names
}

// allHave tells whether a majority of the nodes is up, and has holds for all that are.
func (n Nodes) allHave(has func(api.Local) bool) bool {
	up := n.up()
	return len(up) > len(n.Names)/2 && !slices.ContainsFunc(up, func(name string) bool { return !has(n.Said[name]) })
}

// haveSettings tells whether all nodes have these settings of a connector in their files.
func (n Nodes) haveSettings(connector, settings string) bool {
	return n.allHave(func(l api.Local) bool { return l.Settings[connector] == Fingerprint(settings) })
}

// haveColumns tells whether all nodes have the table as the command has it in their files, and all
// the same settings of its connectors.
func (n Nodes) haveColumns(c catalog.ChangeTable) bool {
	return n.allHave(func(l api.Local) bool {
		first := n.Said[n.up()[0]]
		return l.Tables[c.Table] == DefinitionOf(c.Schema) && !slices.ContainsFunc(c.Connectors, func(k catalog.ChangeSettings) bool {
			return l.Settings[k.Connector] != first.Settings[k.Connector]
		})
	})
}

// needAgreement tells whether agreed has to look at one of the commands.
func needAgreement(commands []catalog.Command) bool {
	return slices.ContainsFunc(commands, func(c catalog.Command) bool {
		switch c.(type) {
		case catalog.ChangeSettings, catalog.ChangeTable, catalog.SetConnector, catalog.SetRetain, catalog.SetReplicas:
			return true
		}
		return false
	})
}

// agreed drops the commands that have to wait until the files of all nodes say the same: new
// settings, new columns, another retention or number of replicas. The status says for whom they wait. A new connector
// does not wait. It begins with rules of the decoder that every node knows.
func (n Nodes) agreed(commands []catalog.Command) (agreed []catalog.Command, errs []error) {
	for _, c := range commands {
		switch command := c.(type) {
		case catalog.ChangeSettings:
			if !n.haveSettings(command.Connector, command.Settings) {
				continue
			}
		case catalog.ChangeTable:
			if !n.haveColumns(command) {
				continue
			}
		case catalog.SetRetain:
			if !n.haveRetain(command) {
				continue
			}
		case catalog.SetReplicas:
			if !n.haveReplicas(command) {
				continue
			}
		case catalog.SetConnector:
			var err error
			if command.Settings, err = n.readableSettings(command.Settings); err != nil {
				errs = append(errs, fmt.Errorf("connector: settings of %s: %w", command.Name, err))
				continue
			}
			c = command
		}
		agreed = append(agreed, c)
	}
	return agreed, errs
}

// readableSettings is the text of the same settings with rules of the decoder that all nodes know.
// The connector gets the newest rules when all nodes know them: that is a settings version like any
// other.
func (n Nodes) readableSettings(text string) (string, error) {
	var s settings
	if err := json.Unmarshal([]byte(text), &s); err != nil {
		return "", err
	}
	known, _ := n.rules()
	return s.text(max(known, s.oldestRules()))
}

// rules is the newest version of the decoder's rules that all nodes know, and the newest that any
// knows.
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

// format returns the format to which a catalog of the current one may be raised: the newest that all
// nodes know. A node that is down may run the previous release, so a rolling upgrade waits for it.
// There is no rolling upgrade below FormatRecords: if all nodes that are up run this release, the
// format is raised at once, and from then on the handshake rejects any older release.
func (n Nodes) format(current int) int {
	up, known := n.up(), catalog.NewestFormat
	for _, name := range up {
		known = min(known, n.Said[name].Format)
	}
	rolling := current >= catalog.FormatRecords || known < catalog.NewestFormat
	if known < catalog.FormatRecords || rolling && len(up) < len(n.Names) {
		return current
	}
	return known
}

// rulesOfNode is the newest version of the decoder's rules that a node knows. The first release
// does not say it.
func rulesOfNode(l api.Local) decode.Rules { return max(decode.Rules(l.Rules), decode.FirstRules) }

// byRules lists the nodes that are up and do not know a version of the decoder's rules, and those
// that do.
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

// DefinitionOf is a fingerprint of a table as a configuration file has it: without the versions in
// which its columns came, and without what records made of it. Nodes exchange it to compare their
// files.
func DefinitionOf(s *schema.Schema) string {
	d := *s
	d.Version = 1
	d.Columns = nil
	for i, c := range s.Columns {
		if c.Field == "" {
			c.Since, c.ID = 0, c.ID-schema.ColumnID(i-len(d.Columns))
			d.Columns = append(d.Columns, c.Narrow())
		}
	}
	return Fingerprint(string(d.Text()))
}
