package place

// A Place backed by a prefix of an S3 bucket.

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/url"
	"path"
	"strings"
	"syscall"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/minio/minio-go/v7/pkg/encrypt"

	"nyala/configs"
)

// attempts is the maximum number of times that a request is sent. minio-go waits up to a second
// between attempts.
const attempts = 10

// idleConnections exceeds the requests that a scan of a cold range sends together. With the default of 16,
// each of its steps would open new connections.
const idleConnections = 128

type s3 struct {
	core           *minio.Core
	transport      *http.Transport
	bucket, prefix string
	encryption     encrypt.ServerSide // nil sends no headers
}

// env returns the value of the first of the variables that is set.
func (o Options) env(names ...string) string {
	for _, name := range names {
		if value, _ := o.Env(name); strings.TrimSpace(value) != "" {
			return strings.TrimSpace(value)
		}
	}
	return ""
}

func openS3(to string, o Options) (Place, error) {
	endpoint, err := configs.ParseEndpoint(cmp.Or(o.S3.Endpoint, o.env("AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL"),
		"https://s3.amazonaws.com"))
	if err != nil {
		return nil, fmt.Errorf("the S3 endpoint in AWS_ENDPOINT_URL: %w", err)
	}
	s, secure := &s3{}, endpoint.Scheme == "https"
	s.bucket, s.prefix, _ = strings.Cut(path.Clean(strings.TrimPrefix(to, "s3://")), "/")
	if s.transport, err = minio.DefaultTransport(secure); err != nil {
		return nil, err
	}
	s.transport.MaxIdleConnsPerHost = idleConnections
	if o.Dial != nil {
		s.transport.DialContext, s.transport.Proxy = o.Dial, nil
	}
	switch o.S3.Encryption {
	case configs.EncryptionS3:
		s.encryption = encrypt.NewSSE()
	case configs.EncryptionKMS:
		if s.encryption, err = encrypt.NewSSEKMS(o.S3.KMSKey, nil); err != nil {
			return nil, err
		}
	}
	keys := credentials.New(&keyFinder{options: o})
	s.core, err = minio.NewCore(endpoint.Host, &minio.Options{
		Creds: keys, Secure: secure, Transport: renewing{s.transport, keys}, MaxRetries: attempts,
		Region: cmp.Or(o.S3.Region, o.env("AWS_REGION", "AWS_DEFAULT_REGION")),
	})
	if err != nil {
		return nil, fmt.Errorf("S3 endpoint %s: %w", endpoint, err)
	}
	return s, nil
}

func (s *s3) URI(name string) string { return "s3://" + path.Join(s.bucket, s.prefix, name) }

func (s *s3) Close() { s.transport.CloseIdleConnections() }

func (s *s3) key(name string) string { return path.Join(s.prefix, name) }

// below returns the key prefix of a directory.
func (s *s3) below(dir string) string { return strings.TrimPrefix(s.key(dir)+"/", "/") }

// advice maps S3 error codes to remedies.
var advice = map[string]string{
	"NoSuchBucket":                 "create the bucket, or check its name and the endpoint",
	"AccessDenied":                 "the credentials need permission to list, read, write and delete there",
	"InvalidAccessKeyId":           "check the access key and the endpoint",
	"SignatureDoesNotMatch":        "check the secret key",
	"ExpiredToken":                 "renew the credentials",
	"AuthorizationHeaderMalformed": "check the region",
	"RequestTimeTooSkewed":         "correct this machine's clock",
}

// failed adds context to a request's error. It returns nil for nil.
func (s *s3) failed(doing, name string, err error) error {
	switch code := minio.ToErrorResponse(err).Code; {
	case err == nil:
		return nil
	case code == minio.NoSuchKey:
		err = fs.ErrNotExist
	case code == minio.PreconditionFailed:
		err = fs.ErrExist
	case advice[code] != "":
		err = fmt.Errorf("%s (%w): %s", code, err, advice[code])
	case code != "":
		err = fmt.Errorf("%s (%w)", code, err)
	}
	return fmt.Errorf("%s %s at %s: %w", doing, s.URI(name), s.core.EndpointURL().Host, err)
}

func (s *s3) Put(ctx context.Context, name string, data []byte) error {
	return s.put(ctx, name, data, minio.PutObjectOptions{})
}

func (s *s3) PutNew(ctx context.Context, name string, data []byte) error {
	var o minio.PutObjectOptions
	o.SetMatchETagExcept("*")
	return s.put(ctx, name, data, o)
}

func (s *s3) put(ctx context.Context, name string, data []byte, o minio.PutObjectOptions) error {
	o.DisableContentSha256 = true // avoid chunked signatures, which some servers store as content
	o.ServerSideEncryption = s.encryption
	md5, sha := checksums(data)
	_, err := s.core.PutObject(ctx, s.bucket, s.key(name), bytes.NewReader(data), int64(len(data)), md5, sha, o)
	return s.failed("write", name, err)
}

// retry retries a request in the cases that minio-go does not: a truncated response body, and a
// rejected HEAD, whose response cannot report that the credentials have expired.
func retry(request func() error) error {
	for attempt := 1; ; attempt++ {
		err := request()
		broke := errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, syscall.ECONNRESET)
		repeat := broke && !errors.As(err, new(*url.Error)) || minio.ToErrorResponse(err).Code == "400 Bad Request"
		if !repeat || attempt == attempts {
			return err
		}
	}
}

func (s *s3) List(ctx context.Context, dir string) (names []string, _ error) {
	err := retry(func() (err error) { names, err = s.list(ctx, dir); return err })
	return names, s.failed("list", dir, err)
}

func (s *s3) list(ctx context.Context, dir string) (names []string, _ error) {
	for o := range s.core.ListObjectsIter(ctx, s.bucket, minio.ListObjectsOptions{Prefix: s.below(dir)}) {
		if o.Err != nil {
			return nil, o.Err
		}
		if name := strings.TrimPrefix(o.Key, s.below(dir)); name != "" { // S3 consoles create an object for each folder
			names = append(names, name)
		}
	}
	return names, ctx.Err() // the iterator ends without an error when ctx is done
}

func (s *s3) Sweep(ctx context.Context, dir string, garbage func(string) bool) error {
	names, err := s.List(ctx, dir)
	for _, name := range names {
		file := path.Join(dir, name)
		if err == nil && garbage(name) {
			err = s.failed("remove", file, s.core.RemoveObject(ctx, s.bucket, s.key(file), minio.RemoveObjectOptions{}))
		}
	}
	if err != nil {
		return err
	}
	return s.AbortUploads(ctx, dir, garbage)
}

func (s *s3) AbortUploads(ctx context.Context, dir string, garbage func(string) bool) error {
	// One page is enough: a crash leaves one upload, and the next sweep removes any others.
	var begun minio.ListMultipartUploadsResult
	err := retry(func() (err error) {
		begun, err = s.core.ListMultipartUploads(ctx, s.bucket, s.below(dir), "", "", "", 1000)
		return err
	})
	err = s.failed("list unfinished uploads in", dir, err)
	for _, u := range begun.Uploads {
		if name, ok := strings.CutPrefix(u.Key, s.below(dir)); ok && garbage(name) {
			err = errors.Join(err, s.abort(ctx, path.Join(dir, name), u.UploadID))
		}
	}
	return err
}
