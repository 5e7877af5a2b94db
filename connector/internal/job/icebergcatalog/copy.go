package icebergcatalog

// The metadata files that a catalog gets. They are copies, because a catalog may delete the file of a
// registration that fails.

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"nyala/connector/export/place"
	"nyala/connector/internal/lakecommit"
)

const (
	// Dir has the copies, and the files that a catalog writes itself. They are not among the
	// commits, because ClickHouse and Trino take the file with the highest number there for the newest.
	Dir         = "catalog/"
	metadataDir = lakecommit.Dir
)

var (
	copyPattern = regexp.MustCompile(`^([0-9]{8,})-nyala-[0-9a-f]{16}\.metadata\.json$`)
	// In a directory, Hadoop's library adds a hidden checksum to each file. Readers do not need it.
	catalogsPattern = regexp.MustCompile(`^\.?[0-9]{5,}-[0-9a-f-]{36}(\.gz)?\.metadata\.json(\.crc)?$`)
)

// nameOf returns the name of a metadata file in the export's location, or false if it is elsewhere.
func (c Commit) nameOf(uri string) (name string, inside bool) {
	name, inside = strings.CutPrefix(pathOf(uri), pathOf(c.Place.URI(""))+"/")
	dir, _ := path.Split(name)
	return name, inside && (dir == Dir || dir == metadataDir)
}

// pathOf normalizes a URI, because catalogs spell file:///a also as file:/a or /a.
func pathOf(uri string) string { return path.Clean(strings.TrimPrefix(uri, "file:")) }

// newest returns the export's newest commit. It differs from c if this node has stalled, and another
// node has taken the export over.
func (c Commit) newest(ctx context.Context) (Commit, error) {
	number, err := lakecommit.Newest(ctx, c.Place)
	if err != nil {
		return c, err
	}
	c.Number = number
	if c.Number == 0 {
		return c, fmt.Errorf("%s has lost all commits", c.Place.URI(""))
	}
	c.Metadata, err = place.Read(ctx, c.Place, lakecommit.Name(c.Number))
	return c, err
}

// writeCopy stores a copy of the commit, and returns its URI. The copy has the properties and comments
// that the owner of the catalog has set in registered, which is the table's metadata there, or nil.
func (c Commit) writeCopy(ctx context.Context, registered *metadata) (uri string, _ error) {
	m, err := parseMetadata(c.Metadata)
	if err != nil {
		return "", err
	}
	m.adopt(registered)
	return c.storeCopy(ctx, m)
}

// storeCopy stores metadata that is derived from the commit under a new name, and returns its URI.
func (c Commit) storeCopy(ctx context.Context, m *metadata) (uri string, _ error) {
	text, err := json.Marshal(m)
	if err != nil {
		return "", err
	}

	var random [8]byte
	rand.Read(random[:])
	name := fmt.Sprintf("%s%08d-nyala-%x.metadata.json", Dir, c.Number, random)
	return m.Location + "/" + name, place.Write(ctx, c.Place, name, bytes.NewReader(text))
}

// listCatalogFiles returns the files that may be garbage once the commit is registered. They are listed
// before that, because a file that appears later may belong to a change by the catalog's owner. A
// copy of a later commit belongs to a node that has taken the export over.
func (c Commit) listCatalogFiles(ctx context.Context) (files []string, _ error) {
	for _, dir := range []string{Dir, metadataDir} {
		names, err := c.Place.List(ctx, dir)
		if err != nil {
			return nil, err
		}
		for _, name := range names {
			if c.isEarlierCopy(name) || catalogsPattern.MatchString(name) {
				files = append(files, dir+name)
			}
		}
	}
	return files, nil
}

func (c Commit) isEarlierCopy(name string) bool {
	match := copyPattern.FindStringSubmatch(name)
	if match == nil {
		return false
	}
	number, err := strconv.ParseInt(match[1], 10, 64)
	return err == nil && number < c.Number
}

// removeCatalogFiles removes the listed files, except those with the URIs in use. Those are the file that
// the catalog has now, and the one before it, which a reader may be about to open.
func (c Commit) removeCatalogFiles(ctx context.Context, listed []string, inUse ...string) (err error) {
	for _, uri := range inUse {
		used, _ := c.nameOf(uri)
		listed = slices.DeleteFunc(listed, func(name string) bool { return name == used })
	}
	slices.Sort(listed)

	for _, dir := range []string{Dir, metadataDir} {
		err = errors.Join(err, c.Place.Sweep(ctx, dir, func(name string) bool {
			_, found := slices.BinarySearch(listed, dir+name)
			return found
		}))
	}

	// A copy that a crash has interrupted was never listed under its name. No catalog can have it.
	if aborter, ok := c.Place.(place.Aborter); ok {
		err = errors.Join(err, aborter.AbortUploads(ctx, Dir, c.isEarlierCopy))
	}
	return err
}
