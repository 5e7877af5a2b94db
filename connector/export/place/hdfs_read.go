package place

// Reads from HDFS.

import (
	"context"
	"errors"
	"io"
	"net/http"
	"syscall"

	"nyala/connector/export/place/internal/webhdfs"
	"nyala/store/rowset"
)

var errReplaced = errors.New("the file was replaced while it was being read")

func (h *hdfs) Open(ctx context.Context, name string) (rowset.ReaderAt, int64, error) {
	opened, err := h.client.Stat(ctx, h.path(name))
	if err == nil && opened.IsDir() {
		err = syscall.EISDIR
	}
	if err != nil {
		return nil, 0, h.failed("read", name, err)
	}

	// Each request finds the file by its name, so two of them could read different files.
	fetch := func(w window) error {
		readErr := h.readRange(ctx, name, w.at, [][]byte{w.data})
		if errors.Is(readErr, webhdfs.ErrUnavailable) {
			return readErr
		}
		current, err := h.client.Stat(ctx, h.path(name))
		if err == nil && current.ID != opened.ID {
			err = errReplaced
		}
		if err != nil {
			return h.failed("read", name, err)
		}
		return readErr
	}
	return &object{size: opened.Size, fetch: fetch}, opened.Size, nil
}

func (h *hdfs) readRange(ctx context.Context, name string, off int64, into [][]byte) error {
	length := 0
	for _, b := range into {
		length += len(b)
	}
	data, err := h.client.Read(ctx, h.path(name), off, int64(length))
	if err == nil && len(data) < length {
		err = ErrShort
	} else if h.endsBefore(ctx, name, off, err) {
		err = ErrShort
	}
	if err != nil {
		return h.failed("read", name, err)
	}

	for _, b := range into {
		data = data[copy(b, data):]
	}
	return nil
}

func (h *hdfs) readAll(ctx context.Context, name string) ([]byte, error) {
	data, err := h.client.Read(ctx, h.path(name), 0, -1)
	return data, h.failed("read", name, err)
}

func (h *hdfs) stream(ctx context.Context, name string, off int64) (io.ReadCloser, error) {
	content, err := h.client.Stream(ctx, h.path(name), off)
	if h.endsBefore(ctx, name, off, err) {
		return http.NoBody, nil
	}
	return content, h.failed("read", name, err)
}

// endsBefore reports whether a read has failed because its file has no byte at an offset. HDFS has no
// exception for that.
func (h *hdfs) endsBefore(ctx context.Context, name string, off int64, readErr error) bool {
	if readErr == nil || off == 0 || errors.Is(readErr, webhdfs.ErrUnavailable) {
		return false
	}
	file, err := h.client.Stat(ctx, h.path(name))
	return err == nil && file.Size <= off
}
