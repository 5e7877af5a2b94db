//go:build external && linux

package network

import (
	"bytes"
	"io"
	"os"
	"os/exec"
	"syscall"
	"time"

	"nyala/test/internal/rig"
	"nyala/tools/child"
)

// mountVolume mounts a new file system, which ends with the test's mount namespace at the latest.
func (c *cluster) mountVolume() {
	dir, image := c.file(c.volume), c.file("volume.img")
	rig.Check(c.t, os.MkdirAll(dir, 0o755))
	rig.Exec(c.t, "", "mkfs.ext4", "-q", "-E", "lazy_journal_init=1", image, "4G")
	rig.Exec(c.t, "", "mount", "-o", "loop,noinit_itable", image, dir)
	c.t.Cleanup(func() {
		c.endFaults()
		rig.Exec(c.t, "", "umount", "--lazy", dir)
	})
	rig.Check(c.t, os.Remove(image))
	rig.Check(c.t, os.Mkdir(dir+"/data", 0o755))
}

// freezeVolume blocks all writes to the volume. A process that waits for it cannot be killed, so a
// shell outlives the test if necessary, and thaws the volume when its input closes.
func (c *cluster) freezeVolume() {
	const script = `mountpoint -q "$0" && fsfreeze --freeze "$0" || exit; trap '' PIPE; echo; read -r _; fsfreeze --unfreeze "$0"`
	cmd := exec.Command("sh", "-c", script, c.file(c.volume))
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	thaw, err := cmd.StdinPipe()
	rig.Check(c.t, err)
	frozen, err := cmd.StdoutPipe()
	rig.Check(c.t, err)
	rig.Check(c.t, cmd.Start())
	c.repairs = append(c.repairs, func() {
		thaw.Close()
		if err := cmd.Wait(); err != nil {
			c.t.Errorf("fsfreeze: %v", err)
		}
	})
	_, err = frozen.Read(make([]byte, 1))
	rig.Check(c.t, err)
}

// startFlushes makes all tablets write files. It ignores the results, because a disk may hang.
func (c *cluster) startFlushes() {
	for _, t := range c.status(n1).Tablets {
		c.load.requests.Go(func() { _, _ = c.request(n1, "/api/v1/tablets/"+t.ID+"/flush", "{}", time.Minute) })
	}
}

// blockStderr restarts a node with a pipe as its stderr. It then stops reading the pipe, and fills it.
func (c *cluster) blockStderr(n id) {
	c.stop(n)
	log, err := os.OpenFile(c.logFile(n), os.O_APPEND|os.O_WRONLY, 0)
	rig.Check(c.t, err)
	out, in, err := os.Pipe()
	rig.Check(c.t, err)
	c.t.Cleanup(func() {
		out.Close()
		log.Close()
	})
	cmd := c.runCommand(n)
	cmd.Stderr = in
	p, err := child.Start(cmd)
	rig.Check(c.t, err)
	c.processes[n].Store(p)
	collect := func() { _, _ = io.Copy(log, out) } // until the deadline or the cleanup
	go collect()
	settling.Await(c.t, "work on each node", c.balanced)
	rig.Check(c.t, out.SetReadDeadline(time.Now()))
	go func() {
		defer in.Close()
		_, _ = in.Write(append(bytes.Repeat([]byte{' '}, 32*os.Getpagesize()), '\n')) // a pipe holds 16 pages
	}()
	c.repairs = append(c.repairs, func() {
		_ = out.SetReadDeadline(time.Time{}) // fails after the cleanup
		go collect()
	})
}
