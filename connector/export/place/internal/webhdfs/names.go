package webhdfs

// The operations on names, which only a NameNode takes part in.

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"net/url"
	"syscall"
)

const (
	opOpen   = "OPEN"
	opCreate = "CREATE"
	opRename = "RENAME"
)

// File describes a file or a directory.
type File struct {
	Name string `json:"pathSuffix"` // the base name; only in a listing
	ID   int64  `json:"fileId"`     // stays the same in a rename, and is never reused
	Size int64  `json:"length"`
	Type string `json:"type"`
}

// IsDir reports whether f is a directory.
func (f File) IsDir() bool { return f.Type == "DIRECTORY" }

// Stat describes a file.
func (c *Client) Stat(ctx context.Context, path string) (File, error) {
	var out struct{ FileStatus File }
	err := c.call(ctx, request{http.MethodGet, "GETFILESTATUS", path, nil}, &out)
	if err == nil && out.FileStatus.Type == "" {
		err = fmt.Errorf("the response is not that of WebHDFS: %s", c.portRemedy())
	}
	return out.FileStatus, err
}

type listing struct {
	FileStatuses struct{ FileStatus []File }
}

// List returns the entries of a directory, in pages of the size that the NameNode chooses.
func (c *Client) List(ctx context.Context, dir string) (files []File, _ error) {
	for params := (url.Values{}); ; {
		var out struct {
			DirectoryListing struct {
				PartialListing   listing
				RemainingEntries int
			}
		}
		err := c.call(ctx, request{http.MethodGet, "LISTSTATUS_BATCH", dir, params}, &out)
		if e, ok := errors.AsType[*exception](err); ok && e.Name == "IllegalArgumentException" && files == nil { // before Hadoop 2.8
			err = c.call(ctx, request{http.MethodGet, "LISTSTATUS", dir, nil}, &out.DirectoryListing.PartialListing)
		}
		if err != nil {
			return nil, err
		}

		page := out.DirectoryListing.PartialListing.FileStatuses.FileStatus
		if len(page) == 1 && page[0].Name == "" { // a file lists itself
			return nil, syscall.ENOTDIR
		}
		files = append(files, page...)
		if out.DirectoryListing.RemainingEntries == 0 || len(page) == 0 {
			return files, nil
		}

		// If the name of a parameter has a capital, as in the documentation, Hadoop decodes its value twice.
		params.Set("startafter", page[len(page)-1].Name)
	}
}

// ErrNotEmpty is the error for the removal of a directory that has entries.
var ErrNotEmpty = errors.New("the directory is not empty")

// Remove removes a file or an empty directory, if it exists.
func (c *Client) Remove(ctx context.Context, path string) error {
	err := c.call(ctx, request{http.MethodDelete, "DELETE", path, url.Values{"recursive": {"false"}}}, &struct{}{})
	if e, ok := errors.AsType[*exception](err); ok && e.Name == "PathIsNotEmptyDirectoryException" {
		return ErrNotEmpty
	}
	return err
}

// Rename gives the file with an id another name, in one atomic step. Without overwrite, it returns
// fs.ErrExist if that name is taken. It returns fs.ErrNotExist if the file is gone, and also if it
// was renamed and then replaced by someone else while the response was lost.
func (c *Client) Rename(ctx context.Context, from string, id int64, to string, overwrite bool) error {
	// Without any option, HDFS would move the file into a directory of that name, and report no cause.
	params := url.Values{"destination": {to}, "renameoptions": {"NONE"}}
	if overwrite {
		params.Set("renameoptions", "OVERWRITE")
	}
	var out struct{ Boolean *bool }
	err := c.call(ctx, request{http.MethodPut, opRename, from, params}, &out)
	if out.Boolean != nil && !*out.Boolean {
		return errors.New("the server ignores renameoptions, as HttpFS does, so it cannot replace a file atomically: " +
			"use the NameNodes' own addresses")
	}
	if !errors.Is(err, fs.ErrNotExist) {
		return err
	}

	// The source is also missing if an earlier attempt has succeeded.
	renamed, statErr := c.Stat(ctx, to)
	if statErr != nil {
		return statErr
	}
	if id != 0 && renamed.ID == id {
		return nil
	}
	return err
}
