package control

// Status messages about the nodes that block a change of settings or columns.

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"nyala/connector/api"
	"nyala/connector/catalog"
)

// SettingsWait explains why a connector's configured settings are not active yet. It returns "" if
// all nodes' files have the active settings.
func (n Nodes) SettingsWait(c *catalog.Connector) string {
	if c.Coming != nil {
		return fmt.Sprintf("its settings are changing to version %d: tablets are being fenced against older versions", c.Coming.Version)
	}
	if wait := n.upgradeWait("settings"); wait != "" {
		if _, newest := n.rules(); RulesOf(c.InForce().Settings) == newest {
			return "" // Outdated reports this case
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

// ColumnsWait explains why a table's configured columns are not active yet. It returns "" if all
// nodes' files have the active columns. A definition that the catalog rejects is a configuration
// error, which is reported elsewhere.
func (n Nodes) ColumnsWait(wanted []catalog.TableSpec, t *catalog.Table) string {
	if t.Change != nil {
		return fmt.Sprintf("its columns are changing to schema version %d: tablets are being updated", t.Change.Schema.Version)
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

// FormatWait names the nodes that must be up with a newer binary before the catalog's format is
// raised. It returns "" if the catalog has the newest format, or is about to be raised.
func (n Nodes) FormatWait(view *catalog.Snapshot) string {
	return n.formatWait(view.Format, catalog.NewestFormat)
}

func (n Nodes) formatWait(current, newest int) string {
	missing := slices.DeleteFunc(slices.Clone(n.Names), func(name string) bool { return n.Said[name].Format >= newest })
	if current < catalog.RollingFormat || current >= newest || len(missing) == 0 {
		return ""
	}
	return fmt.Sprintf("the features of data format %d are unavailable until %s has run the upgraded nyala",
		newest, strings.Join(missing, ", "))
}

// FilesBehind names the nodes whose configuration predates the table's newest columns, or returns
// "". Those nodes use the active columns. Their files are still wrong, because omission removes
// nothing: settings that name the new columns would be invalid in them, and a new cluster created
// from them would lack the columns.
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
		if c.Since > oldest && c.Field == "" || c.Earlier != nil && c.Earlier.Until > oldest && !c.Earlier.Evolved {
			lacking = append(lacking, c.Name)
		}
	}
	for _, d := range t.Schema.Dropped {
		if d.Until > oldest {
			lacking = append(lacking, d.Name+" (dropped)")
		}
	}
	return fmt.Sprintf("the configuration of %s predates the table's columns %s: update it, and restart the node",
		strings.Join(behind, ", "), strings.Join(lacking, ", "))
}

// earlierDefinitions returns a table's definitions before the active one, each with its schema
// version.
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

// Outdated names the nodes that consume a connector's topics but cannot decode its records, because
// their binary is older than its settings require.
func (n Nodes) Outdated(c *catalog.Connector) string {
	older, newer := n.byRules(RulesOf(c.InForce().Settings))
	older = slices.DeleteFunc(older, func(name string) bool {
		_, reads := n.Said[name].Connectors[c.Name]
		return !reads
	})
	if len(older) == 0 {
		return ""
	}
	text := fmt.Sprintf(
		"%s cannot decode its records: its nyala is older than the settings require, so partitions wait; restart %s with the newer nyala",
		strings.Join(older, ", "), strings.Join(older, ", "))
	if len(newer) > 0 {
		text += " that runs on " + strings.Join(newer, ", ")
	}
	return text
}

// upgradeWait names the nodes that must be upgraded before settings or columns can change. It
// returns "" if all nodes support the same decoding rules.
func (n Nodes) upgradeWait(what string) string {
	_, newest := n.rules()
	older, newer := n.byRules(newest)
	if len(older) == 0 {
		return ""
	}
	return fmt.Sprintf("its %s change with the upgrade of nyala: waiting for %s to be restarted with the newer nyala that runs on %s",
		what, strings.Join(older, ", "), strings.Join(newer, ", "))
}

// fileAge is how a node's configuration file compares to the active version.
type fileAge int

const (
	olderFile   fileAge = iota // has the previous version
	currentFile                // has the active version
	newerFile                  // has something else
)

// filesWait compares all nodes' configuration files in one respect: a connector's settings or a
// table's columns. printOf returns its fingerprint in a node's file, or "" if the file lacks it.
func (n Nodes) filesWait(what string, printOf func(*api.Local) string, ageOf func(print string) fileAge) string {
	var older, current, newer []string // nodes, by the age of their files
	prints := map[string]bool{}        // fingerprints in the newer files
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
		return fmt.Sprintf("its %s change: waiting for %s to be restarted with the new configuration that %s has",
			what, strings.Join(behind, ", "), strings.Join(newer, ", "))
	case len(newer) > 0:
		return cmp.Or(n.upgradeWait(what), "its "+what+" are about to change")
	case len(older) > 0 && len(current) > 0:
		return fmt.Sprintf("its %s have changed: waiting for %s to be restarted with the configuration that %s has",
			what, strings.Join(older, ", "), strings.Join(current, ", "))
	case len(older) > 0:
		return "its " + what + " are about to change back"
	}
	return ""
}
