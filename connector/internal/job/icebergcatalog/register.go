package icebergcatalog

// Register, which brings a catalog's table up to an export's newest commit.

import (
	"context"
	"fmt"
	"strings"
	"time"

	"nyala/configs"
	"nyala/connector/export/place"
)

// timeout limits the requests of one registration.
const timeout = time.Minute

// Commit is the newest version of an export.
type Commit struct {
	Table    string      // the name of the table in Nyala
	Place    place.Place // the export's location
	Number   int64       // N of metadata/vN.metadata.json
	Metadata []byte      // the content of that file

	// OnlyIfRegistered leaves the catalog alone unless it already has this export under that name.
	OnlyIfRegistered bool
}

// name returns the name of the table in a catalog.
func (c Commit) name() string { return strings.ReplaceAll(c.Table, ".", "_") }

// Register makes the catalog's table show the commit, and creates its namespace if needed. It never
// replaces a table that belongs to another location. access has the credentials of the destination.
func Register(ctx context.Context, to configs.Catalog, access place.Options, c Commit) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()

	var err error
	if to.IsGlue() {
		err = registerInGlue(ctx, to.Glue, access, c)
	} else {
		err = registerInREST(ctx, to, c)
	}
	if err != nil {
		return fmt.Errorf("catalog %s: %w", to.Name(), err)
	}
	return nil
}
