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
	"sync/atomic"
	"syscall"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/minio/minio-go/v7/pkg/encrypt"

	"nyala/configs"
	"nyala/connector/internal/stall"
	"nyala/internal/wait"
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
	erases         bool               // see Options.Erases
	sawVersion     atomic.Bool        // a response has had a version id or a delete marker; never reset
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
	s, secure := &s3{erases: o.Erases}, endpoint.Scheme == "https"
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
	transport := noticingVersions{stall.Transport{RoundTripper: s.transport}, &s.sawVersion}
	s.core, err = minio.NewCore(endpoint.Host, &minio.Options{
		Creds: keys, Secure: secure, Transport: renewing{transport, keys}, MaxRetries: attempts,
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
	_, err := s.putVersion(ctx, name, data, o)
	return s.failed("write", name, err)
}

// putVersion returns the id of the new version, or "" in a bucket without versions.
func (s *s3) putVersion(ctx context.Context, name string, data []byte, o minio.PutObjectOptions) (string, error) {
	o.DisableContentSha256 = true // avoid chunked signatures, which some servers store as content
	o.ServerSideEncryption = s.encryption
	md5, sha := checksums(data)

	// Amazon rejects a conditional write that overlaps another write, and only a repetition tells who has won.
	pauses := wait.Jittered(100*time.Millisecond, time.Second)
	for attempt := 1; ; attempt++ {
		info, err := s.core.PutObject(ctx, s.bucket, s.key(name), bytes.NewReader(data), int64(len(data)), md5, sha, o)
		overlaps := minio.ToErrorResponse(err).Code == "ConditionalRequestConflict"
		if !overlaps || attempt == attempts || !wait.Sleep(ctx, pauses.NextBackOff()) {
			return info.VersionID, err
		}
	}
}

// remove deletes a version of an object, or the object if that is "". What is already gone is no error.
func (s *s3) remove(ctx context.Context, name, version string) error {
	err := distrustBare404(s.core.RemoveObject(ctx, s.bucket, s.key(name), minio.RemoveObjectOptions{VersionID: version}))
	if code := minio.ToErrorResponse(err).Code; code == minio.NoSuchKey || code == minio.NoSuchVersion {
		return nil
	}
	return err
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
	if s.erases {
		return s.erase(ctx, dir, garbage, true)
	}
	names, err := s.List(ctx, dir)
	if err != nil {
		return err
	}

	err = removeEach(ctx, names, func(name string) error {
		if !garbage(name) {
			return nil
		}
		file := path.Join(dir, name)
		return s.failed("remove", file, s.remove(ctx, file, ""))
	})
	if isTemporary(ctx, err) {
		return err
	}
	return errors.Join(err, s.AbortUploads(ctx, dir, garbage))
}

func (s *s3) AbortUploads(ctx context.Context, dir string, garbage func(string) bool) error {
	if s.erases {
		return s.erase(ctx, dir, garbage, false)
	}
	uploads, err := s.listUploads(ctx, s.below(dir))
	if err != nil {
		return s.failed("list unfinished uploads in", dir, err)
	}
	return removeEach(ctx, uploads, func(u minio.ObjectMultipartInfo) error {
		if name, ok := strings.CutPrefix(u.Key, s.below(dir)); ok && garbage(name) {
			return s.abort(ctx, path.Join(dir, name), u.UploadID)
		}
		return nil
	})
}
