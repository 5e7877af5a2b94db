package place

// Marks, which reveal unfinished uploads in a plain listing.

import (
	"context"
	"crypto/rand"
	"io"
	"regexp"
	"strings"

	"github.com/minio/minio-go/v7"
)

// WriteMarked is Write for a file that may have to be erased. MinIO lists an unfinished upload only for a
// caller who knows its entire key. So a multipart upload has an empty object beside it for as long as it
// lasts. With Options.Erases, Walk reports that mark as the unfinished upload, and the sweeps remove both.
func WriteMarked(ctx context.Context, p Place, name string, from io.Reader) error {
	s, ok := p.(*s3)
	if !ok {
		return Write(ctx, p, name, from)
	}
	// Each upload has its own mark, so that a later one does not remove that of an interrupted one.
	return commitFrom(&upload{s: s, ctx: ctx, name: name, mark: name + writerMark + rand.Text() + markSuffix}, from)
}

const markSuffix = ".upload"

var markPattern = regexp.MustCompile(`(?s)^(.+)` + writerMark + `[A-Z2-7]{26,}` + regexp.QuoteMeta(markSuffix) + `$`)

// markedName returns the name of the file whose upload an object marks, or else the object's own name.
func (s *s3) markedName(object string) (name string, isMark bool) {
	if s.erases && strings.HasSuffix(object, markSuffix) {
		if match := markPattern.FindStringSubmatch(object); match != nil {
			return match[1], true
		}
	}
	return object, false
}

// writeMark runs after the upload has begun, and before its first part. So a sweep that sees the mark also
// finds the upload, and an upload without a mark is empty.
func (u *upload) writeMark() (err error) {
	if u.mark != "" {
		u.markVersion, err = u.s.putVersion(u.ctx, u.mark, nil, minio.PutObjectOptions{})
	}
	return err
}

// removeMark follows the end of the upload. If it fails, a sweep removes the mark.
func (u *upload) removeMark(ctx context.Context) {
	if u.mark == "" {
		return
	}
	if err := u.s.remove(ctx, u.mark, u.markVersion); err != nil && u.markVersion != "" {
		_ = u.s.remove(ctx, u.mark, "")
	}
}
