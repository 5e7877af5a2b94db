package control

// Sentences of the status: which nodes keep settings and columns from changing.

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"nyala/connector/api"
	"nyala/connector/catalog"
)

// SettingsWait says why the settings of a connector's file are not in force yet. It is "" when the
// files of all nodes have those in force.
func (n Nodes) SettingsWait(c *catalog.Connector) string {
	if c.Coming != nil {
		return fmt.Sprintf("its settings change to version %d: tablets are being made to refuse what was decided under the older ones", c.Coming.Version)
	}
	if wait := n.upgradeWait("settings"); wait != "" {
		if _, newest := n.rules(); RulesOf(c.InForce().Settings) == newest {
			return "" // Outdated says it
		}
		return wait
	}
	inForce, before := Fingerprint(c.InForce().Settings), ""
	if r := c.InForce().Replaced; r != "" {
		before = Fingerprint(r)
	}
	return n.filesWait("settings", func(l *api.Local) string { return l.Settings[c.Name] }, func(print string) fileAge {
		switch print {
		case inForce:
			return currentFile
		case before:
			return olderFile
		}
		return newerFile
	})
}

// ColumnsWait says why the columns of a table's definition are not in force yet. It is "" when the
// files of all nodes have those in force. A definition that the catalog refuses is a fault of the
// configuration, and not told here.
func (n Nodes) ColumnsWait(wanted []catalog.TableSpec, t *catalog.Table) string {
	if t.Change != nil {
		return fmt.Sprintf("its columns change to schema version %d: tablets are being given them", t.Change.Schema.Version)
	}
	inForce, before := DefinitionOf(t.Schema), earlierDefinitions(t)
	for _, spec := range wanted {
		if spec.Name != t.Name || before[DefinitionOf(t.Completed(spec.Schema))] != 0 {
			continue
		}
		if _, err := catalog.Grown(spec, t); err != nil {
			return ""
		}
	}
	return n.filesWait("columns", func(l *api.Local) string { return l.Tables[t.Name] }, func(print string) fileAge {
		if print == inForce || before[print] != 0 { // FilesBehind names the older ones
			return currentFile
		}
		return newerFile
	})
}

// FormatWait says what the cluster cannot do yet, and which nodes keep it from that: each must have
// been up with a nyala that knows how. It is "" when the catalog has the newest format, or is about to.
func (n Nodes) FormatWait(view *catalog.Snapshot) string {
	missing := slices.DeleteFunc(slices.Clone(n.Names), func(name string) bool { return n.Said[name].Format >= catalog.NewestFormat })
	if view.Format >= catalog.NewestFormat || len(missing) == 0 {
		return ""
	}
	what := "the guards against wrong clocks and the connectors of edition 2 wait"
	if view.Format < catalog.FormatRecords {
		what = "all changes of tables, connectors and replicas wait"
	}
	return fmt.Sprintf("%s until %s has run this version of nyala", what, strings.Join(missing, ", "))
}

// FilesBehind says which nodes have a file from before the table got its newest columns, "" if none
// has. They use the columns in force. But columns cannot be taken back, so such a file is a
// mistake: settings that name the new columns are faults in it, and a new cluster made from it
// would lack them.
func (n Nodes) FilesBehind(t *catalog.Table) string {
	before := earlierDefinitions(t)
	oldest, behind := t.Schema.Version, []string{}
	for _, name := range n.up() {
		if v := before[n.Said[name].Tables[t.Name]]; v != 0 {
			behind, oldest = append(behind, name), min(oldest, v)
		}
	}
	if len(behind) == 0 {
		return ""
	}
	var lacking []string
	for _, c := range t.Schema.Columns {
		if c.Since > oldest && c.Field == "" {
			lacking = append(lacking, c.Name)
		}
	}
	return fmt.Sprintf("the configuration of %s is from before the table got its columns %s: give it the present one, and restart it",
		strings.Join(behind, ", "), strings.Join(lacking, ", "))
}

// earlierDefinitions are the definitions that a table had before the one in force, each with its
// version of the schema.
func earlierDefinitions(t *catalog.Table) map[string]uint32 {
	before := map[string]uint32{}
	for v := uint32(1); v < t.Schema.Version; v++ {
		if !t.Schema.Evolved(v + 1) {
			before[DefinitionOf(t.Schema.At(v))] = v
		}
	}
	delete(before, DefinitionOf(t.Schema))
	return before
}

// Outdated says which nodes read a connector's topics but cannot decide about its records, because
// they run an older nyala than its settings need.
func (n Nodes) Outdated(c *catalog.Connector) string {
	older, newer := n.byRules(RulesOf(c.InForce().Settings))
	older = slices.DeleteFunc(older, func(name string) bool {
		_, reads := n.Said[name].Connectors[c.Name]
		return !reads
	})
	if len(older) == 0 {
		return ""
	}
	text := fmt.Sprintf("%s cannot decide about its records: an older nyala runs there than the one that its settings are of, and partitions wait; restart %s with the newer nyala",
		strings.Join(older, ", "), strings.Join(older, ", "))
	if len(newer) > 0 {
		text += " that runs on " + strings.Join(newer, ", ")
	}
	return text
}

// upgradeWait says which nodes must be restarted with the newer nyala before settings or columns
// can change; "" if all nodes run the same one.
func (n Nodes) upgradeWait(what string) string {
	_, newest := n.rules()
	older, newer := n.byRules(newest)
	if len(older) == 0 {
		return ""
	}
	return fmt.Sprintf("its %s change with the upgrade of nyala: waiting for %s to be restarted with the newer nyala that runs on %s",
		what, strings.Join(older, ", "), strings.Join(newer, ", "))
}

// fileAge is how a node's file compares to what is in force.
type fileAge int

const (
	olderFile   fileAge = iota // has what was in force before
	currentFile                // has what is in force
	newerFile                  // has something else
)

// filesWait compares the files of all nodes in one thing, their settings of a connector or their
// columns of a table. printOf gives its fingerprint in a node's file, "" if the file does not have
// it.
func (n Nodes) filesWait(what string, printOf func(*api.Local) string, ageOf func(print string) fileAge) string {
	var older, current, newer []string // nodes, by the age of their files
	prints := map[string]bool{}        // of the newer files
	for _, name := range n.up() {
		l := n.Said[name]
		print := printOf(&l)
		if print == "" {
			continue
		}
		switch ageOf(print) {
		case currentFile:
			current = append(current, name)
		case olderFile:
			older = append(older, name)
		default:
			newer = append(newer, name)
			prints[print] = true
		}
	}
	behind := slices.Sorted(slices.Values(append(slices.Clone(older), current...)))
	switch {
	case len(prints) > 1:
		return fmt.Sprintf("its %s differ on %s: give all nodes the same configuration", what, strings.Join(newer, ", "))
	case len(newer) > 0 && len(behind) > 0:
		return fmt.Sprintf("its %s change: waiting for %s to be restarted with the new configuration that %s has", what, strings.Join(behind, ", "), strings.Join(newer, ", "))
	case len(newer) > 0:
		return cmp.Or(n.upgradeWait(what), "its "+what+" are about to change")
	case len(older) > 0 && len(current) > 0:
		return fmt.Sprintf("its %s have changed: waiting for %s to be restarted with the configuration that %s has", what, strings.Join(older, ", "), strings.Join(current, ", "))
	case len(older) > 0:
		return "its " + what + " are about to change back"
	}
	return ""
}
