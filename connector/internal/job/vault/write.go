package vault

// Writing and expiring backups.

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"nyala/connector/export/place"
	"nyala/store"
)

// Has reports whether none of the objects needs to be written.
func (l *Lease) Has(ctx context.Context, objects []store.Object) bool {
	for _, o := range objects {
		if _, has := l.stored.Load(o.Hash); !has {
			if !l.isReusable(ctx, o) {
				return false
			}
		}
		l.stored.Store(o.Hash, true)
	}
	return true
}

// isReusable reports whether an object has its size, can be read now, and needs no other key than a
// new one would.
func (l *Lease) isReusable(ctx context.Context, o store.Object) bool {
	if size, listed := l.sizes[o.Hash]; !listed || size != o.Size {
		return false
	}
	encryption, err := l.encryptionOf(ctx, objectsDir+"/"+o.Hash)
	return err == nil && encryption == l.encryption
}

func (v *Vault) encryptionOf(ctx context.Context, name string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, heldFor/2)
	defer cancel()
	return place.Encryption(ctx, v.Place, name)
}

func (v *Vault) objectSizes(ctx context.Context) (map[string]int64, error) {
	ctx, cancel := context.WithTimeout(ctx, requestLimit)
	defer cancel()
	return place.Sizes(ctx, v.Place, objectsDir)
}

// Add writes an object unless the vault can reuse it, and returns the bytes written. It rejects
// damaged content, which all later backups would share.
func (l *Lease) Add(ctx context.Context, o store.Object, open func(context.Context) (io.ReadCloser, error)) (int64, error) {
	// Two tablets may have the same object. If the copy of the first is damaged, that of the second is needed.
	release := l.adding.Acquire(ctx, o.Hash, 1)
	if release == nil {
		return 0, context.Cause(ctx)
	}
	defer release()

	if l.Has(ctx, []store.Object{o}) {
		return 0, nil
	}
	written, err := l.write(ctx, o, open)
	if err == nil {
		l.stored.Store(o.Hash, true)
	}
	return written, err
}

func (l *Lease) write(ctx context.Context, o store.Object, open func(context.Context) (io.ReadCloser, error)) (int64, error) {
	if err := l.check(); err != nil {
		return 0, err
	}
	in, err := Watched(ctx, func(watched context.Context) (io.ReadCloser, error) {
		ctx = watched // so that a stalled upload ends too
		return open(ctx)
	})
	if err != nil {
		return 0, err
	}
	defer in.Close()
	out, err := l.Create(ctx, objectsDir+"/"+o.Hash)
	if err != nil {
		return 0, err
	}
	if err = copyVerified(out, in, o); errors.Is(err, ErrDamaged) {
		err = fmt.Errorf("a file of the replica %w", err)
	}
	if err := errors.Join(err, l.check()); err != nil {
		return 0, errors.Join(err, out.Abort())
	}
	return o.Size, out.Commit()
}

// Complete writes a manifest, if all its objects exist with their sizes.
func (l *Lease) Complete(ctx context.Context, m *Manifest) error {
	sizes, err := l.objectSizes(ctx)
	if err != nil {
		return err
	}
	for _, o := range m.Objects() {
		if size, found := sizes[o.Hash]; !found || size != o.Size {
			return l.objectError(o.Hash, ErrMissing)
		}
	}
	data, err := m.encode()
	if err := errors.Join(err, l.check()); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, requestLimit)
	defer cancel()
	return place.Write(ctx, l.Place, m.ID.file(), bytes.NewReader(data))
}

// Expire deletes the expired backups, and the objects that no other needs. It deletes nothing if a
// manifest is unreadable.
func (l *Lease) Expire(ctx context.Context, e Expiry) error {
	all, unread, err := l.Summaries(ctx)
	if err := errors.Join(append(slices.Collect(maps.Values(unread)), err)...); err != nil {
		return err
	}
	needed, expired := map[string]bool{}, e.Select(all)
	for _, summary := range all {
		if slices.Contains(expired, summary.ID) {
			continue
		}
		m, err := l.Read(ctx, summary.ID)
		if err != nil {
			return err
		}
		needed[string(m.ID)] = true
		for _, o := range m.Objects() {
			needed[o.Hash] = true
		}
	}
	for _, dir := range []string{backupsDir, objectsDir} {
		err := l.Sweep(ctx, dir, func(name string) bool {
			name = strings.TrimSuffix(name, ".json")
			return !needed[name] && (idPattern.MatchString(name) || hashPattern.MatchString(name)) && l.check() == nil
		})
		if err := errors.Join(err, l.check()); err != nil {
			return err
		}
	}
	return nil
}
