package store

// What a replica looks like now.

import (
	"sync"

	"nyala/store/rowset"
)

// Status is what a replica of a tablet looks like now.
type Status struct {
	ID        ID
	Table     string
	Rows      int64       // alive as of LastTimestamp
	Bytes     int64       // of DiskRowSets' files and of MemRowSets
	MemBytes  int64       // of MemRowSets, also those on their way to disk
	RowSets   int         // DiskRowSets
	Height    int         // the most DiskRowSets that a lookup of one key may have to ask
	Frozen    int         // MemRowSets on their way to disk
	Applied   uint64      // index of the last entry applied
	Durable   uint64      // durable index
	Committed uint64      // index of the last flush or compaction that was carried out
	Last      Timestamp   // timestamp of the last entry applied
	Horizon   Timestamp   // reads below it are refused
	Hash      rowset.Hash // of the durable manifest: equal on replicas of equal Durable and Committed
	Failed    error       // why it does not apply any more
	Fault     error       // why work on its files failed last; it is tried again
	Differs   error       // in what this replica differed from the leader at a flush, since it was opened or restored
	Damage    error       // a damaged file that is being copied from another replica
	Deleted   int64       // rows of DiskRowSets that are dead
	DeadBytes int64       // about what they take of the files
	Behind    string      // why compaction is behind, "" if it is not
	FilesSize int64       // bytes of DiskRowSets' files
	Resident  int64       // memory for keys, filters and deaths of DiskRowSets
}

// Status describes the tablet.
func (t *Tablet) Status() Status {
	s := t.stateNow()
	out := t.statusOf(&s)
	out.Hash = t.hashOf(&s)
	return out
}

// Brief is Status without the Hash, which takes a pass over all dead rows after each flush.
func (t *Tablet) Brief() Status {
	s := t.stateNow()
	return t.statusOf(&s)
}

func (t *Tablet) statusOf(s *state) Status {
	out := Status{
		ID: t.spec.ID, Table: t.spec.Table, MemBytes: s.mem.bytes.Load(), RowSets: len(s.disks), Height: overlap(s.disks), Frozen: len(s.frozen),
		Applied: s.applied, Durable: s.durable.Index, Committed: s.committed, Last: s.last, Horizon: s.horizon,
		Failed: s.failed, Fault: s.fault, Differs: s.differs, Damage: s.damage(),
	}
	alive := func(batches []memBatch, d *deaths) {
		if n := len(batches); n > 0 {
			last := batches[n-1]
			out.Rows += int64(last.first) + int64(last.rows.Rows) - d.count.Load()
		}
	}
	alive(s.batches, &s.mem.deaths)
	for _, f := range s.frozen {
		out.MemBytes += f.bytes.Load()
		alive(f.batches, &f.deaths)
	}
	for _, d := range s.disks {
		dead := d.deaths.count.Load()
		out.Rows += int64(d.rows) - dead
		out.Deleted += dead
		out.DeadBytes += d.deadBytes()
		out.FilesSize += d.fileBytes()
		out.Resident += d.residentBytes()
	}
	out.Behind = t.behind(s)
	out.Resident += s.directory.bytes()
	out.Bytes = out.MemBytes + out.FilesSize
	return out
}

// savedHash is the hash of a tablet's durable manifest, made when it is first asked for: the body of
// a large tablet takes megabytes.
type savedHash struct {
	sync.Mutex
	of   *manifest // state.saved; each manifest is another one
	hash rowset.Hash
}

func (t *Tablet) hashOf(s *state) rowset.Hash {
	t.hash.Lock()
	defer t.hash.Unlock()
	if t.hash.of != s.saved {
		t.hash.of, t.hash.hash = s.saved, rowset.HashOf(s.manifestBody())
	}
	return t.hash.hash
}
