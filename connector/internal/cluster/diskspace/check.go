package diskspace

// The check of free space that precedes a job.

import (
	"errors"
	"io/fs"
	"net/http"
	"path"

	"nyala/connector/api"
	"nyala/connector/internal/progress"
	"nyala/connector/web"
	"nyala/store/vfs"
)

// Disk is where a job writes.
type Disk struct {
	Name      string // for people, such as "node n1"
	vfs.Space        // zero if it is unknown
	Limit     int64  // the usage in percent at which ingestion pauses; 0 if the disk may be filled
}

// OfDir measures the disk of a directory, which need not exist yet.
func OfDir(fsys vfs.FS, dir string, limit int64) Disk {
	d := Disk{Name: "the disk of " + dir, Limit: limit}
	space, err := vfs.SpaceOf(fsys, dir)
	for errors.Is(err, fs.ErrNotExist) && dir != path.Dir(dir) {
		dir = path.Dir(dir)
		space, err = vfs.SpaceOf(fsys, dir)
	}
	if err == nil {
		d.Space = space
	}
	return d
}

// OfNode returns the tablet disks that a node has reported, as one.
func OfNode(n api.Node, limit int64) Disk {
	return Disk{Name: "node " + n.ID, Space: vfs.Space{Free: n.DiskFree, Total: n.DiskSize}, Limit: limit}
}

// Available returns the bytes that a job may use.
func (d Disk) Available() (bytes int64, known bool) {
	if d.Limit == 0 {
		return d.Free, d.Total > 0
	}
	return max(0, d.Free-d.Total/100*(100-d.Limit)), d.Total > 0
}

// Check returns a *web.Error if a job, such as "the backup", needs more bytes than are available. A
// disk of unknown size passes. Nothing is reserved.
func (d Disk) Check(job string, need int64, remedy string) error {
	available, known := d.Available()
	if !known || need <= available {
		return nil
	}
	free := progress.Size(available) + " free"
	if d.Limit > 0 {
		free += " below node.disk"
	}
	return web.Errorf(http.StatusInsufficientStorage, "no_space", "%s needs about %s on %s, which has %s: %s",
		job, progress.Size(need), d.Name, free, remedy)
}
