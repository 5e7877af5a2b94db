package read

// Estimates a read's memory before it starts, and limits that of a read in key order.

import (
	"slices"
	"strconv"

	"nyala/connector/catalog"
	"nyala/connector/read/query"
	"nyala/connector/web"
	"nyala/store"
	"nyala/store/schema"
)

const (
	smallLimit = 1000 // rows up to which a read counts as small

	readBytes = 256 * kib // overhead of any read: response and decoder buffers

	// A scan holds a few pages of each column as stored, as decoded, and as a batch.
	fixedColumnBytes    = 128 * kib
	variableColumnBytes = 1 * mib

	// A Parquet writer holds a row group, its row numbers, and its encoders.
	parquetGroupMax     = 8 * mib
	parquetGroupShare   = 48 // of the budget
	parquetEncoderBytes = 6 * mib

	mergedBatchBytes = 4 * mib // of query.Merge
)

// cost returns the lane and the memory of a user read.
func (r *Reader) cost(q query.Request, scan tabletScan, tablets []catalog.TabletID, to response) (*lane, int64) {
	lane, keys := &r.admission.scans, scan.plan.KeysAtMost()
	if scan.keys != nil {
		keys = len(scan.keys)
	}
	small := q.Count || isSmall(q.Limit)
	if scan.aggregation != nil { // a limit does not shorten its scan
		small = !scan.aggregation.Grouped()
	}
	if small || keys <= smallLimit || scan.get {
		lane = &r.admission.lookups
	}
	columns := scannedColumns(scan.plan)
	bytes := min(guessScanBytes(columns)+guessScanBytes(scan.plan.Derived()), r.admission.scans.bytes) // a wide table may be nearly empty
	if keys <= smallLimit {
		bytes /= 4 // one page of each column
	}
	own := readBytes + r.formatBytes(to.format) + 2*to.held // a buffer is copied when it grows
	if keys <= 1 {
		return lane, own + bytes
	}
	bytes = max(bytes, r.localScanBytes(columns, tablets))
	if scan.ordered && len(tablets) > 1 && !to.byTablet() && lane == &r.admission.scans {
		bytes += mergedBatchBytes
	}
	return lane, own + (bytes+workerBytes(&scan))*int64(max(1, scan.parallel)) + scan.memory
}

// isSmall reports whether a limit is small. A page reads one row more than it returns.
func isSmall(limit int64) bool { return limit > 0 && limit <= smallLimit+1 }

// scannedColumns returns the columns that tablets return or filter by.
func scannedColumns(p *query.Plan) []schema.Column {
	columns := slices.Clip(p.Fetch)
	for _, w := range p.Where {
		if !slices.ContainsFunc(columns, func(c schema.Column) bool { return c.ID == w.Column }) {
			columns = append(columns, p.Schema.Columns[p.Schema.PositionOf(w.Column)])
		}
	}
	return columns
}

// guessScanBytes estimates the memory of a scan whose values are much smaller than a page.
func guessScanBytes(columns []schema.Column) (bytes int64) {
	for _, c := range columns {
		if c.Type.Layout() == schema.Bytes {
			bytes += variableColumnBytes
		} else {
			bytes += fixedColumnBytes
		}
	}
	return bytes
}

// localScanBytes estimates a scan's memory from the value sizes in this node's running replicas.
func (r *Reader) localScanBytes(columns []schema.Column, tablets []catalog.TabletID) (bytes int64) {
	for _, id := range tablets {
		if local, ok := r.Node.Replica(id); ok {
			bytes = max(bytes, local.Tablet.LargeValueBytes(columns))
		}
	}
	return bytes
}

func (r *Reader) formatBytes(format string) int64 {
	if format == "parquet" {
		return 2*r.parquetGroupBytes() + parquetEncoderBytes
	}
	return 0
}

// parquetGroupBytes bounds the rows that a Parquet response buffers.
func (r *Reader) parquetGroupBytes() int64 {
	if r.Budget == nil {
		return parquetGroupMax
	}
	return min(max(r.Budget.Limit()/parquetGroupShare, mib), parquetGroupMax)
}

const (
	kib = 1 << 10
	mib = 1 << 20
)

const (
	mergeShare = 16      // one read in key order may use a sixteenth of the memory for rows
	mergeLeast = 1 * mib // or this much, if that is more

	// mergeDefault applies when another node reads a tablet without passing a memory limit.
	mergeDefault = 4 * mib
)

// mergeBytes returns the memory of a read in key order, which holds rows of all files whose keys
// overlap. It includes the memory on other nodes: the read passes each of them its share.
func (r *Reader) mergeBytes() int64 {
	return min(max(r.Budget.Limit()/mergeShare, mergeLeast), store.MergeBytes)
}

// memoryOf parses the memory= parameter of another node's read: the bytes that it may hold here.
func memoryOf(text string) (int64, error) {
	if text == "" {
		return mergeDefault, nil
	}
	n, err := strconv.ParseInt(text, 10, 64)
	if err != nil || n < 1 || n > store.MergeBytes {
		return 0, web.BadRequest("memory %q: want 1 to %d bytes", text, int64(store.MergeBytes))
	}
	return n, nil
}

// releasing is a stream that releases its read's memory when it is closed.
type releasing struct {
	query.Stream
	release func() // nil once released
}

// Close implements query.Stream.
func (s *releasing) Close() error {
	err := s.Stream.Close()
	if s.release != nil {
		s.release()
		s.release = nil
	}
	return err
}
