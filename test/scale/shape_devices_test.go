//go:build external

package scale

import (
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"nyala/connector/api"
	"nyala/test/internal/rig"
)

const (
	devicesTable = `columns: [{name: device, type: int64}, {name: ts, type: timestamp}, {name: user, type: int64}, {name: url, type: string},
  {name: agent, type: string}], primary_key: [device, ts], hash: {buckets: 1}`
	devices = 10_000
)

// testDevices has a key of device and time, with which all files overlap in key order.
func testDevices(t *testing.T) {
	w := &deviceEvents{}
	scans := func(name string, count int64, request api.ScanRequest) operation {
		return operation{name, func(r *run, n int64) int64 {
			first, want := noise(n, 14)%(devices-count), int64(0)
			for _, rows := range w.rows[first : first+count] {
				want += rows
			}
			request.Where = []string{fmt.Sprintf("device >= %d and device < %d", first, first+count)}
			return r.checkScan(request, want)
		}}
	}
	shape{
		setup:   setup{name: "shape-devices", table: devicesTable, workload: w, batch: 2500},
		records: scaled(1.5e6),
		operations: []operation{
			{"a get of a recent event", func(r *run, n int64) int64 { // older ones are cached only at the usual size
				r.checkGet(w.probe(r.topic.sent - 1 - noise(n, 14)%scaled(100e3)))
				return 1
			}},
			scans("the events of a device, newest first", 1, api.ScanRequest{Order: "key_desc"}),
			scans("a resumable scan of a fifth of the devices", devices/5, api.ScanRequest{Resume: api.CursorStart}),
			{"a scan in key order", func(r *run, _ int64) int64 { return r.checkDeviceOrder() }},
		},
	}.test(t)
}

// checkDeviceOrder reads the table as an export does, checks its rows, and returns their number.
func (r *run) checkDeviceOrder() int64 {
	var got digest
	var last [2]uint64
	rig.Check(r.t, r.eachBatchOf("t", url.Values{"order": {"key"}}, func(b arrow.RecordBatch) error {
		device, ts := cells(b.Column(0)), cells(b.Column(1))
		for i := range int(b.NumRows()) {
			k := [2]uint64{device(i), ts(i)}
			if slices.Compare(k[:], last[:]) <= 0 {
				return fmt.Errorf("got the key %d after %d", k, last)
			}
			last = k
		}
		return got.addBatch(b)
	}))
	if want := r.workload.expected(); got != want {
		r.t.Fatalf("got the rows %+v in key order, want %+v", got, want)
	}
	return int64(got.rows)
}

// deviceEvents come from random devices in the order of time, and have text that repeats.
type deviceEvents struct {
	rows [devices]int64
	all  digest
}

func (*deviceEvents) row(i int64) (device, millis, user int64) {
	return noise(i, 0) % devices, 1_790_000_000_000 + i, noise(i, 1)
}

func (w *deviceEvents) generate(r *record, i int64) {
	const agent = "Mozilla/5.0 (X11; Linux x86_64) AppleWebKit/537.36 Chrome/"
	var buffer [80]byte
	device, millis, user := w.row(i)
	r.integer("device", device)
	r.timestamp("ts", millis)
	r.integer("user", user)
	r.quoted("url", strconv.AppendInt(append(buffer[:0], "https://shop.example/p/"...), noise(i, 2)%5000, 10))
	r.quoted("agent", strconv.AppendInt(append(buffer[:0], agent...), noise(i, 3)%300, 10))
	w.rows[device]++
	w.all.add(r.hash)
}

func (w *deviceEvents) expected() digest { return w.all }

func (w *deviceEvents) probe(random int64) (key, int64) {
	device, millis, user := w.row(random % int64(w.all.rows))
	return key{"device": device, "ts": time.UnixMilli(millis).UTC()}, user
}
