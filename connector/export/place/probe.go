package place

// Checks whether stored files can still be read.

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"path"
	"strings"

	"nyala/store/vfs"

	"github.com/minio/minio-go/v7"
)

// Sizes returns the sizes of the files in a directory, by base name. It omits the objects in storage
// classes that must be restored before they are read.
func Sizes(ctx context.Context, p Place, dir string) (map[string]int64, error) {
	if h, ok := p.(*hdfs); ok {
		return h.sizes(ctx, dir)
	}
	sizes := map[string]int64{}
	if s, ok := p.(*s3); ok {
		err := retry(func() error {
			for o := range s.core.ListObjectsIter(ctx, s.bucket, minio.ListObjectsOptions{Prefix: s.below(dir)}) {
				if o.Err != nil {
					return o.Err
				}
				if !isArchived(o) {
					sizes[strings.TrimPrefix(o.Key, s.below(dir))] = o.Size
				}
			}
			return ctx.Err()
		})
		return sizes, s.failed("list", dir, err)
	}
	names, err := p.List(ctx, dir)
	for _, name := range names {
		if r, size, err := p.Open(ctx, path.Join(dir, name)); err == nil {
			sizes[name], _ = size, r.Close()
		} else if !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, fs.ErrPermission) {
			return nil, err
		}
	}
	return sizes, err
}

func isArchived(o minio.ObjectInfo) bool {
	return o.StorageClass == "GLACIER" || o.StorageClass == "DEEP_ARCHIVE"
}

// NeedsRestore reports whether a read has failed because the object is in such a storage class.
func NeedsRestore(err error) bool {
	response, ok := errors.AsType[minio.ErrorResponse](err)
	return ok && response.Code == "InvalidObjectState"
}

// Encryption reads the first byte of an object, and describes how the server has encrypted it. Equal
// keys have equal descriptions, even if they were requested by different aliases. For a directory and
// for HDFS, it returns "".
func Encryption(ctx context.Context, p Place, name string) (string, error) {
	s, ok := p.(*s3)
	if !ok {
		return "", nil
	}
	var options minio.GetObjectOptions
	if err := options.SetRange(0, 0); err != nil {
		return "", err
	}
	body, _, header, err := s.core.GetObject(ctx, s.bucket, s.key(name), options)
	if err != nil {
		return "", s.failed("read", name, err)
	}
	defer body.Close()
	_, _ = io.CopyN(io.Discard, body, 2) // so that the connection is reused
	return header.Get("X-Amz-Server-Side-Encryption") + " " + header.Get("X-Amz-Server-Side-Encryption-Aws-Kms-Key-Id"), nil
}

// Space returns the space on the disk of an existing directory. It is zero if unknown, as for a bucket.
func Space(p Place) vfs.Space {
	if f, ok := p.(*folder); ok {
		if space, err := vfs.SpaceOf(f.fs, f.root); err == nil {
			return space
		}
	}
	return vfs.Space{}
}
