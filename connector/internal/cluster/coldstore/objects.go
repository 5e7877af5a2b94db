package coldstore

// The requests of the jobs: uploads, verifications, listings, deletions, and the small files of claims.

import (
	"bytes"
	"context"
	"errors"
	"io"
	"path"
	"time"

	"nyala/connector/export/place"
	"nyala/connector/internal/stall"
	"nyala/store"
	"nyala/store/rowset"
)

const (
	stallLimit  = time.Minute // how long an upload, a listing or a sweep may make no progress
	verifyBytes = 4 << 20     // of one request
	verifiedMax = 1 << 16     // locations that are remembered
	smallMax    = 64 << 10    // bytes of a small file
)

// Put creates an object, and reads it back. It does not call open if the object is there already, as after
// an interrupted upload.
func (c *Client) Put(ctx context.Context, f store.ColdFile, open func(context.Context) (io.ReadCloser, error)) error {
	// The job and a request often move the same tablet together, and both would find its objects missing.
	release := c.putting.Acquire(ctx, f.Location, 1)
	if release == nil {
		return context.Cause(ctx)
	}
	defer release()

	to, _ := Split(f.Location)
	d, err := c.open(to)
	if err != nil {
		return err
	}
	if err := c.probeIfNew(ctx, d); err != nil {
		return err
	}

	if err := c.verifyOnce(ctx, d, f); ProblemOf(err) == "" {
		return err
	}
	if err := c.upload(ctx, d, f, open); err != nil {
		return err
	}
	return c.verifyOnce(ctx, d, f)
}

func (c *Client) upload(ctx context.Context, d *destination, f store.ColdFile, open func(context.Context) (io.ReadCloser, error)) error {
	_, name := Split(f.Location)

	// The source ends with the upload, but keeps its own timeouts.
	reading, cancel := context.WithCancel(ctx)
	defer cancel()
	return d.run(ctx, stallLimit, func(ctx context.Context, p place.Place) error {
		defer context.AfterFunc(ctx, cancel)()
		in, err := open(reading)
		if err != nil {
			return err
		}
		defer in.Close()
		c.options.Requested("write", f.Size)
		return place.WriteMarked(ctx, p, name, progressing{ctx, f.Verified(in)})
	})
}

// verifyOnce is Verify, but only checks that an object is still there if this process has verified it. An
// offload that fails in a later step would otherwise download its objects with each attempt.
func (c *Client) verifyOnce(ctx context.Context, d *destination, f store.ColdFile) error {
	c.mu.Lock()
	check := c.Verify
	if d.verified[f.Location] {
		check = c.Touch
	}
	c.mu.Unlock()

	err := check(ctx, f)

	c.mu.Lock()
	defer c.mu.Unlock()
	if len(d.verified) == verifiedMax {
		clear(d.verified)
	}
	if err == nil {
		d.verified[f.Location] = true
	} else if ProblemOf(err) != "" {
		delete(d.verified, f.Location)
	}
	return err
}

// progressing counts each read as progress, because a directory reports none.
type progressing struct {
	ctx context.Context
	in  io.Reader
}

// Read implements io.Reader.
func (p progressing) Read(b []byte) (int, error) {
	stall.Progress(p.ctx)
	return p.in.Read(b)
}

// Verify reads an entire object, and compares it with its hash.
func (c *Client) Verify(ctx context.Context, f store.ColdFile) error {
	hasher, buffer := rowset.NewHasher().Expect(f.Size), make([]byte, min(f.Size, verifyBytes))
	for off := int64(0); off < f.Size; off += verifyBytes {
		b := buffer[:min(f.Size-off, verifyBytes)]
		if err := c.readRange(ctx, f.Location, false, off, [][]byte{b}); err != nil {
			return err
		}
		hasher.Write(b)
	}
	if hasher.Sum().String() != f.Hash {
		return lostError{f.Location, store.ObjectCorrupt, nil}
	}
	return nil
}

// Touch reads the last byte of an object.
func (c *Client) Touch(ctx context.Context, f store.ColdFile) error {
	return c.readRange(ctx, f.Location, false, f.Size-1, [][]byte{make([]byte, 1)})
}

// ReadSmall returns the start of a file. The error for a missing one wraps fs.ErrNotExist.
func (c *Client) ReadSmall(ctx context.Context, to, name string) (content []byte, _ error) {
	err := c.read(ctx, to, false, func(ctx context.Context, p place.Place) (err error) {
		content, err = c.readSmall(ctx, p, name)
		return err
	})
	return content, err
}

func (c *Client) readSmall(ctx context.Context, p place.Place, name string) ([]byte, error) {
	c.options.Requested("claim", 0)
	in, err := place.Stream(ctx, p, name, 0)
	if err != nil {
		return nil, err
	}
	content, err := io.ReadAll(io.LimitReader(in, smallMax))
	return content, errors.Join(err, in.Close())
}

// PutNew creates a small file. The error wraps fs.ErrExist if there is one.
func (c *Client) PutNew(ctx context.Context, to, name string, content []byte) error {
	d, err := c.open(to)
	if err != nil {
		return err
	}
	if err := c.probeIfNew(ctx, d); err != nil {
		return err
	}
	return c.request(ctx, to, "claim", readLimit, func(ctx context.Context, p place.Place) error { return p.PutNew(ctx, name, content) })
}

// Replace creates a file that is no rowset's, or replaces it atomically.
func (c *Client) Replace(ctx context.Context, to, name string, content []byte) error {
	return c.request(ctx, to, "write", stallLimit, func(ctx context.Context, p place.Place) error {
		return place.Write(ctx, p, name, bytes.NewReader(content))
	})
}

// Walk lists the files below a directory, which is depth levels above those of rowsets. It includes old
// versions and unfinished uploads. An error that wraps place.ErrVersionsHidden comes with all other entries.
func (c *Client) Walk(ctx context.Context, to, dir string, depth int) (entries []place.Entry, _ error) {
	err := c.request(ctx, to, "list", stallLimit, func(ctx context.Context, p place.Place) (err error) {
		entries, err = place.Walk(ctx, p, dir, depth)
		return err
	})
	return entries, err
}

// Sweep deletes the files of a directory that garbage selects, with their old versions and unfinished uploads.
// It continues after a failure. If only old versions remain, its error wraps place.ErrVersionStays.
func (c *Client) Sweep(ctx context.Context, to, dir string, garbage func(name string) bool) error {
	err := c.request(ctx, to, "delete", stallLimit, func(ctx context.Context, p place.Place) error { return p.Sweep(ctx, dir, garbage) })
	if errors.Is(err, place.ErrVersionStays) && path.Base(dir) == ownerDirectory { // those files have no rows
		return nil
	}
	return err
}

// AbortUploads removes the unfinished uploads in a directory that garbage selects, and no object.
func (c *Client) AbortUploads(ctx context.Context, to, dir string, garbage func(name string) bool) error {
	return c.request(ctx, to, "delete", stallLimit, func(ctx context.Context, p place.Place) error {
		return p.(place.Aborter).AbortUploads(ctx, dir, garbage)
	})
}

func (c *Client) request(ctx context.Context, to, operation string, limit time.Duration, do requestFunc) error {
	d, err := c.open(to)
	if err != nil {
		return err
	}
	c.options.Requested(operation, 0)
	return d.run(ctx, limit, do)
}
