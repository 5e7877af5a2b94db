package catalog

// Reinstates an intact catalog that an older release set aside.

import (
	"errors"
	"fmt"
	"io/fs"

	"nyala/store/vfs"
)

// DamagedSuffix is appended to the name of a catalog file that a node could not read and set aside.
const DamagedSuffix = ".damaged"

// reinstate renames the set-aside file back if it is intact and no better one has replaced it.
// Releases before format 6 treat a newer format as corruption. They may also have rebuilt a
// catalog from the log without the commands that they do not know; such a catalog has an older
// format.
func (c *Catalog) reinstate() error {
	aside := c.file + DamagedSuffix
	kept, err := readFile(c.options.FS, aside)
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, ErrCorrupt) {
		return nil
	} else if err != nil {
		return err
	}
	switch now, err := readFile(c.options.FS, c.file); {
	case errors.Is(err, fs.ErrNotExist) || errors.Is(err, ErrCorrupt):
	case err != nil:
		return err
	case now.state.Format >= kept.state.Format && now.durable.Index >= kept.durable.Index:
		return nil
	}
	if err = c.options.FS.Rename(aside, c.file); err == nil {
		err = c.options.FS.SyncDir(c.options.Dir)
	}
	if err != nil {
		return fmt.Errorf("catalog: file %s: %w", aside, err)
	}
	c.options.Logger.Warn("restored an intact catalog that an older nyala had set aside", "file", aside, "index", kept.durable.Index)
	return nil
}

func readFile(fsys vfs.FS, name string) (m image, err error) {
	data, err := vfs.ReadFile(fsys, name)
	if err == nil {
		m, err = parseImage(data)
	}
	if err != nil {
		return image{}, fmt.Errorf("catalog: file %s: %w", name, err)
	}
	return m, nil
}
