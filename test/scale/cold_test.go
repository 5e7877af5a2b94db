//go:build external

package scale

import (
	"bufio"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/minio/minio-go/v7"
	"golang.org/x/sync/errgroup"

	"nyala/connector/api"
	"nyala/internal/wait"
	"nyala/test/internal/rig"
	"nyala/test/internal/s3server"
)

const (
	coldGrowth  = 5  // the cold bytes, as a multiple of a node's space
	daysInSpace = 48 // so that the days of logs that are due exceed coldGrowth
	segmentMiB  = 64 // the unit in which a node's log grows
	coldTo      = "s3://" + s3server.Bucket + "/cold"
)

// coldRun is a cluster whose table moves its days to MinIO.
type coldRun struct {
	*run
	rows   *logs
	s3     *s3server.Server
	bucket string // MinIO's directory of the bucket
}

// testCold grows a table to five times the space of each node, and then changes its cold rows, and
// replaces a node.
func testCold(t *testing.T) {
	space := int(1024 * *sizeFlag)
	dir, address := t.TempDir(), rig.Loopback(rig.FreePort(t))
	c := &coldRun{rows: newLogs(int64(space) * mib / daysInSpace), s3: s3server.Start(t, dir, address),
		bucket: filepath.Join(dir, "minio", s3server.Bucket)}
	keys := filepath.Join(dir, "credentials")
	rig.Check(t, os.WriteFile(keys, fmt.Appendf(nil, "[default]\naws_access_key_id = %s\naws_secret_access_key = %s\n",
		s3server.AccessKey, s3server.SecretKey), 0o600))
	c.run = begin(t, setup{name: "cold", binary: currentBinary(t), replicas: 3, memoryMiB: 512, spaceMiB: space,
		table: c.rows.table(coldTo), workload: c.rows,
		destination: fmt.Sprintf("{to: '%s', endpoint: 'http://%s', region: us-east-1, credentials_file: %q}", coldTo, address, keys)})

	c.grow()
	c.checkRequestsOfReads()
	c.sendLateEvents()
	c.purge()
	c.checkRows()
	c.replaceNode()
	c.eventually("the bucket has only the objects of the table", c.hasNoGarbage)
	peak, _ := c.history.highest()
	c.atMost("peak MiB of a data directory", peak, 0.85*float64(space)) // ingestion would pause at 90 %
	c.checkEnd()
}

// writeDays returns the peak disk usage while the table grew to twice the space.
//
// A day takes seconds here. The nodes would move it after a minute without writes, and their logs would
// keep that minute, which together is more than their space. So a command moves each day at once, except
// for the last ones.
func (c *coldRun) writeDays() (levelMiB float64) {
	const (
		dayAtLeast  = 2 * time.Second
		movesAtOnce = 4
		leftToNodes = 2 // days
	)
	var moves errgroup.Group
	moves.SetLimit(movesAtOnce)
	defer func() { c.check(moves.Wait() == nil, "each nyala tablet offload succeeds") }()
	for number := range int64(logDays) {
		end := time.Now().Add(dayAtLeast)
		c.ingest(c.rows.before(number + 1))
		if number < logDays-warmDays-leftToNodes {
			id := c.tablets()[number].ID
			moves.Go(func() error {
				_, err := c.Any().Run(c.t.Context(), "tablet", "offload", id)
				if err != nil {
					c.logf("%v", err)
				}
				return err
			})
		}
		if number == 2*daysInSpace {
			levelMiB, _ = c.history.highest()
		}
		wait.Sleep(c.t.Context(), time.Until(end))
		c.await("the truncation of the logs", c.hasShortLogs)
		c.batch = 300 // the wide rows must fit in Kafka's limit too
	}
	return levelMiB
}

// hasShortLogs returns nil if no node's log pins more than a quarter of its space. The days come as fast as that
// allows, because any fixed pace would have to suit the slowest machine.
func (c *coldRun) hasShortLogs() error {
	var most float64
	c.eachMetric(func(line string) {
		if value, ok := strings.CutPrefix(line, "nyala_wal_pinned_bytes "); ok {
			most = max(most, rig.Must(strconv.ParseFloat(value, 64))/mib)
		}
	})
	return rig.Expect(most <= max(float64(c.spaceMiB)/4, 3*segmentMiB), "a log pins %.0f MiB", most)
}

func (c *coldRun) grow() {
	dayMiB, level := float64(c.spaceMiB)/daysInSpace, c.writeDays()
	c.await("the move of all days that are due", c.hasMovedAll)
	end := c.sample()
	peak, _ := c.history.highest()
	c.check(end.coldMiB >= coldGrowth*float64(c.spaceMiB), "%.0f MiB are cold, and a node may use %d", end.coldMiB, c.spaceMiB)
	c.atMost(fmt.Sprintf("peak disk MiB, after %.0f while the table grew to twice the space", level), peak, 1.25*level)
	c.eventually("the tablets have only the warm days, and 2 % of the cold ones", c.tabletsBelow(1.05*warmDays*dayMiB+0.02*end.coldMiB))

	tablets := c.tablets()
	for _, number := range []int{0, 1} {
		t := tablets[number]
		c.logf("a cold day of %d rows: %.1f bytes a row; %.1f MiB cold, and %.2f %% of that on each replica", t.Rows,
			float64(t.ColdBytes)/float64(t.Rows), float64(t.ColdBytes)/mib, 100*float64(t.Bytes)/float64(t.ColdBytes))
	}
	objects, bytes, err := c.listObjects()
	rig.Check(c.t, err)
	used := c.usage()
	c.logf("%d objects of %.0f MiB needed %s", objects, float64(bytes)/mib, used)
	c.atMost("bytes uploaded for each cold byte", used.bytes["write"]/float64(bytes), 1.05)
}

// checkRequestsOfReads follows grow, so nothing is cached.
func (c *coldRun) checkRequestsOfReads() {
	scanDays := func(from, to int64) func() {
		return func() {
			var rows int64
			rig.Check(c.t, c.eachBatchOf("t", c.rows.days(from, to), func(b arrow.RecordBatch) error { rows += b.NumRows(); return nil }))
			want := c.rows.before(to) - c.rows.before(from)
			c.check(rows == want, "the days from %d to %d have %d rows, want %d", from, to, rows, want)
		}
	}
	warm := c.measure("a scan of the warm days", scanDays(logDays-warmDays, logDays))
	c.check(warm.operations["read"] == 0, "a scan of the warm days reads no object")
	c.measure("a scan of the day with narrow rows", scanDays(0, 1))
	c.measure("a scan of a day with wide rows", scanDays(1, 2))
	c.measure("100 gets, each in another cold day", func() {
		for number := range int64(100) {
			c.checkGet(c.rows.probeRow(c.rows.before(2+number) + c.rows.wide/2))
		}
	})
}

func (c *coldRun) sendLateEvents() {
	const events = logDays * latePerDay
	c.measure(fmt.Sprint(events, " late events"), func() { c.ingest(c.topic.sent + events) })
	for i := range c.rows.replaced {
		c.checkGet(c.rows.probeRow(i))
	}
	c.eventually("the table has the rows of the late events", c.hasExpectedCount)
	c.eventually("the late rows move too", c.hasMovedAll)
}

// purge rewrites more than a node has space for.
func (c *coldRun) purge() {
	search := func() (found []string) {
		for _, dir := range []string{c.bucket, c.dataOf(c.Nodes[0]), c.dataOf(c.Nodes[1]), c.dataOf(c.Nodes[2])} {
			found = append(found, rig.Must(filesWith(dir, erasedName))...)
		}
		return found
	}
	inBucket := func(name string) bool { return strings.HasPrefix(name, c.bucket) }
	c.check(slices.ContainsFunc(search(), inBucket), "the search finds the name in the bucket before the purge")
	var purged api.Deletion
	c.measure("the purge", func() {
		_, err := c.nyala(&purged, "delete", "t", "--where", "name = '"+erasedName+"'", "--purge", "--yes", "--json")
		c.check(err == nil, "the purge succeeds: %v", err)
	})
	c.rows.purged = true
	c.check(uint64(purged.Rows) == c.rows.erased.rows, "%d rows were purged, want %d", purged.Rows, c.rows.erased.rows)
	found := search()
	c.check(len(found) == 0, "no object or local file has the name: %q", found)
	c.eventually("the rewritten files are cold again", c.hasMovedAll)
}

// replaceNode starts the first node with an empty disk. Another node then loses its disk too, so that
// the reads depend on the first.
func (c *coldRun) replaceNode() {
	n, coldMiB := c.Nodes[0], c.sample().coldMiB
	c.kill(n)
	rig.Check(c.t, os.RemoveAll(n.Data))
	before := c.usage()
	c.Start(c.t, n)
	c.await("the new node's replicas", func() error {
		dirs, _ := filepath.Glob(filepath.Join(c.dataOf(n), "tablets", "*", "manifest"))
		return errors.Join(rig.Expect(len(dirs) >= logDays, "it has %d manifests", len(dirs)), c.healthy())
	})
	used := c.usage().since(before)
	c.logf("the replacement needed %s; the new node has %.0f MiB of tablets", used, sizeMiB(filepath.Join(c.dataOf(n), "tablets")))
	c.check(used.bytes["read"] < mib && used.bytes["write"] == 0, "the replacement neither downloads nor uploads objects")
	c.atMost("percent of the cold bytes that the new node has read from its peers and files", 100*readBytes(c.t, n.PID())/mib/coldMiB, 10)

	c.kill(c.Nodes[1])
	c.checkRows()
	rig.Check(c.t, os.RemoveAll(c.Nodes[1].Data))
	c.Start(c.t, c.Nodes[1])
}

// tablets lists those of the table, oldest first.
func (c *coldRun) tablets() (list []api.Tablet) {
	c.await("the status", func() error {
		s, err := c.status()
		list = slices.DeleteFunc(s.Tablets, func(t api.Tablet) bool { return t.Table != "t" })
		return err
	})
	return list
}

// hasMovedAll returns nil if the days that are due have moved. They must sleep, because rows in
// memory do not count as pending.
func (c *coldRun) hasMovedAll() error {
	for _, t := range c.tablets()[:logDays-warmDays] {
		if !t.Asleep || t.PendingBytes > 0 {
			return fmt.Errorf("tablet %s is awake, or has %d pending bytes", t.ID, t.PendingBytes)
		}
	}
	return nil
}

// listObjects returns the number and the size of the rowsets' objects.
func (c *coldRun) listObjects() (count, bytes int64, _ error) {
	for o := range c.s3.Client.ListObjectsIter(c.t.Context(), s3server.Bucket, minio.ListObjectsOptions{Recursive: true}) {
		if o.Err != nil {
			return 0, 0, o.Err
		}
		if suffix := filepath.Ext(o.Key); suffix == ".parquet" || suffix == ".keys" {
			count, bytes = count+1, bytes+o.Size
		}
	}
	return count, bytes, nil
}

func (c *coldRun) hasNoGarbage() error {
	var want int64
	for _, t := range c.tablets() {
		want += t.ColdBytes
	}
	_, got, err := c.listObjects()
	return errors.Join(err, rig.Expect(got == want, "it has %d bytes, want %d", got, want))
}

// coldUsage is what the running nodes have requested from cold storage, by operation.
type coldUsage struct{ operations, bytes map[string]float64 }

func (c *coldRun) usage() coldUsage {
	u := coldUsage{map[string]float64{}, map[string]float64{}}
	counters := map[string]map[string]float64{"nyala_cold_operations_total": u.operations, "nyala_cold_bytes_total": u.bytes}
	c.eachMetric(func(line string) {
		name, rest, _ := strings.Cut(line, `{operation="`)
		operation, value, _ := strings.Cut(rest, `"} `)
		if counters[name] != nil {
			counters[name][operation] += rig.Must(strconv.ParseFloat(value, 64))
		}
	})
	return u
}

// eachMetric visits the lines of the running nodes' metrics.
func (c *coldRun) eachMetric(visit func(line string)) {
	for _, n := range c.Nodes {
		if !n.Running() {
			continue
		}
		response, err := n.Client().Do(c.t.Context(), http.MethodGet, "/metrics", nil, nil)
		rig.Check(c.t, err)
		for lines := bufio.NewScanner(response.Body); lines.Scan(); {
			visit(lines.Text())
		}
		rig.Check(c.t, response.Body.Close())
	}
}

// measure logs and returns what the nodes request during some work.
func (c *coldRun) measure(what string, work func()) coldUsage {
	before := c.usage()
	work()
	used := c.usage().since(before)
	c.logf("%s needed %s", what, used)
	return used
}

// since subtracts an earlier usage from u, in place.
func (u coldUsage) since(before coldUsage) coldUsage {
	for operation := range u.operations {
		u.operations[operation] -= before.operations[operation]
		u.bytes[operation] -= before.bytes[operation]
	}
	return u
}

func (u coldUsage) String() string {
	return fmt.Sprintf("%.0f reads of %.1f MiB, %.0f uploads of %.1f MiB, %.0f listings and %.0f requests for claims", u.operations["read"],
		u.bytes["read"]/mib, u.operations["write"], u.bytes["write"]/mib, u.operations["list"], u.operations["claim"])
}
