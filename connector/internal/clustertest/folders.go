package clustertest

// Exports with format: parquet.

import (
	"context"
	"fmt"
	"slices"

	"nyala/connector/export/place"
	"nyala/connector/internal/folderstest"
	"nyala/connector/read/query"
	"nyala/store/schema"
	"nyala/store/vfs"
	"nyala/tools/exported"
)

// ReadFolders reads some columns of the folders in a directory.
func ReadFolders(ctx context.Context, disk vfs.FS, to string, columns []schema.Column) (folderstest.Folders, error) {
	p, err := place.Open(to, place.Options{FS: disk})
	if err != nil {
		return nil, err
	}
	return folderstest.Read(ctx, p, columns)
}

// CompareFolders fails unless the folders in a shared directory are intact, and have exactly the rows of a
// table that match the conditions.
func (c *Cluster) CompareFolders(ctx context.Context, node, table, to string, where ...string) error {
	rows, err := c.Nodes[node].Reader.Rows(ctx, table, query.Request{Where: where})
	if err != nil {
		return err
	}
	want, err := exported.Texts(rows.Stream, rows.Columns...)
	if err != nil {
		return err
	}
	slices.Sort(want)

	folders, err := ReadFolders(ctx, c.Shared, to, rows.Columns)
	if err != nil {
		return err
	}
	if got := folders.Rows(); !slices.Equal(got, want) {
		return fmt.Errorf("the folders %v are stale or wrong: got %q, want %q", folders.Names(), got, want)
	}
	return folders.Check()
}
