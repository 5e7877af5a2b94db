//go:build external

package scale

import (
	"fmt"
	"os/exec"
	"slices"

	"nyala/test/internal/rig"
)

// limitSpace gives a node a tmpfs of r.spaceMiB as its data directory. The mount is in a namespace of the
// node's process, so it needs no root, and cannot outlast the test. The node loses its data when it ends.
func (r *run) limitSpace(n *rig.Node) {
	const script = `mkdir -p "$0" && mount -t tmpfs -o size=%dm tmpfs "$0" && exec "$@"`
	enter := []string{"unshare", "--user", "--map-root-user", "--mount", "sh", "-c", fmt.Sprintf(script, r.spaceMiB), n.Data}
	if out, err := exec.Command(enter[0], slices.Concat(enter[1:], []string{"true"})...).CombinedOutput(); err != nil {
		r.logf("the space of %s is only measured, because it cannot be limited: %v: %s", n.ID, err, out)
		return
	}
	r.logf("%s has a file system of %d MiB", n.ID, r.spaceMiB)
	n.Prefix = append(enter, n.Prefix...)
}

// dataOf returns the path at which the test finds a node's data directory.
func (r *run) dataOf(n *rig.Node) string {
	if r.spaceMiB == 0 || !n.Running() {
		return n.Data
	}
	return fmt.Sprintf("/proc/%d/root%s", n.PID(), n.Data)
}
