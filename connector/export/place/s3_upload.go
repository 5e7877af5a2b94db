package place

// Multipart uploads to S3.

import (
	"bytes"
	"context"
	"crypto/md5"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"time"

	"github.com/minio/minio-go/v7"
)

const (
	partBytes  = 8 << 20         // S3 allows 10,000 parts of at least 5 MiB
	abortLimit = 3 * time.Second // timeout for aborting an upload, which delays a node's shutdown
)

// upload buffers one part in memory, so that the part can be retried. A single-part file is written
// with one request.
type upload struct {
	s     *s3
	ctx   context.Context
	name  string
	id    string // "" until the first part is sent
	part  []byte
	parts []minio.CompletePart

	mark        string // see WriteMarked; "" for none
	markVersion string
}

func (s *s3) Create(ctx context.Context, name string) (Upload, error) {
	return &upload{s: s, ctx: ctx, name: name}, nil
}

func (u *upload) Write(b []byte) (written int, _ error) {
	for written < len(b) {
		if len(u.part) == partBytes {
			if err := u.send(); err != nil {
				return written, u.s.failed("write", u.name, err)
			}
		}
		n := min(len(b)-written, partBytes-len(u.part))
		u.part = append(u.part, b[written:written+n]...)
		written += n
	}
	return written, nil
}

func (u *upload) begin() (err error) {
	o := minio.PutObjectOptions{ServerSideEncryption: u.s.encryption}
	if u.id, err = u.s.core.NewMultipartUpload(u.ctx, u.s.bucket, u.s.key(u.name), o); err != nil {
		return err
	}
	return u.writeMark()
}

func (u *upload) send() error {
	s, key := u.s, u.s.key(u.name)
	if u.id == "" {
		if err := u.begin(); err != nil {
			return err
		}
	}
	o, number := minio.PutObjectPartOptions{DisableContentSha256: true}, len(u.parts)+1
	o.Md5Base64, o.Sha256Hex = checksums(u.part)
	sent, err := s.core.PutObjectPart(u.ctx, s.bucket, key, u.id, number, bytes.NewReader(u.part), int64(len(u.part)), o)
	if err == nil {
		u.parts = append(u.parts, minio.CompletePart{PartNumber: number, ETag: sent.ETag})
		u.part = make([]byte, 0, partBytes) // a failed attempt may still be reading the old buffer
	}
	return err
}

func (u *upload) Commit() error {
	s, key := u.s, u.s.key(u.name)
	if u.id == "" {
		return s.Put(u.ctx, u.name, u.part)
	}
	err := u.send()
	if err == nil {
		_, err = s.core.CompleteMultipartUpload(u.ctx, s.bucket, key, u.id, u.parts, minio.PutObjectOptions{})
	}
	if minio.ToErrorResponse(err).Code == minio.NoSuchUpload { // the first response may have been lost
		_, err = s.stat(u.ctx, u.name)
	}
	if err != nil {
		return errors.Join(s.failed("write", u.name, err), u.Abort())
	}
	u.removeMark(u.ctx)
	return nil
}

func (u *upload) Abort() error {
	if u.id == "" {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(u.ctx), abortLimit)
	defer cancel()
	err := u.s.abort(ctx, u.name, u.id)
	if err == nil {
		u.removeMark(ctx)
	}
	return err
}

func (s *s3) abort(ctx context.Context, name, id string) error {
	err := s.core.AbortMultipartUpload(ctx, s.bucket, s.key(name), id)
	if minio.ToErrorResponse(err).Code == minio.NoSuchUpload {
		return nil
	}
	return s.failed("abort the upload of", name, err)
}

// checksums returns the checksums with which a server detects a corrupted body.
func checksums(data []byte) (md5Base64, sha256Hex string) {
	m, s := md5.Sum(data), sha256.Sum256(data)
	return base64.StdEncoding.EncodeToString(m[:]), hex.EncodeToString(s[:])
}
