package place

// Sequential reads of large files.

import (
	"context"
	"io"

	"github.com/minio/minio-go/v7"
)

// Stream reads a file from an offset to its end. Unlike Open, it needs only one request to a bucket.
func Stream(ctx context.Context, p Place, name string, off int64) (io.ReadCloser, error) {
	if h, ok := p.(*hdfs); ok {
		return h.stream(ctx, name, off)
	}
	if s, ok := p.(*s3); ok {
		var options minio.GetObjectOptions
		if off > 0 {
			if err := options.SetRange(off, 0); err != nil {
				return nil, err
			}
		}
		body, _, err := s.get(ctx, name, options)
		return body, s.failed("read", name, err)
	}
	r, size, err := p.Open(ctx, name)
	if err != nil {
		return nil, err
	}
	return struct {
		io.Reader
		io.Closer
	}{io.NewSectionReader(r, off, max(0, size-off)), r}, nil
}
