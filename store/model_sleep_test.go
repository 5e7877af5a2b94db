package store

// openness appends a Close or an Open, which is often stale.
func (m *model) openness() {
	stamp, h := m.tick()
	number := max(1, h.wakes+uint32(m.rng.IntN(3))) - 1
	if m.rng.IntN(3) == 0 {
		if h.closed || number != h.wakes {
			h.outcome = Superseded
		} else {
			h.closed = true
		}
		m.append(CloseEntry(number), stamp, h)
		return
	}
	to := h.last + int64(m.rng.IntN(4)) - 2
	if !h.closed || number <= h.wakes {
		h.outcome = Superseded
	} else {
		h.closed, h.wakes, h.last = false, number, max(h.last, to)
	}
	m.append(OpenEntry(number, to), stamp, h)
}
