package status

// How much memory the machine and its control groups allow, compared with node.memory.

import (
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strconv"
	"strings"
)

const mib = 1 << 20

// memoryExcess explains why the process cannot have want bytes. It returns "" if it can, or if that
// is unknown. root is the machine's root directory; the files read exist only on Linux.
func memoryExcess(root fs.FS, want int64) string {
	if root == nil {
		return ""
	}
	have, what := physicalMemory(root), "the machine has"
	if limit := cgroupMemory(root); limit > 0 && (have == 0 || limit < have) {
		have, what = limit, "its container (cgroup) allows"
	}
	if have == 0 || want <= have {
		return ""
	}
	return fmt.Sprintf(
		"node.memory is %d MiB, but %s only %d MiB, so the kernel may kill the node: set node.memory to %dMiB or less, and restart it",
		want/mib, what, have/mib, have*10/11/mib)
}

// physicalMemory returns the machine's memory in bytes, or 0.
func physicalMemory(root fs.FS) int64 {
	text, _ := fs.ReadFile(root, "proc/meminfo")
	for line := range strings.Lines(string(text)) {
		if fields := strings.Fields(line); len(fields) == 3 && fields[0] == "MemTotal:" {
			kib, _ := strconv.ParseInt(fields[1], 10, 53)
			return kib << 10
		}
	}
	return 0
}

// cgroupMemory returns the lowest memory limit of the process's control group and its ancestors, in
// version 1 or 2, or 0. A container often has its own group mounted as the root.
func cgroupMemory(root fs.FS) (least int64) {
	text, _ := fs.ReadFile(root, "proc/self/cgroup")
	for line := range strings.Lines(string(text)) {
		fields := strings.SplitN(strings.TrimSpace(line), ":", 3)
		if len(fields) != 3 {
			continue
		}
		mount, file := "sys/fs/cgroup", "memory.max"
		if slices.Contains(strings.Split(fields[1], ","), "memory") {
			mount, file = "sys/fs/cgroup/memory", "memory.limit_in_bytes"
		} else if fields[1] != "" {
			continue
		}
		for group := path.Join("/", fields[2]); ; group = path.Dir(group) {
			value, _ := fs.ReadFile(root, path.Join(mount, group, file))
			if limit, err := strconv.ParseInt(strings.TrimSpace(string(value)), 10, 64); err == nil && limit > 0 &&
				(least == 0 || limit < least) {
				least = limit
			}
			if group == "/" {
				break
			}
		}
	}
	return least
}
