package main

// The folder of loaded systems, which later runs can reuse.

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"time"
)

// dataFolder keeps each system as it was after its load, and the peers' last measurements. Systems
// are measured on copies, so each scenario starts from the same files.
type dataFolder struct {
	table   eventTable
	dir     string // has a directory for each system
	scratch string // temporary
}

// openDataFolder uses a directory of root for each number of rows. If root is "", nothing is kept.
// The caller must close the folder.
func openDataFolder(root string, table eventTable) (*dataFolder, error) {
	scratch, err := os.MkdirTemp("", "nyala-compare-")
	if err != nil {
		return nil, err
	}
	if root == "" {
		root = scratch
	}
	dir, err := filepath.Abs(filepath.Join(root, strconv.FormatInt(table.rows, 10)))
	if err == nil {
		err = os.MkdirAll(dir, 0o755)
	}
	if err != nil {
		return nil, errors.Join(err, os.RemoveAll(scratch))
	}
	return &dataFolder{table: table, dir: dir, scratch: scratch}, nil
}

func (d *dataFolder) close() error { return os.RemoveAll(d.scratch) }

// load loads the systems that the folder lacks.
func (d *dataFolder) load(ctx context.Context, systems []contender) error {
	files := filepath.Join(d.scratch, "parquet")
	defer os.RemoveAll(files)
	for _, c := range systems {
		if exists(filepath.Join(d.dir, c.folder)) {
			continue
		}
		began := time.Now()
		fmt.Fprintf(os.Stderr, "loading %d rows into %s\n", d.table.rows, c.name)
		if err := d.loadSystem(ctx, c, files); err != nil {
			return fmt.Errorf("loading %s: %w", c.name, err)
		}
		fmt.Fprintf(os.Stderr, "  %.0f s\n", time.Since(began).Seconds())
	}
	return nil
}

// loadSystem renames the system's directory at the end, so that an interrupted load is not reused.
func (d *dataFolder) loadSystem(ctx context.Context, c contender, files string) error {
	partial := filepath.Join(d.dir, c.folder+".partial")
	if err := errors.Join(os.RemoveAll(partial), os.Mkdir(partial, 0o755), os.MkdirAll(files, 0o755)); err != nil {
		return err
	}
	err := c.with(ctx, partial, func(db database) error {
		for _, t := range []eventTable{warmUpTable, d.table} {
			file := filepath.Join(files, t.name+".parquet")
			if !exists(file) {
				if err := t.writeParquet(file); err != nil {
					return err
				}
			}
			if err := db.load(ctx, t.name, file); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	return os.Rename(partial, filepath.Join(d.dir, c.folder))
}

// withCopy passes a temporary copy of a loaded system to use. Copying puts its files in the page
// cache. They are synced, so that they are not written to the disk during a measurement.
func (d *dataFolder) withCopy(ctx context.Context, c contender, use func(dir string) error) error {
	dir := filepath.Join(d.scratch, c.folder)
	defer os.RemoveAll(dir)
	for _, args := range [][]string{{"cp", "-a", "--reflink=never", filepath.Join(d.dir, c.folder), dir}, {"sync", "-f", dir}} {
		if out, err := exec.CommandContext(ctx, args[0], args[1:]...).CombinedOutput(); err != nil {
			return fmt.Errorf("%s: %w\n%s", args[0], err, out)
		}
	}
	return use(dir)
}

func (d *dataFolder) save(c contender, m measurement) error {
	text, err := json.Marshal(m)
	if err != nil {
		return err
	}
	return os.WriteFile(d.measurementPath(c, m.Plan), text, 0o644)
}

// saved returns a system's last measurement under a plan, if there is one.
func (d *dataFolder) saved(c contender, p plan) (m measurement, ok bool, _ error) {
	path := d.measurementPath(c, p)
	text, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return m, false, nil
	}
	if err != nil {
		return m, false, err
	}
	if err := json.Unmarshal(text, &m); err != nil {
		return m, false, fmt.Errorf("%s: %w", path, err)
	}
	return m, true, nil
}

func (d *dataFolder) measurementPath(c contender, p plan) string {
	return filepath.Join(d.dir, fmt.Sprintf("%s-%s-%dx%d.json", c.folder, p.Scenario, p.Runs, p.Refreshes))
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}
