package place

// Listings of all that a bucket stores: objects, their versions, and unfinished uploads.

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/minio/minio-go/v7"
)

// ErrVersionsHidden is wrapped by the error of a Walk in a versioned bucket whose versions cannot be listed.
// Walk returns the other entries with it.
var ErrVersionsHidden = errors.New("the bucket is versioned, and its old versions cannot be listed")

// stored is an object, or a version of one.
type stored struct {
	Entry
	version        string // "" in a plain listing
	isDeleteMarker bool
}

func (v stored) hasID() bool { return v.version != "" && v.version != nullVersion }

// listObjects returns what a listing has below a directory.
func (s *s3) listObjects(ctx context.Context, dir string, o minio.ListObjectsOptions) (found []stored, _ error) {
	o.Prefix = s.below(dir)
	err := retry(func() error {
		found = nil
		for object := range s.core.ListObjectsIter(ctx, s.bucket, o) {
			if object.Err != nil {
				return object.Err
			}
			if strings.HasSuffix(object.Key, "/") { // a directory, or the object that an S3 console creates for one
				continue
			}
			e := Entry{Name: strings.TrimPrefix(object.Key, o.Prefix), Size: object.Size, Archived: isArchived(object)}
			followsNewer := len(found) > 0 && found[len(found)-1].Name == e.Name // SeaweedFS always calls the version null the latest
			e.Old = o.WithVersions && (!object.IsLatest || followsNewer)
			found = append(found, stored{e, object.VersionID, object.IsDeleteMarker})
		}
		return ctx.Err() // the iterator ends without an error
	})
	if err != nil {
		return nil, err
	}
	return found, nil
}

// listUploads returns the unfinished uploads whose keys start with a prefix. MinIO returns only those
// whose entire key is the prefix.
func (s *s3) listUploads(ctx context.Context, prefix string) (uploads []minio.ObjectMultipartInfo, _ error) {
	var page minio.ListMultipartUploadsResult
	for {
		key, id := page.NextKeyMarker, page.NextUploadIDMarker
		err := retry(func() (err error) {
			page, err = s.core.ListMultipartUploads(ctx, s.bucket, prefix, key, id, "", 1000)
			return err
		})
		if err != nil {
			return nil, err
		}
		uploads = append(uploads, page.Uploads...)
		if !page.IsTruncated {
			return uploads, nil
		}
		if page.NextKeyMarker == key && page.NextUploadIDMarker == id {
			return nil, errors.New("the server repeats a page of its unfinished uploads")
		}
	}
}

// inventory is all that a bucket stores below a directory.
type inventory struct {
	objects  []stored // the current ones, from the plain listing, which every server has
	uploads  []string // the names that the server lists unfinished uploads for
	versions []stored // newest first, including the current ones and delete markers

	isVersioned bool
	// isGuess says that the bucket's configuration cannot be read. It may then be versioned although no
	// response has shown that yet.
	isGuess bool
	hidden  error // why versions is empty although the bucket is versioned; it wraps ErrVersionsHidden
}

// takeInventory lists a directory. It looks for versions only with Options.Erases.
func (s *s3) takeInventory(ctx context.Context, dir string, recursive bool) (in inventory, err error) {
	if in.objects, err = s.listObjects(ctx, dir, minio.ListObjectsOptions{Recursive: recursive}); err != nil {
		return in, s.failed("list", dir, err)
	}
	uploads, err := s.listUploads(ctx, s.below(dir))
	if err != nil {
		return in, s.failed("list unfinished uploads in", dir, err)
	}
	for _, u := range uploads {
		if name, ok := strings.CutPrefix(u.Key, s.below(dir)); ok && (recursive || !strings.Contains(name, "/")) {
			in.uploads = append(in.uploads, name)
		}
	}
	if !s.erases {
		return in, nil
	}

	// The configuration decides if it can be read, because some servers without versioning send version ids.
	configuration, err := s.core.GetBucketVersioning(ctx, s.bucket)
	if isTemporary(ctx, err) {
		return in, s.failed("read the versioning of", dir, err)
	}
	in.isGuess = err != nil
	in.isVersioned = configuration.Enabled() || configuration.Suspended() || (in.isGuess && s.sawVersion.Load())
	if !in.isVersioned && !in.isGuess {
		return in, nil
	}

	in.versions, err = s.listObjects(ctx, dir, minio.ListObjectsOptions{Recursive: recursive, WithVersions: true})
	if isTemporary(ctx, err) {
		return in, s.failed("list the versions in", dir, err)
	}

	// While versioning is suspended, MinIO sends no ids, and only this listing shows the earlier versions.
	in.isVersioned = in.isVersioned || slices.ContainsFunc(in.versions, func(v stored) bool { return v.Old || v.hasID() })
	if err != nil && in.isVersioned {
		in.hidden = fmt.Errorf("%w (%v): the credentials need the permission ListBucketVersions", ErrVersionsHidden, err)
	}
	return in, nil
}

// isTemporary reports whether a request has failed without an answer to its question.
func isTemporary(ctx context.Context, err error) bool {
	return err != nil && (ctx.Err() != nil || isOutage(err))
}

func (s *s3) walk(ctx context.Context, dir string) (entries []Entry, _ error) {
	in, err := s.takeInventory(ctx, dir, true)
	if err != nil {
		return nil, err
	}

	unfinished := map[string]bool{}
	for _, name := range in.uploads {
		unfinished[name] = true
	}
	for _, o := range in.objects {
		if name, isMark := s.markedName(o.Name); isMark {
			unfinished[name] = true
		} else {
			entries = append(entries, o.Entry)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(unfinished)) {
		entries = append(entries, Entry{Name: name, Unfinished: true})
	}

	for _, v := range in.versions {
		if _, isMark := s.markedName(v.Name); v.Old && !v.isDeleteMarker && !isMark {
			entries = append(entries, v.Entry)
		}
	}
	return entries, in.hidden
}

// noticingVersions records that a response has shown that the bucket is versioned.
type noticingVersions struct {
	http.RoundTripper
	saw *atomic.Bool
}

// RoundTrip implements http.RoundTripper.
func (n noticingVersions) RoundTrip(req *http.Request) (*http.Response, error) {
	res, err := n.RoundTripper.RoundTrip(req)
	if err == nil && (res.Header.Get("X-Amz-Version-Id") != "" || res.Header.Get("X-Amz-Delete-Marker") == "true") {
		n.saw.Store(true)
	}
	return res, err
}
