package mem

// Finds the rows of a MemRowSet whose keys are in a range or a list.

import (
	"bytes"
	"math"
	"slices"
	"sort"
	"sync"

	"github.com/cespare/xxhash/v2"

	"nyala/store/internal/keyrange"
	"nyala/store/rowset"
)

// sortedRuns has the key order within consecutive runs of a MemRowSet's rows. Short scans build it, so
// ingestion pays nothing for it. Sorting a run costs as much as sortShare passes over it. Each scan
// therefore sorts only that share of what it passes over, and a single scan is never slow.
type sortedRuns struct {
	sync.Mutex // ordered after RowSet.lookups
	runs       []*[sortedRows]uint16
}

const (
	sortedRows = 1024
	sortShare  = 32
)

// EachInRange visits the rows below end whose keys are in [set.From, set.To). visit may narrow set.
// Once it returns false, some of the keys that follow in the given order are skipped. EachInRange fails if
// the keys have been released. It is safe for concurrent use.
func (m *RowSet) EachInRange(set *rowset.KeySet, end uint32, descending bool, visit func(row uint32, key []byte) bool) (ok bool) {
	m.sorted.Lock()
	runs := m.sorted.runs
	m.sorted.Unlock()
	full := int(end) / sortedRows
	sortUntil := min(full, len(runs)+1+(full-len(runs))/sortShare)
	for i := len(runs); i < sortUntil; i++ {
		if !m.withKeys(func() { runs = m.sortRun(i) }) {
			return false
		}
	}
	for n := range full + 1 {
		i := n
		if descending { // keys usually grow with time
			i = full - n
		}
		ok = m.withKeys(func() {
			if i < min(len(runs), full) {
				m.searchRun(i*sortedRows, runs[i][:], set, descending, visit)
			} else {
				m.filterRows(i*sortedRows, min((i+1)*sortedRows, int(end)), set, visit)
			}
		})
		if !ok {
			break
		}
	}
	return ok
}

// keysPerLock is the number of keys that a scan examines before it lets Apply run.
const keysPerLock = 4096

// RowsWith returns, in ascending order, the rows below end whose keys are in the set. If indexed is
// set, it uses the index, and returns only the newest such row of each key. It fails if the keys
// have been released. It is safe for concurrent use.
func (m *RowSet) RowsWith(set *rowset.KeySet, end uint32, indexed bool) (rows []uint32, ok bool) {
	if set.Keys == nil {
		ok = m.EachInRange(set, end, false, func(row uint32, _ []byte) bool {
			rows = append(rows, row)
			return true
		})
		slices.Sort(rows)
		return rows, ok
	}

	// The loop runs over the wanted keys if it has the index, and otherwise over all rows. It
	// releases the lock regularly so that Apply can run, and a flush may release the keys
	// meanwhile.
	keys := set.Between(nil, nil)
	count := int(end)
	if indexed {
		count = len(keys)
	}
	for at := 0; at < count; at += keysPerLock {
		m.lookups.RLock()
		if m.released {
			m.lookups.RUnlock()
			return nil, false
		}
		for i := at; i < min(at+keysPerLock, count); i++ {
			if indexed {
				// The index has the newest row, which may have arrived after the scan's time.
				row1 := m.Find(xxhash.Sum64(keys[i]), keys[i])
				for row1 > end {
					row1 = m.PreviousOf(row1 - 1)
				}
				if row1 != 0 { // older versions were dead by this row's insert time
					rows = append(rows, row1-1)
				}
			} else if set.Contains(m.Keys.At(i)) {
				rows = append(rows, uint32(i))
			}
		}
		m.lookups.RUnlock()
	}

	slices.Sort(rows)
	return rows, true
}

// withKeys calls use, unless the keys have been released.
func (m *RowSet) withKeys(use func()) (ok bool) {
	m.lookups.RLock()
	defer m.lookups.RUnlock()
	if !m.released {
		use()
	}
	return !m.released
}

// sortRun sorts run i, unless another scan has, and returns all sorted runs.
func (m *RowSet) sortRun(i int) []*[sortedRows]uint16 {
	m.sorted.Lock()
	defer m.sorted.Unlock()
	if i == len(m.sorted.runs) {
		order := new([sortedRows]uint16)
		keys := part(m.Keys, i*sortedRows, sortedRows)
		for row := range order {
			order[row] = uint16(row)
		}
		slices.SortFunc(order[:], func(a, b uint16) int { return bytes.Compare(keys.At(int(a)), keys.At(int(b))) })
		m.sorted.runs = append(m.sorted.runs, order)
	}
	return m.sorted.runs
}

func (m *RowSet) searchRun(first int, order []uint16, set *rowset.KeySet, descending bool, visit func(uint32, []byte) bool) {
	below := func(bound []byte) int {
		return sort.Search(len(order), func(i int) bool { return bytes.Compare(m.Keys.At(first+int(order[i])), bound) >= 0 })
	}
	order = order[below(set.From):]
	if set.To != nil {
		order = order[:below(set.To)]
	}
	for i := range order {
		if descending {
			i = len(order) - 1 - i
		}
		if row := first + int(order[i]); !visit(uint32(row), m.Keys.At(row)) {
			return
		}
	}
}

func (m *RowSet) filterRows(first, next int, set *rowset.KeySet, visit func(uint32, []byte) bool) {
	low, high := keyrange.FirstWord(set.From), uint64(math.MaxUint64)
	if set.To != nil {
		high = keyrange.FirstWord(set.To)
	}
	for row := first; row < next; row++ {
		if key := m.Keys.At(row); keyrange.FirstWord(key)-low <= high-low && set.Contains(key) {
			visit(uint32(row), key)
		}
	}
}
