//go:build external

package scale

import (
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"syscall"
	"testing"
	"time"

	"nyala/test/internal/rig"
)

const visitsTable = `columns: [{name: id, type: uuid}, {name: ts, type: timestamp, nullable: true},
  {name: user, type: int64, nullable: true}, {name: name, type: string, nullable: true}, {name: url, type: string, nullable: true},
  {name: value, type: float64, nullable: true}], primary_key: [id], hash: {buckets: 4}`

const randomKeys = 150e6

// testRandomKeys inserts random keys, so that each flush overlaps all earlier files.
func testRandomKeys(t *testing.T) {
	r, got := ingestVisits(t, "2-keys", currentBinary(t), scaled(randomKeys))
	_, height := r.history.highest()
	r.atMost(fmt.Sprintf("most files over a key, with %d at the end", r.sample().height), float64(height), 20)
	r.checkRows()
	r.checkEnd()

	old := baseline(t)
	r.logf("CPU us a row of the last release: %.2f with all compactions, %.2f in the last tenth", old.Overall, old.LastTenth)
	r.atMost("CPU us a row with all compactions", got.Overall, runsDiffer*old.Overall)
	r.atMost("CPU us a row in the last tenth", got.LastTenth, runsDiffer*old.LastTenth)
}

// rowCost is the CPU time of a row, in microseconds. Overall includes the compactions after the last row.
type rowCost struct{ Overall, LastTenth float64 }

func ingestVisits(t *testing.T, name, program string, rows int64) (*run, rowCost) {
	r := begin(t, setup{name: name, binary: program, replicas: 1, memoryMiB: 512, table: visitsTable,
		workload: &visits{}})
	r.ingest(rows)
	lastTenth := r.history.cpuMicros(rows*9/10, rows)

	settled := r.awaitCompactions()
	overall := (settled.cpuSeconds - r.history.cpuAt(0)) * 1e6 / float64(settled.records)
	return r, rowCost{Overall: overall, LastTenth: lastTenth}
}

// baseline returns the cost of the last release. It is measured once, and kept in a file.
// If another process is measuring it, this one waits.
func baseline(t *testing.T) (c rowCost) {
	rows := scaled(randomKeys)
	rig.Check(t, os.MkdirAll(*outFlag, 0o755))
	file, err := os.OpenFile(filepath.Join(*outFlag, fmt.Sprintf("baseline-%d.json", rows)), os.O_RDWR|os.O_CREATE, 0o644)
	rig.Check(t, err)
	defer file.Close()
	rig.Check(t, syscall.Flock(int(file.Fd()), syscall.LOCK_EX))
	if err := json.NewDecoder(file).Decode(&c); !errors.Is(err, io.EOF) {
		rig.Check(t, err)
		t.Logf("%s has %+v; delete it to measure again", file.Name(), c)
		return c
	}
	_, c = ingestVisits(t, "2-baseline", rig.LastRelease(t), rows)
	rig.Check(t, json.NewEncoder(file).Encode(c))
	return c
}

// awaitCompactions flushes, and returns a sample once the files have kept their size for a while.
func (r *run) awaitCompactions() sample {
	r.awaitQuietFiles(30 * time.Second)
	return r.sample()
}

// awaitQuietFiles flushes, and waits until the files keep their size for this long. It returns the CPU
// time of the nodes up to the last change.
func (r *run) awaitQuietFiles(quiet time.Duration) (cpuSeconds float64) {
	r.flush()
	size, changed, cpuSeconds := r.tabletMiB(), time.Now(), r.cpuSeconds()
	r.eventually("the compactions end", func() error {
		if now := r.tabletMiB(); math.Abs(now-size) > 0.1 || r.isCompacting() { // manifests change while nothing is written
			size, changed, cpuSeconds = now, time.Now(), r.cpuSeconds()
		}
		if time.Since(changed) < quiet {
			return errors.New("files are still changing")
		}
		return nil
	})
	return cpuSeconds
}

// isCompacting reports whether a node has the temporary files of a compaction. They keep their size for a
// long time while it verifies them.
func (r *run) isCompacting() bool {
	return slices.ContainsFunc(r.Nodes, func(n *rig.Node) bool {
		names, err := filepath.Glob(filepath.Join(n.Data, "tablets", "*", "compacted-*"))
		rig.Check(r.t, err)
		return len(names) > 0
	})
}

// visits are page views with a random UUID as their key.
type visits struct{ all digest }

func (*visits) row(i int64) (id [16]byte, user int64) {
	binary.BigEndian.PutUint64(id[:], mix(^uint64(i)))
	binary.BigEndian.PutUint64(id[8:], mix(uint64(noise(i, 0))))
	return id, noise(i, 1) % 1e6
}

func (v *visits) generate(r *record, i int64) {
	var buffer [64]byte
	id, user := v.row(i)
	r.uuid("id", id)
	r.timestamp("ts", 1_790_000_000_000+i/100)
	r.integer("user", user)
	r.quoted("name", strconv.AppendInt(append(buffer[:0], "page_"...), noise(i, 2)%20, 10))
	page := strconv.AppendInt(append(buffer[:0], "https://shop.example/p/"...), noise(i, 3)%50_000, 10)
	r.quoted("url", strconv.AppendInt(append(page, "?ref="...), noise(i, 4)%100, 10))
	r.hundredths("value", noise(i, 5)%10_000)
	v.all.add(r.hash)
}

func (v *visits) expected() digest { return v.all }

func (v *visits) probe(random int64) (key, int64) {
	id, user := v.row(random % int64(v.all.rows))
	return key{"id": hex.EncodeToString(id[:])}, user
}
