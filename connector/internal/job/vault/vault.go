package vault

// Vault, and the reading and verification of objects.

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"nyala/configs"
	"nyala/connector/export/place"
	"nyala/store"
	"nyala/store/rowset"
)

const (
	backupsDir, objectsDir, locksDir = "backups", "objects", "locks"

	// AtOnce is the number of concurrent transfers. Each buffers two blocks, and a part of an upload.
	AtOnce       = 3
	readAttempts = 6
	stallLimit   = 2 * time.Minute  // for a transfer without progress
	requestLimit = 10 * time.Minute // for a listing or a manifest
)

// The errors of a file. Their text follows its name.
var (
	ErrDamaged = errors.New("is damaged")
	ErrMissing = errors.New("is missing")
)

// Vault is a destination of backups. It is safe for concurrent use.
type Vault struct{ place.Place }

// Open returns a destination, which the caller closes. It sends no requests.
func Open(d configs.Destination, o place.Options) (*Vault, error) {
	to, s3, err := d.OnThisMachine(o.Env)
	if err != nil {
		return nil, err
	}
	o.S3, o.HDFS = s3, d.HDFS
	p, err := place.Open(to, o)
	return &Vault{p}, err
}

func (v *Vault) list(ctx context.Context, dir string) ([]string, error) {
	ctx, cancel := context.WithTimeout(ctx, requestLimit)
	defer cancel()
	names, err := v.List(ctx, dir)
	slices.Sort(names)
	return names, err
}

// IDs lists the complete backups, sorted.
func (v *Vault) IDs(ctx context.Context) (ids []ID, _ error) {
	names, err := v.list(ctx, backupsDir)
	for _, name := range names {
		if id, ok := strings.CutSuffix(name, ".json"); ok && idPattern.MatchString(id) {
			ids = append(ids, ID(id))
		}
	}
	return ids, err
}

// Object reads an object from an offset on. It does not verify it.
func (v *Vault) Object(ctx context.Context, hash string, off int64) (io.ReadCloser, error) {
	if !hashPattern.MatchString(hash) {
		return nil, fmt.Errorf("invalid object name %q", hash)
	}
	in, err := Watched(ctx, func(ctx context.Context) (io.ReadCloser, error) {
		return place.Stream(ctx, v.Place, objectsDir+"/"+hash, off)
	})
	if errors.Is(err, fs.ErrNotExist) {
		err = v.objectError(hash, ErrMissing)
	}
	return in, err
}

func (v *Vault) objectError(hash string, what error) error {
	return fmt.Errorf("%s %w", v.URI(objectsDir+"/"+hash), what)
}

// Verify reads objects, and returns those that are damaged or missing. It passes their sizes to read.
// An error means that it could not check all of them.
func (v *Vault) Verify(ctx context.Context, objects []store.Object, read func(bytes int64)) (map[store.Object]error, error) {
	found := make([]error, len(objects))
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(AtOnce)
	for i, o := range objects {
		g.Go(func() (err error) {
			for range readAttempts {
				if err = v.verify(ctx, o); err == nil || errors.Is(err, ErrDamaged) || errors.Is(err, ErrMissing) {
					found[i] = err
					read(o.Size)
					return nil
				}
			}
			return err
		})
	}
	err, bad := g.Wait(), map[store.Object]error{}
	for i, why := range found {
		if why != nil {
			bad[objects[i]] = why
		}
	}
	return bad, err
}

func (v *Vault) verify(ctx context.Context, o store.Object) error {
	in, err := v.Object(ctx, o.Hash, 0)
	if err != nil {
		return err
	}
	defer in.Close()
	if err = copyVerified(io.Discard, in, o); errors.Is(err, ErrDamaged) {
		err = v.objectError(o.Hash, err)
	}
	return err
}

// Damage describes the backup's objects among the results of Verify.
func (m *Manifest) Damage(bad map[store.Object]error) (lines []string) {
	for _, t := range m.Tables {
		for _, tablet := range m.TabletsOf(t.ID) {
			for _, o := range tablet.Image.Objects() {
				if bad[o] != nil {
					lines = append(lines, fmt.Sprintf("table %s: %v", t.Name, bad[o]))
				}
			}
		}
	}
	slices.Sort(lines)
	return slices.Compact(lines)
}

// copyVerified returns ErrDamaged if what it has copied is not the object.
func copyVerified(to io.Writer, from io.Reader, want store.Object) error {
	block, hasher := rowset.TakeBlock(), rowset.NewHasher()
	defer rowset.ReturnBlock(block)
	size, err := io.CopyBuffer(io.MultiWriter(to, hasher), io.LimitReader(from, want.Size+1), block[:])
	if got := hasher.Sum().String(); err == nil && got != want.Hash {
		return fmt.Errorf("%w: got %d bytes of hash %.16s, want %d of %.16s", ErrDamaged, size, got, want.Size, want.Hash)
	}
	return err
}

// Watched opens a stream with a context that is cancelled once the stream stalls or is closed.
func Watched(ctx context.Context, open func(context.Context) (io.ReadCloser, error)) (io.ReadCloser, error) {
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	ctx, cancel := context.WithCancelCause(ctx)
	timer := time.AfterFunc(stallLimit, func() { cancel(fmt.Errorf("a transfer has stalled for %s", stallLimit)) })
	in, err := open(ctx)
	if err != nil {
		timer.Stop()
		cancel(nil)
		return nil, err
	}
	return &watched{in, ctx, cancel, timer}, nil
}

type watched struct {
	in     io.ReadCloser
	ctx    context.Context
	cancel context.CancelCauseFunc
	timer  *time.Timer
}

func (w *watched) Read(b []byte) (int, error) {
	if w.ctx.Err() != nil { // files ignore it
		return 0, context.Cause(w.ctx)
	}
	w.timer.Reset(stallLimit)
	return w.in.Read(b)
}

func (w *watched) Close() error {
	w.timer.Stop()
	defer w.cancel(nil)
	return w.in.Close()
}
