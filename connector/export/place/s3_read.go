package place

// Range reads of an S3 object, with a read-ahead that HDFS shares.

import (
	"context"
	"errors"
	"io"
	"net/http"

	"github.com/minio/minio-go/v7"

	"nyala/store/rowset"
)

// Parquet readers request small pages sequentially, from a few columns at a time. An object
// therefore reads ahead, and keeps one window for each of those columns.
const (
	windowBytes = 256 << 10
	windowsMax  = 6
)

// object is an open remote file. It is not safe for concurrent use.
type object struct {
	fetch   func(window) error // fills a window
	size    int64
	windows []window // newest last
}

type window struct {
	at   int64
	data []byte
}

func (s *s3) Open(ctx context.Context, name string) (rowset.ReaderAt, int64, error) {
	info, err := s.stat(ctx, name)
	if err != nil {
		return nil, 0, s.failed("read", name, err)
	}
	fetch := func(w window) error {
		return s.failed("read", name, retry(func() error { return s.fill(ctx, name, w) }))
	}
	return &object{size: info.Size, fetch: fetch}, info.Size, nil
}

func (s *s3) stat(ctx context.Context, name string) (info minio.ObjectInfo, _ error) {
	err := retry(func() (err error) {
		info, err = s.core.StatObject(ctx, s.bucket, s.key(name), minio.StatObjectOptions{})
		return err
	})
	return info, err
}

func (s *s3) get(ctx context.Context, name string, o minio.GetObjectOptions) (io.ReadCloser, minio.ObjectInfo, error) {
	body, info, _, err := s.core.GetObject(ctx, s.bucket, s.key(name), o)
	return body, info, distrustBare404(err)
}

var errBare404 = errors.New("the response is a 404 without an S3 error, so it is probably from a proxy: check the endpoint")

// distrustBare404 replaces the NoSuchKey that minio-go invents for a 404 without an S3 error. It is not for
// a HEAD, whose response never has one.
func distrustBare404(err error) error {
	if response := minio.ToErrorResponse(err); response.StatusCode == http.StatusNotFound && response.XMLName.Local == "" {
		return errBare404
	}
	return err
}

func (o *object) Close() error { return nil }

func (o *object) ReadAt(b []byte, at int64) (int, error) {
	end := at + int64(len(b))
	if at >= o.size || end > o.size {
		return 0, io.EOF
	}
	for _, w := range o.windows {
		if w.at <= at && end <= w.at+int64(len(w.data)) {
			return copy(b, w.data[at-w.at:]), nil
		}
	}
	from := max(0, min(at, o.size-windowBytes)) // a footer is read backward from the end
	w := window{from, make([]byte, min(o.size, max(end, from+windowBytes))-from)}
	if err := o.fetch(w); err != nil {
		return 0, err
	}
	o.windows = append(o.windows[max(0, len(o.windows)+1-windowsMax):], w)
	return copy(b, w.data[at-from:]), nil
}

func (s *s3) fill(ctx context.Context, name string, w window) error {
	var options minio.GetObjectOptions
	if err := options.SetRange(w.at, w.at+int64(len(w.data))-1); err != nil {
		return err
	}
	body, _, err := s.get(ctx, name, options)
	if err != nil {
		return err
	}
	defer body.Close()
	if _, err = io.ReadFull(body, w.data); err == io.EOF { // a reader would mistake io.EOF for the end of the file
		return io.ErrUnexpectedEOF
	}
	return err
}
