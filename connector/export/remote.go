package export

// Manual exports to a bucket or to HDFS. A file's name includes its hash, so each file is first
// written to a local disk.

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"nyala/connector/export/place"
)

// remoteName maps a file in Options.Dir to its name in Options.Remote.
func (r *run) remoteName(local string) string { return strings.TrimPrefix(local, r.o.Dir+"/") }

// checkRemote rejects a remote directory that is not empty.
func (r *run) checkRemote(ctx context.Context, dir string) error {
	names, err := r.o.Remote.List(ctx, r.remoteName(dir))
	if err != nil {
		return fmt.Errorf("export: %w", err)
	}
	if len(names) > 0 {
		return notEmpty(r.o.Remote.URI(r.remoteName(dir)))
	}
	return nil
}

// move moves a finished file to the remote destination, if there is one.
func (r *run) move(ctx context.Context, local string, size int64) error {
	if r.o.Remote == nil {
		return nil
	}
	f, err := r.o.FS.Open(local)
	if err != nil {
		return err
	}
	err = place.Write(ctx, r.o.Remote, r.remoteName(local), io.NewSectionReader(f, 0, size))
	return errors.Join(err, f.Close(), r.o.FS.Remove(local))
}
