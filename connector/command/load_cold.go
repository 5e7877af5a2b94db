package command

// The part of nyala load that reads the directory of a table or a tablet in cold storage.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"path/filepath"
	"slices"

	"nyala/configs"
	"nyala/connector/export/place"
	"nyala/connector/internal/coldmanifest"
	"nyala/store"
)

// isColdDirectory reports whether an argument of nyala load means cold storage.
func (p *program) isColdDirectory(name string) bool {
	if place.IsS3(name) {
		return true
	}
	fsys := p.places().FS
	hasObjects := func(dir string) bool {
		names, _ := fsys.List(dir) // a file has none
		return slices.ContainsFunc(names, func(name string) bool { return name == coldmanifest.Name || store.IsColdFile(name) })
	}
	tablets, _ := fsys.List(name)
	return hasObjects(name) || slices.ContainsFunc(tablets, func(tablet string) bool { return hasObjects(path.Join(name, tablet)) })
}

// openCold opens a location with the S3 settings of a configuration file, or else with those of the environment.
func (p *program) openCold(location, config string) (place.Place, error) {
	d := configs.Destination{To: location}
	if name := cmp.Or(config, p.getenv("NYALA_CONFIG")); name != "" && place.IsS3(location) {
		file, err := configs.Load(name, configs.ForBackups())
		if err != nil {
			return nil, err
		}
		d.S3, _ = file.DestinationAt(location)
	}
	o := p.places()
	to, settings, err := d.OnThisMachine(o.Env)
	if err != nil {
		return nil, err
	}
	o.S3 = settings
	return place.Open(to, o)
}

// loadFunc loads an open file, which has a name for messages.
type loadFunc func(name string, file *io.SectionReader) error

// loadCold loads the live rows of the tablets in a location. An object or a manifest that cannot be read does
// not keep the others from being loaded, but fails the command.
func (p *program) loadCold(ctx context.Context, location, config string, load loadFunc) error {
	from, err := p.openCold(location, config)
	if err != nil {
		return err
	}
	defer from.Close()
	directories, err := coldmanifest.Directories(ctx, from)
	if err != nil {
		return err
	} else if len(directories) == 0 {
		return fmt.Errorf("%s has no objects of cold ranges: pass TO/CLUSTER_ID/DIRECTORY for a table, or download other files first",
			location)
	}
	if slices.ContainsFunc(directories, func(dir string) bool { return path.Dir(dir) != "." }) {
		return usageError("%s may have the objects of several tables: pass the directory of one, such as %s", location,
			from.URI(path.Dir(directories[len(directories)-1])))
	}

	var unread []error
	for _, dir := range directories {
		t, err := coldmanifest.Read(ctx, from, dir)
		if err != nil {
			unread = append(unread, err)
			continue
		}
		p.printColdTablet(from.URI(dir), t)
		for _, stored := range t.RowSets {
			readErr, err := loadColdRowSet(ctx, t, stored, load)
			if err != nil {
				return err
			} else if readErr != nil {
				unread = append(unread, readErr)
			}
		}
	}
	fmt.Fprintln(p.stderr, "The rows are as of the times above. Later writes and deletes were only on the nodes' disks, so repeat them.")
	if unread != nil {
		return fmt.Errorf("some rows were not loaded:\n%w", errors.Join(unread...))
	}
	return nil
}

func (p *program) printColdTablet(location string, t *coldmanifest.Tablet) {
	text := fmt.Sprintf("%s has the range %s of table %s, as of %s.", location, t.Range, t.Table, instant(t.AsOf))
	if t.LocalRows > 0 {
		text += fmt.Sprintf(" It lacks %s that had not moved to cold storage yet.", plural(t.LocalRows, "row"))
	}
	fmt.Fprintln(p.stderr, text)
}

// loadColdRowSet passes the live rows of a rowset through a temporary file, because a load reads its file
// three times. readErr is an error of cold storage.
func loadColdRowSet(ctx context.Context, t *coldmanifest.Tablet, stored store.StoredRowSet, load loadFunc) (readErr, err error) {
	temp, err := os.MkdirTemp("", "nyala-load-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(temp)
	file, err := os.Create(filepath.Join(temp, "live.parquet"))
	if err != nil {
		return nil, err
	}
	defer file.Close()

	if err := t.WriteRows(ctx, stored, temp, file); err != nil {
		return err, context.Cause(ctx)
	}
	size, err := file.Seek(0, io.SeekCurrent)
	if err != nil {
		return nil, err
	}
	return nil, load(t.Location(stored.Parquet), io.NewSectionReader(file, 0, size))
}
