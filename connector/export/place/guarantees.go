package place

// Probe, which tests what a destination guarantees.

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/url"
	"path"
	"slices"
	"time"

	"github.com/minio/minio-go/v7"

	"nyala/connector/export/place/internal/webhdfs"
	"nyala/connector/internal/stall"
)

// Guarantees are what a writer needs besides writing, reading, listing and deleting files.
type Guarantees struct {
	Exclusive bool `json:"exclusive,omitempty"` // PutNew rejects a name that is taken
	Fenced    bool `json:"fenced,omitempty"`    // Replace rejects a former writer
}

// ErrUnreachable is wrapped by the error of a probe that could not find out, because the destination
// is down or too slow.
var ErrUnreachable = errors.New("it is unreachable")

// Findings are the properties of a usable destination that its users should know.
type Findings struct {
	Versioned bool `json:"versioned,omitempty"` // a deletion keeps the file as an old version
	// VersionsStay says why old versions cannot be listed or deleted, and the remedy. It is "" if they can.
	VersionsStay string `json:"versions_stay,omitempty"`
}

// Probe tests a destination with a few small files. It writes them in a new hidden directory, which
// it then removes with their versions, for a few more seconds even after ctx is done. An error that is
// not ErrUnreachable says what the destination denies or lacks, and the remedy.
func Probe(ctx context.Context, to string, o Options, need Guarantees) (Findings, error) {
	found, err := probe(ctx, to, o, need)
	if isTemporary(ctx, err) {
		err = fmt.Errorf("%w: %w", ErrUnreachable, err)
	}
	return found, err
}

func probe(ctx context.Context, to string, o Options, need Guarantees) (Findings, error) {
	parent, err := nearestExisting(ctx, to, o)
	if err != nil {
		return Findings{}, err
	}
	o.Erases = true
	p, err := Open(parent+"/.nyala-probe-"+rand.Text(), o)
	if err != nil {
		return Findings{}, err
	}
	defer p.Close()

	t := trial{ctx, p}
	err = t.files()
	if err == nil && need.Exclusive {
		err = t.exclusiveCreation()
	}
	if err == nil && need.Fenced {
		err = t.fencing()
	}

	// The removal is also the test of deletes. After a failure, its error would add nothing.
	found, removal := t.removeAll()
	return found, cmp.Or(err, removal)
}

// nearestExisting returns the destination, or the directory in which its first write would create one.
// A probe there needs the same permission, and creates no directory that another writer might use.
func nearestExisting(ctx context.Context, to string, o Options) (string, error) {
	p, err := Open(to, o)
	if err != nil {
		return "", err
	}
	defer p.Close()

	var server, dir string
	var stat func() error
	switch p := p.(type) {
	case *folder:
		dir = p.root
		stat = func() error { _, err := p.fs.Stat(dir); return err }
	case *hdfs:
		server, dir = p.server, p.root
		stat = func() error { _, err := p.client.Stat(ctx, dir); return err }
	default:
		return to, nil
	}

	for ; path.Dir(dir) != dir; dir = path.Dir(dir) {
		if err := stat(); !errors.Is(err, fs.ErrNotExist) {
			return server + dir, err
		}
	}
	return server + dir, nil
}

// isOutage reports whether the cause of an error may end by itself.
func isOutage(err error) bool {
	if response, ok := errors.AsType[minio.ErrorResponse](err); ok {
		return stall.IsTemporary(response.StatusCode)
	}
	if errors.As(err, new(*tls.CertificateVerificationError)) {
		return false
	}
	return errors.As(err, new(*url.Error)) || errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, webhdfs.ErrUnavailable) ||
		errors.Is(err, context.DeadlineExceeded)
}

// trial is the work of a probe in its directory. It judges a conditional write by the file's content,
// because after a lost response, a write that has succeeded may report that the file exists.
type trial struct {
	ctx context.Context
	p   Place
}

const trialFile = "file"

// wantContent returns the error otherwise unless a file has some content.
func (t trial) wantContent(name, content string, otherwise error) error {
	got, err := Read(t.ctx, t.p, name)
	if err == nil && string(got) != content {
		return otherwise
	}
	return err
}

func (t trial) files() error {
	inconsistent := errors.New("it does not return a file that has just been written: choose a destination with consistent reads")
	for _, content := range []string{"first", "second"} {
		if err := t.p.Put(t.ctx, trialFile, []byte(content)); err != nil {
			return err
		}
	}
	if err := t.wantContent(trialFile, "second", inconsistent); err != nil {
		return err
	}

	names, err := t.p.List(t.ctx, "")
	if err == nil && !slices.Contains(names, trialFile) {
		return inconsistent
	}
	return err
}

// ignoresCondition is the error for Google Cloud Storage, among others. Its own header for that condition is
// no way out, because it rejects requests that have both its headers and those of an S3 signature.
func ignoresCondition(header string) error {
	return fmt.Errorf("its server ignores %s, so a former writer could overwrite the files of its successor: "+
		"choose a server with conditional writes, HDFS or a directory", header)
}

func (t trial) exclusiveCreation() error {
	const name = "exclusive"
	for _, content := range []string{"first", "second"} {
		if err := t.p.PutNew(t.ctx, name, []byte(content)); err != nil && !errors.Is(err, fs.ErrExist) {
			return err
		}
	}
	return t.wantContent(name, "first", ignoresCondition("If-None-Match"))
}

// fencing lets a writer stall after its check, while its successor first creates a file, and then
// replaces it. An S3 server may check the conditions only for uploads with one request.
func (t trial) fencing() error {
	kinds := []string{""}
	if _, isBucket := t.p.(*s3); isBucket {
		kinds = append(kinds, " in multipart uploads")
	}

	for i, kind := range kinds {
		name, multipart := fmt.Sprint("fenced-", i), i > 0
		for _, header := range []string{"If-None-Match", "If-Match"} {
			var successor error
			stalled := t.replace(name, "stale", multipart, func() error {
				successor = t.replace(name, header, multipart, func() error { return nil })
				return nil
			})
			if successor != nil && !errors.Is(successor, fs.ErrExist) {
				return successor
			}
			if isOutage(stalled) {
				return stalled
			}
			if err := t.wantContent(name, header, ignoresCondition(header+kind)); err != nil {
				return err
			}
		}
	}
	return nil
}

func (t trial) replace(name, content string, multipart bool, allowed func() error) error {
	upload, err := Replace(t.ctx, t.p, name, allowed)
	if err != nil {
		return err
	}
	if multipart { // with one small part
		u := upload.(*replacingUpload)
		if err := u.begin(); err != nil {
			return u.s.failed("write", name, err)
		}
	}
	if _, err := io.WriteString(upload, content); err != nil {
		return errors.Join(err, upload.Abort())
	}
	return upload.Commit()
}

func (t trial) removeAll() (found Findings, _ error) {
	ctx, cancel := context.WithCancel(context.WithoutCancel(t.ctx))
	defer cancel()
	defer context.AfterFunc(t.ctx, func() { time.AfterFunc(abortLimit, cancel) })()

	if err := t.p.Sweep(ctx, "", func(string) bool { return true }); errors.Is(err, ErrVersionStays) {
		found.VersionsStay = "its old versions cannot be deleted: " + versionsRemedy
	} else if err != nil {
		return found, err
	}
	if s, ok := t.p.(*s3); ok {
		in, err := s.takeInventory(ctx, "", false)
		if err != nil {
			return found, err
		}
		found.Versioned = in.isVersioned
		if in.hidden != nil {
			found.VersionsStay = "its old versions cannot be listed: the credentials need the permissions ListBucketVersions and " +
				"DeleteObjectVersion"
		}
	}

	names, err := t.p.List(ctx, "")
	if err == nil && len(names) > 0 {
		err = errors.New("it still lists a file that has been deleted: choose a destination with consistent listings")
	}
	if err != nil {
		return found, err
	}
	return found, RemoveDir(ctx, t.p, "")
}
