package coldstore

// The requests of the jobs: uploads, verifications, listings, deletions, and the small files of claims.

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"nyala/connector/export/place"
	"nyala/store"
	"nyala/store/rowset"
)

const (
	// uploadStall is how long an upload may make no progress. A part of 8 MiB must be sent within it.
	uploadStall = time.Minute
	listLimit   = 10 * time.Minute // for a million objects
	sweepLimit  = 2 * time.Minute  // for the objects of one tablet
	verifyBytes = 4 << 20          // of one request
	smallMax    = 1 << 10          // bytes of a small file
)

// Put creates an object, and reads it back. It does not call open if the object is there already, as after
// an interrupted upload.
func (c *Client) Put(ctx context.Context, f store.ColdFile, open func(context.Context) (io.ReadCloser, error)) error {
	end, err := c.beginPut(ctx, f.Location)
	if err != nil {
		return err
	}
	defer end()
	if err := c.Verify(ctx, f); ProblemOf(err) == "" {
		return err
	}
	to, name := Split(f.Location)
	d, err := c.open(to)
	if err != nil {
		return err
	}
	uploading, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	stall := time.AfterFunc(uploadStall, func() { cancel(fmt.Errorf("the upload of %s hangs for %s", f.Location, uploadStall)) })
	defer stall.Stop()
	in, err := open(uploading)
	if err != nil {
		return err
	}
	defer in.Close()
	c.options.Requested("write", f.Size)
	if err := place.Write(uploading, d.Place, name, watched{f.Verified(in), stall}); err != nil {
		if cause := context.Cause(uploading); cause != nil {
			return cause
		}
		return err
	}
	stall.Stop()
	return c.Verify(ctx, f)
}

// beginPut waits until no other Put of this node has the location. The job and a request often move
// the same tablet together, and both would find its objects missing.
func (c *Client) beginPut(ctx context.Context, location string) (end func(), _ error) {
	own := make(chan struct{})
	for {
		c.mu.Lock()
		other := c.mu.puts[location]
		if other == nil {
			c.mu.puts[location] = own
		}
		c.mu.Unlock()
		if other == nil {
			break
		}
		select {
		case <-other:
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
	}
	return func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		delete(c.mu.puts, location)
		close(own)
	}, nil
}

// watched postpones a timer with each read.
type watched struct {
	in    io.Reader
	stall *time.Timer
}

// Read implements io.Reader.
func (w watched) Read(b []byte) (int, error) {
	w.stall.Reset(uploadStall)
	return w.in.Read(b)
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
	err := c.read(ctx, to, false, func(ctx context.Context, p place.Place) error {
		c.options.Requested("claim", 0)
		in, err := place.Stream(ctx, p, name, 0)
		if err != nil {
			return err
		}
		content, err = io.ReadAll(io.LimitReader(in, smallMax))
		return errors.Join(err, in.Close())
	})
	return content, err
}

// PutNew creates a small file. The error wraps fs.ErrExist if there is one.
func (c *Client) PutNew(ctx context.Context, to, name string, content []byte) error {
	return c.request(ctx, to, "claim", readLimit, func(ctx context.Context, p place.Place) error { return p.PutNew(ctx, name, content) })
}

// Walk lists the files below a directory, which is depth levels above those of rowsets.
func (c *Client) Walk(ctx context.Context, to, dir string, depth int) (entries []place.Entry, _ error) {
	err := c.request(ctx, to, "list", listLimit, func(ctx context.Context, p place.Place) (err error) {
		entries, err = place.Walk(ctx, p, dir, depth)
		return err
	})
	return entries, err
}

// Sweep deletes the files of a directory that garbage selects, and aborts their unfinished uploads.
func (c *Client) Sweep(ctx context.Context, to, dir string, garbage func(name string) bool) error {
	return c.request(ctx, to, "delete", sweepLimit, func(ctx context.Context, p place.Place) error { return p.Sweep(ctx, dir, garbage) })
}

// AbortUploads removes the unfinished uploads in a directory that garbage selects, and no object.
func (c *Client) AbortUploads(ctx context.Context, to, dir string, garbage func(name string) bool) error {
	return c.request(ctx, to, "delete", sweepLimit, func(ctx context.Context, p place.Place) error {
		return p.(place.Aborter).AbortUploads(ctx, dir, garbage)
	})
}

func (c *Client) request(ctx context.Context, to, operation string, limit time.Duration, do requestFunc) error {
	d, err := c.open(to)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	c.options.Requested(operation, 0)
	return do(ctx, d.Place)
}
