package icebergcatalog

// The steps that point a table of AWS Glue at a commit.

import (
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"slices"
	"time"

	"github.com/cenkalti/backoff/v4"

	"nyala/configs"
	"nyala/connector/export/place"
	"nyala/internal/wait"
)

const glueRetries = 4

// glueRegistration is the state of one call of Register.
//
// Glue stores only the URI of a metadata file, and replaces a table on the condition that its version
// is still the one that was read. So each attempt reads the table, merges what its owner has set into
// a copy of the commit, and swaps the URI. The table exists throughout.
type glueRegistration struct {
	client   *glueClient
	database string
	commit   Commit

	seen   glueTable // from the last GetTable that succeeded; zero if there is no table
	listed []string  // the files that may be garbage, from before the first copy was written

	// Attempts share a copy for as long as the table has the file from which the copy was merged.
	copy struct {
		uri      string // "" until an attempt has written one
		base     string // the URI that the table had
		metadata *metadata
		keepsIDs bool // the table had the same export, so an id means the same column in both
	}
}

func registerInGlue(ctx context.Context, to configs.Glue, access place.Options, commit Commit) error {
	client, err := newGlueClient(to, access)
	if err != nil {
		return err
	}
	r := &glueRegistration{client: client, database: to.Database, commit: commit}

	pauses := backoff.WithMaxRetries(wait.Jittered(500*time.Millisecond, 2*time.Second), glueRetries)
	err = backoff.Retry(func() error {
		err := r.attempt(ctx)
		if e, ok := errors.AsType[*glueError](err); ok && e.isTemporary() {
			return err
		}
		return backoff.Permanent(err)
	}, backoff.WithContext(pauses, ctx))
	return errors.Join(err, r.removeGarbage(ctx, err == nil))
}

func (r *glueRegistration) attempt(ctx context.Context) error {
	exists, err := r.getTable(ctx)
	if err != nil {
		return err
	}

	current := r.seen.Parameters[glueCurrent]
	_, isInside := r.commit.nameOf(current)
	isOurs := isInside && r.seen.isIceberg()
	switch {
	case !isOurs && r.commit.OnlyIfRegistered:
		return nil
	case !isOurs && exists:
		return r.otherTable()
	case isOurs && current == r.copy.uri: // an earlier attempt has lost its response
		return nil
	}

	// A later commit is stored before it is registered. So this check finds each one that the table had
	// when it was read, and the table's version covers the time after that.
	if err := r.commit.checkIsNewest(ctx); err != nil {
		return err
	}
	if r.copy.uri == "" || r.copy.base != current {
		if err := r.writeCopy(ctx, current); err != nil {
			return err
		}
	}

	next := r.seen.pointedAt(r.copy.uri, r.copy.metadata, r.copy.keepsIDs)
	next.Name = r.commit.glueName()
	if !exists {
		return r.createTable(ctx, next)
	}
	return r.updateTable(ctx, next)
}

func (r *glueRegistration) otherTable() error {
	what := "is not an Iceberg table of this export"
	if r.seen.isIceberg() {
		what = fmt.Sprintf("is another one, at %.200s", r.seen.Parameters[glueCurrent])
	}
	return fmt.Errorf("its table %s %s: choose another database, or remove that entry with "+
		"aws glue delete-table --database-name %s --name %[1]s (DROP TABLE can delete its files)", r.commit.glueName(), what, r.database)
}

// checkIsNewest fails if another node has taken the export over. The numbers of the registered files
// could not tell, because engines choose their own, and an export that starts over counts from 1 again.
func (c Commit) checkIsNewest(ctx context.Context) error {
	newest, err := c.newest(ctx)
	if err == nil && newest.Number > c.Number {
		return fmt.Errorf("another node has written the later commit v%d, and registers that one", newest.Number)
	}
	return err
}

// writeCopy stores a copy of the commit, with the owner's settings from the file at base, which may be "".
func (r *glueRegistration) writeCopy(ctx context.Context, base string) (err error) {
	if r.copy.uri == "" {
		// Counting from the next commit includes the copies of this commit that failed runs have left.
		next := r.commit
		next.Number++
		if r.listed, err = next.listCatalogFiles(ctx); err != nil {
			return err
		}
	}

	registered, err := r.readRegistered(ctx, base)
	if err != nil {
		return err
	}
	m, err := parseMetadata(r.commit.Metadata)
	if err != nil {
		return err
	}

	// An engine's ALTER TABLE writes a metadata file, which must not be among the commits.
	if registered.Properties == nil {
		registered.Properties = map[string]string{}
	}
	registered.Properties[metadataPathKey] = m.Location + "/" + path.Clean(Dir)
	m.adopt(registered)

	uri, err := r.commit.storeCopy(ctx, m)
	if err != nil {
		return err
	}
	r.copy.uri = uri
	r.copy.base = base
	r.copy.metadata = m
	r.copy.keepsIDs = registered.UUID == m.UUID
	return nil
}

// readRegistered returns the metadata at a URI in the export's location. It is empty if there is no such
// file, which is the case for a new table, and after the export has started over.
func (r *glueRegistration) readRegistered(ctx context.Context, uri string) (*metadata, error) {
	name, isInside := r.commit.nameOf(uri)
	if !isInside {
		return &metadata{}, nil
	}
	text, err := place.Read(ctx, r.commit.Place, name)
	if errors.Is(err, fs.ErrNotExist) {
		return &metadata{}, nil
	} else if err != nil {
		return nil, err
	}

	m, err := parseEnginesMetadata(text)
	if err != nil {
		return nil, fmt.Errorf("its table has the file %s, which is damaged: delete that file, and set the table's properties again: %w",
			uri, err)
	}
	return m, nil
}

// parseEnginesMetadata also accepts gzip, which engines use if the owner has set a property for that.
func parseEnginesMetadata(text []byte) (*metadata, error) {
	if compressed, err := gzip.NewReader(bytes.NewReader(text)); err == nil {
		if text, err = io.ReadAll(compressed); err != nil {
			return nil, err
		}
	}
	return parseMetadata(text)
}

// removeGarbage removes the files that are older than this registration, and that the table no longer
// has. The registration's own copies stay even after a failure, because Glue may yet apply a request.
func (r *glueRegistration) removeGarbage(ctx context.Context, isRegistered bool) error {
	if r.copy.uri == "" {
		return nil
	}
	if isRegistered {
		return r.commit.removeCatalogFiles(ctx, r.listed, r.copy.base, r.seen.Parameters[glueCurrent])
	}

	// The table's version may be unchanged, so an engine can still commit a file that it has written.
	copies := slices.DeleteFunc(r.listed, func(name string) bool { return !copyPattern.MatchString(path.Base(name)) })
	return r.commit.removeCatalogFiles(ctx, copies, r.seen.Parameters[glueCurrent], r.seen.Parameters[gluePrevious])
}

// getTable reads the table into r.seen. A missing database counts as a missing table.
func (r *glueRegistration) getTable(ctx context.Context) (exists bool, _ error) {
	var out struct{ Table glueTable }
	err := r.client.call(ctx, "GetTable", map[string]any{"DatabaseName": r.database, "Name": r.commit.glueName()}, &out)
	if err != nil && !hasGlueCode(err, glueNotFound) {
		return false, err
	}
	if err == nil && out.Table.Name == "" {
		return false, r.client.notGlue("GetTable")
	}
	r.seen = out.Table
	return err == nil, nil
}

// createTable creates the database only if it is missing, so that few users need the permission for that.
func (r *glueRegistration) createTable(ctx context.Context, table glueInput) error {
	request := map[string]any{"DatabaseName": r.database, "TableInput": table}
	err := r.client.call(ctx, "CreateTable", request, nil)
	if !hasGlueCode(err, glueNotFound) {
		return err
	}

	err = r.client.call(ctx, "CreateDatabase", map[string]any{"DatabaseInput": map[string]string{"Name": r.database}}, nil)
	if err != nil {
		return err
	}
	return r.client.call(ctx, "CreateTable", request, nil)
}

func (r *glueRegistration) updateTable(ctx context.Context, table glueInput) error {
	return r.client.call(ctx, "UpdateTable", map[string]any{
		"DatabaseName": r.database,
		"TableInput":   table,
		"VersionId":    r.seen.VersionID,
		"SkipArchive":  true, // otherwise each export would add a table version, and those have a quota
	}, nil)
}
