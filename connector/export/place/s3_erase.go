package place

// The sweeps of a bucket with Options.Erases, which leave nothing of a name behind.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"time"

	"github.com/minio/minio-go/v7"

	"nyala/connector/internal/stall"
)

// ErrVersionStays is wrapped by the error of a sweep that has deleted all its files, but not all their versions.
var ErrVersionStays = errors.New("an old version is still stored")

const versionsRemedy = "the credentials need the permission DeleteObjectVersion, and Object Lock must not retain the versions"

// eraseLimit is how long the requests for one name may fail, before a sweep continues with the next.
const eraseLimit = 20 * time.Second

// remains is what a bucket stores under one key.
type remains struct {
	isCurrent bool
	versions  []stored // newest first
}

// erase removes the unfinished uploads of the names that garbage selects, and withObjects all the rest.
func (s *s3) erase(ctx context.Context, dir string, garbage func(string) bool, withObjects bool) error {
	in, err := s.takeInventory(ctx, dir, false)
	if err != nil {
		return err
	}
	files := s.byFile(in)
	selected := slices.DeleteFunc(slices.Sorted(maps.Keys(files)), func(name string) bool { return !garbage(name) })

	err = removeEach(ctx, selected, func(name string) error {
		keys := files[name]
		if !withObjects {
			delete(keys, name)
		}
		return stall.Run(ctx, s.URI(path.Join(dir, name)), eraseLimit, func(ctx context.Context) error {
			return s.eraseFile(ctx, dir, name, keys, in.isVersioned)
		})
	})
	if err == nil && in.isGuess && !in.isVersioned && s.sawVersion.Load() { // the deletions have only added delete markers
		return s.erase(ctx, dir, garbage, withObjects)
	}
	return err
}

// byFile groups an inventory by the names of its files. The keys of a file are its own, and those of its marks.
func (s *s3) byFile(in inventory) map[string]map[string]*remains {
	files := map[string]map[string]*remains{}
	remainsOf := func(key string) *remains {
		name, _ := s.markedName(key)
		if files[name] == nil {
			files[name] = map[string]*remains{}
		}
		if files[name][key] == nil {
			files[name][key] = &remains{}
		}
		return files[name][key]
	}
	for _, name := range in.uploads {
		remainsOf(name)
	}
	for _, o := range in.objects {
		remainsOf(o.Name).isCurrent = true
	}
	for _, v := range in.versions {
		r := remainsOf(v.Name)
		r.versions = append(r.versions, v)
	}
	return files
}

// eraseFile aborts the uploads of a file first, because afterwards no listing may lead to them. If that
// fails, the marks stay for the next sweep.
func (s *s3) eraseFile(ctx context.Context, dir, name string, keys map[string]*remains, isVersioned bool) error {
	aborted := s.abortAll(ctx, path.Join(dir, name))
	var failed, ownErr error
	for _, key := range slices.Sorted(maps.Keys(keys)) {
		if key != name && aborted != nil {
			continue
		}
		err := s.eraseKey(ctx, path.Join(dir, key), keys[key], isVersioned)
		if key == name {
			ownErr = err
		} else if !errors.Is(err, ErrVersionStays) { // a mark has no content
			failed = cmp.Or(failed, err)
		}
	}
	return cmp.Or(aborted, failed, ownErr)
}

// abortAll aborts the unfinished uploads of one file.
func (s *s3) abortAll(ctx context.Context, name string) error {
	uploads, err := s.listUploads(ctx, s.key(name))
	err = s.failed("list unfinished uploads of", name, err)
	for _, u := range uploads {
		if u.Key == s.key(name) {
			err = cmp.Or(err, s.abort(ctx, name, u.UploadID))
		}
	}
	return err
}

func (s *s3) eraseKey(ctx context.Context, name string, r *remains, isVersioned bool) error {
	if !isVersioned {
		if !r.isCurrent {
			return nil
		}
		return s.failed("remove", name, s.remove(ctx, name, ""))
	}

	refusal := s.removeVersions(ctx, name, r.versions)
	if isTemporary(ctx, refusal) {
		return s.failed("remove a version of", name, refusal)
	}
	if refusal == nil && r.isCurrent {
		refusal = s.removeUnlisted(ctx, name)
	}
	if refusal == nil {
		return nil
	}

	// The object is at least hidden, as with a plain sweep.
	if r.isCurrent {
		if err := s.remove(ctx, name, ""); err != nil {
			return s.failed("remove", name, err)
		}
	}
	return fmt.Errorf("remove %s: %w (%v): %s", s.URI(name), ErrVersionStays, refusal, versionsRemedy)
}

// removeVersions begins with the oldest version, and keeps the delete markers after a failure. Otherwise an
// old version would become the current one again.
func (s *s3) removeVersions(ctx context.Context, name string, versions []stored) (err error) {
	for _, v := range slices.Backward(versions) {
		if !v.isDeleteMarker {
			err = cmp.Or(err, s.remove(ctx, name, cmp.Or(v.version, nullVersion)))
		}
	}
	for _, v := range slices.Backward(versions) {
		if v.isDeleteMarker && err == nil {
			err = s.remove(ctx, name, cmp.Or(v.version, nullVersion))
		}
	}
	return err
}

// nullVersion is the id of a version that was written while versioning was off or suspended.
const nullVersion = "null"

// removeUnlisted removes the current version until there is none. It needs no listing of versions.
func (s *s3) removeUnlisted(ctx context.Context, name string) error {
	for removed := ""; ; {
		info, err := s.stat(ctx, name)
		if minio.ToErrorResponse(err).Code == minio.NoSuchKey {
			return nil
		} else if err != nil {
			return err
		}
		version := cmp.Or(info.VersionID, nullVersion)
		if version == removed {
			return errors.New("the server still has a version that it has deleted")
		}
		if err := s.remove(ctx, name, version); err != nil {
			return err
		}
		removed = version
	}
}
