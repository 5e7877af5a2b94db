package node

// The settings version with which a connector decodes each record.

import (
	"fmt"
	"sync/atomic"

	"nyala/connector/catalog"
	"nyala/connector/control"
	"nyala/ingest"
	"nyala/ingest/decode"
)

// settingsVersions provides one connector's versions, which ingest requests before each chunk of
// records. They come from the catalog, never from this node's file, because the files differ during
// a rolling restart.
type settingsVersions struct {
	catalog     *catalog.Catalog
	connector   string
	incarnation uint32       // of the connector
	rules       decode.Rules // the newest decoder rules that this node knows
	last        atomic.Pointer[convertedVersions]
}

// convertedVersions caches a connector's settings versions in the form that ingest uses.
type convertedVersions struct {
	from     *catalog.Connector
	versions *ingest.SettingsVersions
}

// get returns the versions. It fails with ingest.ErrSettingsChanging while a new version is
// pending.
func (s *settingsVersions) get() (*ingest.SettingsVersions, error) {
	view := s.catalog.Snapshot()
	c, ok := view.Connector(s.connector)
	if !ok {
		return nil, fmt.Errorf("connector: connector %s is not in the catalog", s.connector)
	}
	if c.Life != s.incarnation {
		return nil, fmt.Errorf("connector: connector %s was recreated, recovered or moved by a seek", s.connector)
	}
	if c.Coming != nil {
		return nil, fmt.Errorf("connector: settings version %d is pending: %w", c.Coming.Version, ingest.ErrSettingsChanging)
	}
	if last := s.last.Load(); last != nil && last.from == c {
		return last.versions, nil
	}
	t, ok := view.Table(c.Table)
	if !ok {
		return nil, fmt.Errorf("connector: connector %s writes table %s, which is not in the catalog", s.connector, c.Table)
	}
	versions := control.SettingsVersions(c, t, s.rules)
	s.last.Store(&convertedVersions{c, versions})
	return versions, nil
}
