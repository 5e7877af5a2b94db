package catalog

// Dropping a table with its connectors, so that their names can be reused.

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"nyala/offsets"
	"nyala/store/schema"
)

// DroppedConnector is a connector that was dropped with its table. Its entries may arrive much
// later, for example from a node that hung. They must not reach a new table or checkpoint of the
// same name.
//
// A connector never reuses a settings version of an earlier connector with the same name, so the
// version distinguishes them. New tablets reject rows of versions up to Version, as after any
// change of settings, and the catalog rejects an earlier connector's checkpoints (liveCheckpoints).
// Nothing bounds how late they are, so this record stays.
type DroppedConnector struct {
	Connector string `json:"connector"`
	Table     string `json:"table"`
	Version   uint32 `json:"version"` // its last settings version
	// Clearing is set until its dead letters, gaps and replays are deleted. Neither name can be
	// reused before that, because those rows would be attributed to the new connector.
	Clearing bool `json:"clearing,omitempty"`
}

func compareDropped(a, b DroppedConnector) int {
	return cmp.Or(strings.Compare(a.Connector, b.Connector), strings.Compare(a.Table, b.Table))
}

func (cmd DropTable) apply(c *change) Result {
	if cmd.Cleared {
		return cmd.applyCleared(c)
	}

	table, ok := c.view().Table(cmd.Table)
	switch {
	case !ok:
		return reject(TableNotFound, "there is no table %s", cmd.Table)
	case strings.HasPrefix(table.Name, systemPrefix):
		return reject(TableInUse, "table %s is a system table", table.Name)
	}

	c.noteFreedName()
	s := c.edit()

	// The tombstone of the table's directory in cold storage comes after those of its tablets, and
	// replaces them.
	for _, partition := range table.Partitions {
		c.dropTablets(table, partition.Tablets)
	}
	for _, dropped := range table.Dropped {
		c.dropTablets(table, dropped.Tablets)
	}
	c.buryDirectory(table)
	i, _ := search(s.Tables, table.ID, tableID)
	s.Tables = slices.Delete(s.Tables, i, i+1)

	// Each connector leaves a record of its last settings version, even a pending one, by which its
	// late rows and checkpoints are rejected. The list is copied, because older views share it.
	s.DroppedConnectors = slices.Clone(s.DroppedConnectors)
	for _, connector := range s.ConnectorsOf(table.Name) {
		i, _ := search(s.Connectors, connector.Name, connectorName)
		s.Connectors = slices.Delete(s.Connectors, i, i+1)
		record := DroppedConnector{Connector: connector.Name, Table: table.Name, Version: connector.floor().Version, Clearing: true}
		at, known := slices.BinarySearchFunc(s.DroppedConnectors, record, compareDropped)
		if known {
			s.DroppedConnectors = slices.Delete(s.DroppedConnectors, at, at+1)
		}
		s.DroppedConnectors = slices.Insert(s.DroppedConnectors, at, record)
		c.checkpoints.Forget(connector.Name)
	}

	result := c.done()
	result.Table = table.ID
	return result
}

// applyCleared records that the table's connectors have been cleaned up.
func (cmd DropTable) applyCleared(c *change) Result {
	if !c.view().clearing(func(d DroppedConnector) bool { return d.Table == cmd.Table }) {
		return c.unchanged()
	}
	s := c.edit()
	s.DroppedConnectors = slices.Clone(s.DroppedConnectors)
	for i := range s.DroppedConnectors {
		if s.DroppedConnectors[i].Table == cmd.Table {
			s.DroppedConnectors[i].Clearing = false
		}
	}
	return c.done()
}

// Clearing lists the dropped connectors that still need cleanup.
func (s *Snapshot) Clearing() (list []DroppedConnector) {
	for _, d := range s.DroppedConnectors {
		if d.Clearing {
			list = append(list, d)
		}
	}
	return list
}

// clearing reports whether a matching dropped connector still needs cleanup.
func (s *Snapshot) clearing(of func(DroppedConnector) bool) bool {
	return slices.ContainsFunc(s.Clearing(), of)
}

// lastVersion returns the last settings version of a dropped connector with this name, or 0.
func (s *Snapshot) lastVersion(connector string) (last uint32) {
	for _, d := range s.DroppedConnectors {
		if d.Connector == connector {
			last = max(last, d.Version)
		}
	}
	return last
}

// floorsOfDropped returns the settings floors that keep the rows of dropped connectors out of a new
// tablet.
func (s *Snapshot) floorsOfDropped(table string) (list []offsets.SettingsFloor) {
	for _, d := range s.DroppedConnectors {
		if d.Table == table || table == schema.DeadLettersTable {
			list = append(list, offsets.SettingsFloor{Connector: d.Connector, Version: d.Version + 1})
		}
	}
	return list
}

// incarnationMark separates a connector's name from its incarnation. Names cannot contain it.
const incarnationMark = "@"

// WithLife returns a source as checkpoint commands name it. The suffix is Connector.Life, which
// distinguishes connectors of the same name.
func WithLife(s offsets.Source, incarnation uint32) offsets.Source {
	if incarnation > 0 {
		s.Connector += incarnationMark + strconv.FormatUint(uint64(incarnation), 10)
	}
	return s
}

// liveCheckpoints strips the incarnation from the checkpoints' sources. It rejects the list if any
// of them belongs to a dropped connector.
func (c *change) liveCheckpoints(list []Checkpoint) ([]Checkpoint, Result) {
	list = slices.Clone(list)
	for i := range list {
		s := &list[i].Source
		name, text, _ := strings.Cut(s.Connector, incarnationMark)
		incarnation, _ := strconv.ParseUint(text, 10, 32) // 0 without a mark, as for the first connector of a name
		k, ok := c.view().Connector(name)
		if (ok && k.Life != uint32(incarnation)) || (!ok && c.view().lastVersion(name) > 0) {
			return nil, reject(ConnectorNotFound, "connector %s was dropped with its table", name)
		}
		s.Connector = name
	}
	return list, Result{}
}

// checkDropped verifies the dropped connectors.
func (s *Snapshot) checkDropped(fault func(string, ...any)) {
	for i, d := range s.DroppedConnectors {
		if d.Version == 0 || (i > 0 && compareDropped(s.DroppedConnectors[i-1], d) >= 0) {
			fault("dropped connector %s of table %s: settings version %d, or not sorted", d.Connector, d.Table, d.Version)
		}
		if k, ok := s.Connector(d.Connector); ok && (k.Life <= d.Version || d.Clearing) {
			fault("connector %s: has life %d, but an earlier one had settings version %d, or is still being cleared",
				k.Name, k.Life, d.Version)
		}
	}
}
