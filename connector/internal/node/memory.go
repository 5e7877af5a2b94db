package node

// How node.memory is divided.

import "runtime"

// memoryShares divides node.memory, the resident memory of the process. Everything that grows with
// the load is charged to rows, a Budget that applies backpressure where possible. The other shares
// bound what is outside it. The remainder covers garbage and the rest of the process: connections,
// goroutines, a Kafka fetch in flight, files being encoded, pages being read, and programBytes.
type memoryShares struct {
	rows    int64 // store.Budget: rows in memory, keys of rows on disk, and records being converted
	records int64 // the part of rows for fetched but unprocessed records, across all connectors
	cache   int64 // the newest log entries, which share memory with rows until those are flushed
	tablets int   // awake replicas, which the CPUs also limit
	appends int   // entries read at a time for a lagging follower, per group and follower
}

const (
	mib = 1 << 20

	programBytes = 60 * mib // resident size of the binary, which is 53 to 63 MiB depending on the page cache

	rowsMin  = 20 * mib // with less, one flush would use the entire budget
	queueMin = 4 * mib  // for records, and for the cache

	awakeTabletBytes = 384 << 10 // node.memory per awake replica, of which it takes about a third without its rows
	tabletsPerProc   = 1500      // awake replicas per GOMAXPROCS

	cacheMax   = 64 * mib  // more would only help followers that lag far behind
	recordsMax = 256 * mib // more would only add latency: this is the queue between Kafka and the tablets

	// An entry holds up to half a MiB of rows, and a node may lead dozens of groups with a
	// returning follower. At 4 entries each, 64 groups need 256 MiB in the worst case.
	appendShare = 128 * mib
	appendsMin  = 4
	appendsMax  = 64
)

// divideMemory gives the rows 7/16 of the memory, and the records and the cache 1/16 each. The program takes
// much of a small node, so there the rows get half of what it leaves, and the other two shrink with them.
func divideMemory(memory int64) memoryShares {
	rows := min(memory*7/16, max((memory-programBytes)/2, rowsMin))
	queue := min(memory/16, max(rows/7, queueMin))

	return memoryShares{
		rows:    rows,
		records: min(queue, recordsMax),
		cache:   min(queue, cacheMax),
		tablets: min(int(memory/awakeTabletBytes), tabletsPerProc*runtime.GOMAXPROCS(0)),
		appends: int(min(max(memory/appendShare, appendsMin), appendsMax)),
	}
}

// MemoryLimit returns the garbage collector's limit (GOMEMLIMIT) for a node with the given memory.
// It is a tenth lower, because a lagging collector overshoots its limit, and at least programBytes
// lower, because the kernel also counts the program's pages. A node below 128 MiB cannot spare that
// much: its collector would run all the time.
func MemoryLimit(memory int64) int64 {
	least := min(memory*7/10, 128*mib-programBytes)
	return max(memory-max(memory/10, programBytes), least)
}
