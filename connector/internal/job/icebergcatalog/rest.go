package icebergcatalog

// The steps that bring a table of a REST catalog up to an export's newest commit.

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"path"
	"slices"
	"time"

	"nyala/configs"
)

const (
	changesMax     = 6                // of one registration; more than one is needed only if others change the table too
	replaceTimeout = 20 * time.Second // of a drop with its registration
)

// restRegistration is one call of Register.
//
// It never concludes the table's state from the response to a change, because a response may be lost,
// and the catalog's owner may change the table at any time. It loads the table again instead.
//
// It reads the export's newest commit after each load. So a node that has stalled cannot move the
// table back by a commit, which requires the state that was loaded. An overwrite has no such
// condition, but the next round repairs it.
type restRegistration struct {
	restTable
	commit Commit

	now      loaded    // by the last load that succeeded
	previous string    // the file that the catalog had before that of now
	owners   *metadata // the last that could be loaded, for the properties and comments of the owner
	sent     struct {  // the last copy that the catalog got
		uri    string
		commit []byte
	}
}

func registerInREST(ctx context.Context, to configs.Catalog, commit Commit) error {
	c := newClient(to)
	if err := c.connect(ctx, to); err != nil {
		return err
	}
	listed, err := commit.listCatalogFiles(ctx)
	if err != nil {
		return err
	}

	r := &restRegistration{restTable: newRESTTable(c, to.Namespace, commit.name()), commit: commit}
	if err := r.load(ctx); err != nil {
		return err
	}
	if r.now.isElsewhere(commit) {
		return r.leaveAlone()
	}
	err = r.converge(ctx)

	// The catalog writes its file before it switches to it. Only a change of the table makes sure that
	// no such switch is still under way. Old copies are always removed, or failures would pile them up.
	if err != nil || r.previous == "" {
		listed = slices.DeleteFunc(listed, func(name string) bool { return !commit.isEarlierCopy(path.Base(name)) })
	}
	return errors.Join(err, commit.removeCatalogFiles(ctx, listed, r.now.file, r.previous))
}

// load reads the table, and then the export's newest commit.
func (r *restRegistration) load(ctx context.Context) error {
	now, err := r.restTable.load(ctx, r.commit)
	if err != nil {
		return err
	}
	if now.file != r.now.file {
		r.previous = r.now.file
	}
	if now.metadata != nil {
		r.owners = now.metadata
	}
	r.now = now

	r.commit, err = r.commit.newest(ctx)
	return err
}

// converge changes the table until it shows the newest commit.
func (r *restRegistration) converge(ctx context.Context) error {
	var failure error // of the last change
	for changes := 0; ; changes++ {
		change, err := r.nextChange()
		if change == nil {
			return err
		}

		if changes == changesMax && failure == nil {
			return fmt.Errorf("its table %s still differs from the export after %d changes: stop the programs that write to that table",
				r.name, changes)
		} else if changes == changesMax {
			return failure
		}

		file, number := r.now.file, r.commit.Number
		failure = change(ctx)
		if err := r.load(ctx); err != nil {
			return errors.Join(err, failure) // the status shows only the first, and an outage explains both
		}

		// After a failure, another attempt makes sense only if it has raced with someone else.
		hasMoved := r.now.file != file || r.commit.Number != number
		if failure != nil && !hasMoved && statusOf(failure) != http.StatusConflict {
			return failure
		}
	}
}

// nextChange returns what the table needs next, or nil.
func (r *restRegistration) nextChange() (func(context.Context) error, error) {
	switch {
	case r.now.isElsewhere(r.commit):
		return nil, r.leaveAlone()
	case r.now.file == "" && r.commit.OnlyIfRegistered && r.previous == "":
		return nil, nil
	case r.now.file == "":
		return r.create, nil
	case !r.now.isLost && pathOf(r.now.file) == pathOf(r.sent.uri) && bytes.Equal(r.sent.commit, r.commit.Metadata):
		return nil, nil
	}

	want, err := parseMetadata(r.commit.Metadata)
	if err != nil {
		return nil, err
	}
	if r.now.metadata == nil || r.now.metadata.UUID != want.UUID {
		return r.replace, nil
	}
	u := planUpdates(r.now.metadata, want)
	if len(u.needed) == 0 {
		return nil, nil
	}
	return func(ctx context.Context) error { return r.advance(ctx, u, want.Location) }, nil
}

// leaveAlone returns the result for a table that belongs to another location.
func (r *restRegistration) leaveAlone() error {
	if r.commit.OnlyIfRegistered {
		return nil
	}
	return fmt.Errorf("its table %s is another one, at %.200s: choose another namespace, or unregister that table with DELETE %s "+
		"(DROP TABLE, or a request without this parameter, can delete its files)", r.name, r.now.file, r.base+r.route+keepFiles)
}

// create registers a table that the catalog lacks.
func (r *restRegistration) create(ctx context.Context) error {
	// The namespace may exist although the node has no right to create it.
	rejected := r.createNamespace(ctx)
	err := r.sendCopy(ctx, false)
	if err != nil && rejected != nil {
		return fmt.Errorf("the namespace cannot be created: %v; then %w", rejected, err)
	}
	return err
}

// advance brings a table that has the export's UUID up to the commit.
func (r *restRegistration) advance(ctx context.Context, u updates, location string) error {
	overwrite := r.sendCopy(ctx, true)
	if statusOf(overwrite) == 0 {
		return overwrite
	}

	err := r.update(ctx, u.requirements, slices.Concat(u.needed, u.optional))
	if isRejection(err) && len(u.optional) > 0 {
		err = r.update(ctx, u.requirements, u.needed)
	}
	switch {
	case statusOf(err) == 0: // it has succeeded, or the catalog is unreachable
		return err
	case u.blockedSpec != 0:
		return fmt.Errorf("its table %s has other partition specs, so that the export's spec cannot get the id %d: unregister that table "+
			"with DELETE %s: %w", r.name, u.blockedSpec, r.base+r.route+keepFiles, err)
	}
	return fmt.Errorf("%w; it does not overwrite the registration either (%d), so let it commit to the table, and write to %s/%s",
		err, statusOf(overwrite), location, Dir)
}

// replace registers an export that has started over in the place of its former table.
func (r *restRegistration) replace(ctx context.Context) error {
	// A catalog that has lost its file may fail in any way, because it first tries to load the table.
	err := r.sendCopy(ctx, true)
	if cannotOverwrite := isRejection(err) || (r.now.isLost && statusOf(err) != 0); !cannotOverwrite {
		return err
	}

	// Another node may have been faster, and its table must not be dropped.
	former := r.now
	if err := r.load(ctx); err != nil || r.now.file != former.file || r.now.isLost != former.isLost {
		return err
	}

	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), replaceTimeout) // a stopping node must not end after the drop
	defer cancel()
	if err := r.drop(ctx); err != nil {
		return err
	}
	return r.sendCopy(ctx, false)
}

// sendCopy registers a new copy of the commit. No copy is sent twice, because the catalog may have
// deleted it after a failure.
func (r *restRegistration) sendCopy(ctx context.Context, overwrite bool) error {
	uri, err := r.commit.writeCopy(ctx, r.owners)
	if err != nil {
		return err
	}
	r.sent.uri = uri
	r.sent.commit = r.commit.Metadata
	return r.register(ctx, uri, overwrite)
}

// isRejection reports whether a response may mean that the catalog lacks a feature. A catalog that
// ignores overwrite answers that the table exists.
func isRejection(err error) bool {
	return slices.Contains([]int{
		http.StatusBadRequest, http.StatusNotAcceptable, http.StatusConflict, http.StatusUnprocessableEntity, http.StatusNotImplemented,
	}, statusOf(err))
}
