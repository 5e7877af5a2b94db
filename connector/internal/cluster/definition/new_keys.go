package definition

// The keys of a definition that nodes of the previous release could not read.

import (
	"nyala/configs"
	"nyala/connector/catalog"
)

// formatRejections rejects each such key until the upgrade is complete. Every key that exists so far is
// of catalog.RollingFormat.
func formatRejections(*configs.Config, *catalog.Snapshot) []configs.Rejection { return nil }
