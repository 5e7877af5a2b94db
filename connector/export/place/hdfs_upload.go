package place

// Writes to HDFS. Every file is written under a temporary name of its own, and then renamed.

import (
	"context"
	"errors"
	"io/fs"
	"path"
	"strings"

	"nyala/connector/export/place/internal/webhdfs"
)

type hdfsUpload struct {
	h          *hdfs
	ctx        context.Context
	file       *webhdfs.Upload
	temp, name string

	exclusive bool         // Commit fails if the name is taken
	allowed   func() error // nil unless it is a replacement
}

func (h *hdfs) start(ctx context.Context, name string) (*hdfsUpload, error) {
	if strings.Contains(name, ":") {
		return nil, h.failed("write", name, errors.New(`HDFS does not allow ":" in a name`))
	}
	temp := stagedName(name)
	return &hdfsUpload{h: h, ctx: ctx, file: h.client.Create(ctx, h.path(temp), h.private), temp: temp, name: name}, nil
}

func (h *hdfs) Create(ctx context.Context, name string) (Upload, error) {
	u, err := h.start(ctx, name)
	if err != nil {
		return nil, err
	}
	return u, nil
}

func (h *hdfs) startReplacement(ctx context.Context, name string, allowed func() error) (Upload, error) {
	u, err := h.start(ctx, name)
	if err != nil {
		return nil, err
	}
	u.allowed = allowed
	return u, nil
}

func (h *hdfs) Put(ctx context.Context, name string, data []byte) error {
	return h.put(ctx, name, data, false)
}

func (h *hdfs) PutNew(ctx context.Context, name string, data []byte) error {
	return h.put(ctx, name, data, true)
}

func (h *hdfs) put(ctx context.Context, name string, data []byte, exclusive bool) error {
	u, err := h.start(ctx, name)
	if err != nil {
		return err
	}
	u.exclusive = exclusive
	if _, err := u.Write(data); err != nil {
		return errors.Join(err, u.Abort())
	}
	return u.Commit()
}

func (u *hdfsUpload) Write(b []byte) (int, error) {
	n, err := u.file.Write(b)
	return n, u.h.failed("write", u.name, err)
}

func (u *hdfsUpload) Commit() error {
	err := u.commit()
	if err != nil {
		_ = u.removeTemp() // it would only repeat the error, and a later Sweep removes the file
	}
	return err
}

func (u *hdfsUpload) commit() error {
	written, err := u.file.Close()
	if err == nil && u.allowed != nil {
		if err := u.removeRivals(); err != nil {
			return err
		}
	}
	if err == nil {
		err = u.h.client.Rename(u.ctx, u.h.path(u.temp), written.ID, u.h.path(u.name), !u.exclusive)
	}

	if errors.Is(err, fs.ErrNotExist) {
		err = errors.New("another writer has removed the temporary file, or has replaced the file while a response was lost")
	}
	return u.h.failed("write", u.name, err)
}

// removeRivals is like that of a stagedFile.
func (u *hdfsUpload) removeRivals() error {
	dir := path.Dir(u.name)
	entries, err := u.h.entries(u.ctx, dir)
	if err != nil {
		return err
	}
	if err := u.allowed(); err != nil {
		return err
	}

	for _, e := range entries {
		if rival := path.Join(dir, e.stored); rival != u.temp && e.Unfinished && e.Name == path.Base(u.name) {
			if err := u.h.remove(u.ctx, rival); err != nil {
				return err
			}
		}
	}
	return nil
}

func (u *hdfsUpload) Abort() error {
	if sent := u.file.Abort(); !sent {
		return nil
	}
	return u.removeTemp()
}

func (u *hdfsUpload) removeTemp() error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(u.ctx), abortLimit)
	defer cancel()
	return u.h.remove(ctx, u.temp)
}
