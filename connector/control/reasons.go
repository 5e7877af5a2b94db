package control

// Status messages about the nodes that block a change of settings or columns.

import (
	"fmt"
	"slices"
	"strings"

	"nyala/connector/catalog"
)

// SettingsWait explains what a connector's pending settings, or newer decoding rules, wait for. It
// returns "" if there are none.
func (n Nodes) SettingsWait(c *catalog.Connector) string {
	if c.Coming != nil {
		return fmt.Sprintf("its settings are changing to version %d: tablets are being fenced against older versions", c.Coming.Version)
	}
	if _, newest := n.rules(); RulesOf(c.InForce().Settings) == newest {
		return "" // Outdated names the older nodes
	}
	return n.upgradeWait("settings")
}

// ColumnsWait explains what a table's wanted columns wait for. It returns "" if they are active.
func (n Nodes) ColumnsWait(wanted []catalog.TableSpec, t *catalog.Table) string {
	if t.Change != nil {
		return fmt.Sprintf("its columns are changing to schema version %d: tablets are being updated", t.Change.Schema.Version)
	}
	changes := func(spec catalog.TableSpec) bool { return spec.Name == t.Name && t.Following(spec) != t.Schema }
	if wait := n.upgradeWait("columns"); wait != "" && slices.ContainsFunc(wanted, changes) {
		return wait
	}
	return ""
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
