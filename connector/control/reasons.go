package control

// Status messages about what a change of settings, of columns or of the data format waits for.

import (
	"fmt"
	"slices"
	"strings"

	"nyala/connector/catalog"
)

// SettingsWait explains what a connector's pending settings wait for. It returns "" if there are none.
func SettingsWait(c *catalog.Connector) string {
	if c.Coming == nil {
		return ""
	}
	return fmt.Sprintf("its settings are changing to version %d: tablets are being fenced against older versions", c.Coming.Version)
}

// ColumnsWait explains what a table's pending columns wait for. It returns "" if there are none.
func ColumnsWait(t *catalog.Table) string {
	if t.Change == nil {
		return ""
	}
	return fmt.Sprintf("its columns are changing to schema version %d: tablets are being updated", t.Change.Schema.Version)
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
	return fmt.Sprintf("the features of data format %d are unavailable until the upgraded nyala has run on %s",
		newest, strings.Join(missing, ", "))
}
