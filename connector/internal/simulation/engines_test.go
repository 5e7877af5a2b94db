package simulation

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"nyala/connector/api"
	"nyala/connector/catalog"
	exportplace "nyala/connector/export/place"
	"nyala/connector/iceberg"
	"nyala/connector/internal/cluster/tabletwork"
	"nyala/connector/internal/clustertest"
	"nyala/connector/internal/readers"
	"nyala/connector/read/query"
	"nyala/store/schema"
	"nyala/tools/exported"
)

// Checks what engines see of the orders after all faults, and that their space is reclaimed. Rows
// can be exact while these stall for a year.

const (
	liveWithin    = 30 * time.Second // a live table shows a change
	liveFilesKept = 10 * time.Minute // after a live read, the files that it named stay on disk
	exportWithin  = 2 * time.Minute  // the export, which is due every 30 s, shows it
)

// checkOrders runs the table's oracles. It changes the table first, so that nothing written before
// the last fault can pass as fresh.
func (s *simulation) checkOrders() {
	if s.orders == nil {
		return
	}
	s.T.Helper()
	s.changeOrders(5)
	s.awaitOrders()
	s.checkMarks()
	s.writeOrders(0, 0, 1)
	rows := s.awaitOrders()
	began, ids := time.Now(), s.IDs()
	for i, id := range ids {
		s.await(began.Add(liveWithin), func() error {
			got, err := s.liveRows(id, 20*time.Second)
			if err == nil && got != rows {
				err = fmt.Errorf("the live table on %s is stale: %d rows, want %d", id, got, rows)
			}
			return err
		})
		s.await(began.Add(liveWithin), func() error { return s.compareLive(id, ids[(i+1)%len(ids)]) })
	}
	s.await(began.Add(exportWithin), s.compareExport)
	s.await(began.Add(exportWithin), s.compareFolders)
	s.await(time.Now().Add(endLimit), func() error {
		v, err := s.Verify("n1", ordersTable)
		if err == nil && !v.Result.Exact {
			return &wrongRows{fmt.Sprintf("verify orders: %s, differences %s", clustertest.JSON(v.Result), clustertest.JSON(v.Differences))}
		}
		return err
	})
	s.checkSpace()
}

// liveRows counts the rows that an Iceberg engine would read.
func (s *simulation) liveRows(id string, limit time.Duration) (int, error) {
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	client := s.AsAdmin(id, false)
	res, err := client.Do(ctx, http.MethodGet, "/iceberg/v1/namespaces/main/tables/orders", nil, nil)
	if err != nil {
		return 0, err
	}
	defer res.Body.Close()
	var answer struct{ Metadata iceberg.Table }
	if err := json.NewDecoder(res.Body).Decode(&answer); err != nil || len(answer.Metadata.Snapshots) == 0 {
		return 0, err
	}
	summary := answer.Metadata.Snapshots[len(answer.Metadata.Snapshots)-1].Summary
	rows, _ := strconv.Atoi(summary["total-records"])
	deleted, _ := strconv.Atoi(summary["total-position-deletes"])
	return rows - deleted, nil
}

// compareLive wants the files that DuckDB would read to have the table's present rows. One node lists them, and
// another one serves them.
func (s *simulation) compareLive(lister, server string) error {
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
	defer cancel()
	want, columns, err := s.scanOrders(ctx)
	if err != nil {
		return err
	}
	got, err := s.RowsForDuckDB(ctx, lister, server, ordersTable, columns)
	if err != nil || !slices.Equal(got, want) {
		return errors.Join(fmt.Errorf("the live table on %s is stale or wrong: got %q, want %q", lister, got, want), err)
	}
	return nil
}

// scanOrders returns the table's sorted rows, and their columns.
func (s *simulation) scanOrders(ctx context.Context) ([]string, []schema.Column, error) {
	rows, err := s.Nodes["n1"].Reader.Rows(ctx, ordersTable, query.Request{})
	if err != nil {
		return nil, nil, err
	}
	texts, err := exported.Texts(rows.Stream, rows.Columns...)
	slices.Sort(texts)
	return texts, rows.Columns, err
}

// compareExport wants the newest snapshot of the export to have the table's present rows.
func (s *simulation) compareExport() error {
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
	defer cancel()
	p, _ := exportplace.Open("/lake/orders", exportplace.Options{FS: s.Shared})
	snapshots, err := exported.Snapshots(ctx, p)
	if err != nil || len(snapshots) == 0 {
		return errors.Join(errors.New("the export is stale: it has no snapshot"), err)
	}
	want, columns, err := s.scanOrders(ctx)
	if err != nil {
		return err
	}
	got, err := exported.Rows(ctx, p, snapshots[len(snapshots)-1], columns)
	if err != nil || !slices.Equal(got, want) {
		exports := s.Nodes["n1"].Cluster.Status(ctx).Exports
		return errors.Join(fmt.Errorf("the export is stale or wrong: got %q, want %q; %s", got, want, clustertest.JSON(exports)), err)
	}
	return nil
}

// checkSpace fills today's range and truncates it. After the history, a compaction must
// leave no dead row in its files, and no node may keep a file that its replica does not have.
func (s *simulation) checkSpace() {
	s.T.Helper()
	s.changeOrders(orderKeys)
	s.awaitOrders()
	table, _ := s.Nodes["n1"].Catalog.Snapshot().Table(ordersTable)
	today, _ := table.Partition(clustertest.ChangeDay(0).UnixMicro())
	tablet := today.Tablets[0]
	work := func(w tabletwork.Work) (api.TabletWork, error) {
		n := s.Nodes["n1"]
		view := n.Catalog.Snapshot()
		t, _ := view.Tablet(tablet)
		ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
		defer cancel()
		return clustertest.TabletWork(n).RunOnLeader(ctx, view, t, w)
	}
	s.await(time.Now().Add(endLimit), func() error { _, err := work(tabletwork.Flush); return err })
	for shard := range orderShards {
		s.truncateOrders(shard)
	}
	s.awaitOrders()
	time.Sleep(ordersHistory)
	for _, h := range s.Nodes["n1"].Catalog.Snapshot().Holds { // an earlier oracle's read was slow, and its hold outlasts endLimit
		time.Sleep(time.Until(time.UnixMicro(int64(h.Until))))
	}
	if len(s.Nodes["n1"].Catalog.Snapshot().TableHolds) > 0 { // likewise
		time.Sleep(readers.PauseMax)
	}
	s.await(time.Now().Add(endLimit), func() error {
		time.Sleep(10 * time.Second)
		_, err := work(tabletwork.Flush)
		if err != nil {
			return err
		}
		if done, err := work(tabletwork.Compact); err != nil || done.After.Bytes > 0 {
			return errors.Join(fmt.Errorf("space is not reclaimed: tablet %d has no row, and %+v", tablet, done.After), err)
		}
		return nil
	})
	if s.Seed%5 == 0 { // in few seeds, because idle minutes are expensive
		time.Sleep(liveFilesKept)
		s.await(time.Now().Add(endLimit), func() error { return s.findParquet(tablet) })
	}
	s.Happened("space reclaimed")
}

// findParquet fails if any disk has a Parquet file of a tablet.
func (s *simulation) findParquet(tablet catalog.TabletID) error {
	for _, id := range s.IDs() {
		names, _ := s.Disks[id].List(fmt.Sprintf("data/%s/tablets/%d", id, tablet))
		if slices.ContainsFunc(names, func(name string) bool { return strings.HasSuffix(name, ".parquet") }) {
			return fmt.Errorf("space is not reclaimed: tablet %d has no row, and %s has the files %v", tablet, id, names)
		}
	}
	return nil
}
