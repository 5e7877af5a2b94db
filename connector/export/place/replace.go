package place

// Atomic replacement of a file, which a former writer cannot undo.

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"regexp"
	"syscall"

	"github.com/minio/minio-go/v7"

	"nyala/store/vfs"
)

// replacer is implemented by every Place that Open returns.
type replacer interface {
	startReplacement(ctx context.Context, name string, allowed func() error) (Upload, error)
	removeDir(ctx context.Context, dir string) error
}

// Replace starts a file that Commit puts in the place of name in one atomic step, or creates. Until
// then, readers skip it.
//
// Commit first calls allowed, and fails with its error. A writer may stall right after that check, and
// resume when its successor has replaced the file. Its Commit then fails too, provided that the
// successor's content differs from the content before.
//
// In a bucket, the write is conditional on the version that the file had before the check. Elsewhere,
// a writer has its temporary file before the check, and a successor deletes that file before it
// renames its own.
func Replace(ctx context.Context, p Place, name string, allowed func() error) (Upload, error) {
	r, ok := p.(replacer)
	if !ok {
		return nil, fmt.Errorf("%s cannot replace files: %w", p.URI(""), errors.ErrUnsupported)
	}
	return r.startReplacement(ctx, name, allowed)
}

// RemoveDir removes a directory if it is empty.
func RemoveDir(ctx context.Context, p Place, dir string) error {
	if r, ok := p.(replacer); ok {
		return r.removeDir(ctx, dir)
	}
	return nil
}

// stagedName returns a new name for the replacement of a file. Spark, Hive and Impala skip names that
// start with a dot, and patterns such as *.parquet do not match its end.
func stagedName(name string) string {
	return path.Join(path.Dir(name), "."+path.Base(name)+writerMark+rand.Text()+tempSuffix)
}

var stagedPattern = regexp.MustCompile(`(?s)^\.(.+)` + writerMark + `[A-Z2-7]{26,}` + regexp.QuoteMeta(tempSuffix) + `$`)

// stagedFor is the inverse of stagedName.
func stagedFor(staged string) (name string, ok bool) {
	match := stagedPattern.FindStringSubmatch(path.Base(staged))
	if match == nil {
		return "", false
	}
	return path.Join(path.Dir(staged), match[1]), true
}

func (f *folder) startReplacement(_ context.Context, name string, allowed func() error) (Upload, error) {
	name = f.URI(name)
	if err := vfs.MakeDir(f.fs, path.Dir(name)); err != nil {
		return nil, err
	}

	temp := stagedName(name)
	file, err := f.fs.Create(temp)
	if err != nil {
		return nil, err
	}
	return &stagedFile{tempFile{file, f.fs, temp, name}, f, allowed}, nil
}

// stagedFile is the replacement of a file in a directory.
type stagedFile struct {
	tempFile
	folder  *folder
	allowed func() error
}

func (s *stagedFile) Commit() error {
	err := s.removeRivals()
	if err != nil {
		_ = s.Close() // the file is removed below
	} else {
		err = s.tempFile.Commit()
	}

	if err != nil {
		return errors.Join(err, s.folder.remove(s.temp))
	}
	return nil
}

// removeRivals removes the replacements that former writers have begun. It lists them before the check,
// so that a former writer never removes the file of its successor.
func (s *stagedFile) removeRivals() error {
	dir := path.Dir(s.final)
	names, err := s.fs.List(dir)
	if err != nil {
		return err
	}
	if err := s.allowed(); err != nil {
		return err
	}

	for _, name := range names {
		rival := path.Join(dir, name)
		if final, _ := stagedFor(rival); final == s.final && rival != s.temp {
			if err := s.folder.remove(rival); err != nil {
				return err
			}
		}
	}
	return nil
}

func (f *folder) removeDir(ctx context.Context, dir string) error {
	names, err := f.List(ctx, dir)
	if err != nil || len(names) > 0 {
		return err
	}
	if err := f.remove(f.URI(dir)); !errors.Is(err, syscall.ENOTEMPTY) {
		return err
	}
	return nil
}

func (s *s3) startReplacement(ctx context.Context, name string, allowed func() error) (Upload, error) {
	return &replacingUpload{upload{s: s, ctx: ctx, name: name}, allowed}, nil
}

// replacingUpload is the replacement of an object.
type replacingUpload struct {
	upload
	allowed func() error
}

func (u *replacingUpload) Commit() error {
	if err := u.commit(); err != nil {
		return errors.Join(err, u.Abort())
	}
	return nil
}

func (u *replacingUpload) commit() error {
	s := u.s
	var unchanged minio.PutObjectOptions
	switch info, err := s.stat(u.ctx, u.name); {
	case err == nil:
		unchanged.SetMatchETag(info.ETag)
	case minio.ToErrorResponse(err).Code == minio.NoSuchKey:
		unchanged.SetMatchETagExcept("*")
	default:
		return s.failed("read", u.name, err)
	}
	if err := u.allowed(); err != nil {
		return err
	}

	err := u.writeIf(unchanged)
	if errors.Is(err, fs.ErrExist) {
		return fmt.Errorf("another writer has replaced the file, or a response was lost: %w", err)
	}
	return err
}

func (u *replacingUpload) writeIf(condition minio.PutObjectOptions) error {
	s := u.s
	if u.id == "" {
		return s.put(u.ctx, u.name, u.part, condition)
	}

	err := u.send()
	if err == nil {
		_, err = s.core.CompleteMultipartUpload(u.ctx, s.bucket, s.key(u.name), u.id, u.parts, condition)
	}
	return s.failed("write", u.name, err)
}

// removeDir has nothing to do, because a bucket has no directories.
func (s *s3) removeDir(context.Context, string) error { return nil }
