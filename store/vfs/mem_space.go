package vfs

// Limits the capacity of a Mem.

import "math"

// SetTotal limits the total size of all files, counted in 4 KiB blocks. 0 removes the limit. A
// write that exceeds it is partial, and fails with ENOSPC. Zeros and holes count like other
// bytes. A removed file does not count, even if it is still open.
func (m *Mem) SetTotal(bytes int64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.mu.total = bytes
}

// SetOccupied counts bytes as used, as if they were the files of another program.
func (m *Mem) SetOccupied(bytes int64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.mu.other = bytes
}

// Space implements SpaceFS. Without a limit, it returns ErrNoSpaceKnown.
func (m *Mem) Space(name string) (Space, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	switch {
	case m.mu.dead:
		return Space{}, pathError("statfs", name, ErrCrashed)
	case m.mu.total == 0:
		return Space{}, ErrNoSpaceKnown
	}
	return Space{Free: max(0, m.mu.total-m.usedLocked()), Total: m.mu.total}, nil
}

// endLocked returns the size to which a file may grow.
func (m *Mem) endLocked(n *inode) int64 {
	if m.mu.total == 0 {
		return math.MaxInt64
	}
	return n.allocated() + max(0, m.mu.total-m.usedLocked())/blockSize*blockSize
}

func (n *inode) allocated() int64 { return (n.size + blockSize - 1) / blockSize * blockSize }

func (m *Mem) usedLocked() (used int64) {
	seen := map[*inode]bool{} // a file may have two names
	var add func(n *inode)
	add = func(n *inode) {
		if seen[n] {
			return
		}
		seen[n] = true
		if n.dir == nil {
			used += n.allocated()
			return
		}
		for _, entry := range n.dir.entries {
			add(entry)
		}
	}
	add(m.mu.root)
	return used + m.mu.other
}
