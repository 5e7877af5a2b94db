package clustertest

// Disks with little free space.

import (
	"time"

	"nyala/connector/internal/cluster/diskspace"
	"nyala/store/vfs"
)

// LeaveFree shrinks a node's disk, so that about that many bytes are free below node.disk.
func (c *Cluster) LeaveFree(id string, bytes int64) {
	c.T.Helper()
	disk := c.Disks[id].Mem
	disk.SetTotal(1 << 40)
	space, err := disk.Space("/")
	c.Must(err)
	disk.SetTotal((space.Total - space.Free + bytes) * 100 / c.Config.Node.DiskPercent)
	time.Sleep(2 * diskspace.Interval)
}

// Space implements vfs.SpaceFS.
func (m mount) Space(name string) (vfs.Space, error) { return vfs.SpaceOf(m.of(name), name) }

// FillDisk leaves the given number of free bytes on a node's disk.
func (c *Cluster) FillDisk(id string, free int64) {
	c.T.Helper()
	d := c.Disks[id]
	d.SetTotal(1 << 40)
	s, err := vfs.SpaceOf(d, "/")
	if err != nil {
		c.T.Fatal(err)
	}
	d.SetTotal(s.Total - s.Free + free)
}

// Occupy makes a node's disk report a usage in percent, as if another program had filled it. The disk is so large
// that the node's own files do not change that figure.
func (c *Cluster) Occupy(id string, percent int64) {
	const total = 100 << 30
	c.Disks[id].SetTotal(total)
	c.Disks[id].SetOccupied(total / 100 * percent)
	time.Sleep(2 * diskspace.Interval)
}
