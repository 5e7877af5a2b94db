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

	programBytes = 48 * mib // approximate resident size of the binary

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

func divideMemory(memory int64) memoryShares {
	return memoryShares{
		rows:    min(memory*7/16, max(memory*5/16, (memory-programBytes)/2)), // the program takes much of a small node
		records: min(memory/16, recordsMax),
		cache:   min(memory/16, cacheMax),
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
