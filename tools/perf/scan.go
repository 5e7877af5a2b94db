package perf

// The perf scan command, which measures counts, column scans and single-row reads.

import (
	"context"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"nyala/connector/read/query"
	"nyala/store/batch"
)

// reading is one kind of read that perf scan measures. The country column has 20 values, and one
// row in nineteen has FR.
type reading struct {
	name, text string
	query      url.Values
}

var readings = []reading{
	{"count", "all rows counted", url.Values{"count": {"true"}}},
	{"count_where", "rows with country = 'FR' counted", url.Values{"count": {"true"}, "where": {"country = 'FR'"}}},
	{"columns", "3 of 11 columns, all rows", url.Values{"columns": {"country,duration_ms,value"}}},
	{"columns_where", "3 of 11 columns, country = 'FR'", url.Values{"columns": {"country,duration_ms,value"}, "where": {"country = 'FR'"}}},
}

const pointKeys = 1000 // sampled keys, which are read in random order

// scanning is one run of perf scan.
type scanning struct {
	*run
	report *scanReport
}

func scan(ctx context.Context, o options, p *progress) (result, error) {
	s := &scanning{report: &scanReport{Replicas: o.replicas, Tablets: o.tablets, Reads: map[string]*readReport{}}}
	err := measure(ctx, o, p, "", func(m *run, ctx context.Context) (err error) {
		s.run, s.report.Machine = m, thisMachine(m.dir)
		if err := m.fill(ctx, "storing rows", o.events); err != nil {
			return err
		}
		if err := m.cluster.flush(ctx); err != nil {
			return err
		}
		if err := m.release(); err != nil {
			return err
		}
		if s.report.Rows, err = m.check(ctx); err != nil {
			return err
		}
		return s.readAll(ctx)
	})
	if err != nil {
		return nil, err
	}
	s.report.Machine.LoadEnd = loadAverage()
	return s.report, nil
}

// readAll measures each kind of read while events arrive at the configured rate. The table grows
// meanwhile, so the count is measured first.
func (s *scanning) readAll(ctx context.Context) error {
	keys, err := s.someKeys(ctx)
	if err != nil {
		return fmt.Errorf("perf: scan, keys: %w", err)
	}
	meanwhile, err := s.ingestWhile(ctx, "reading", time.Duration(len(readings)+2)*s.options.reads, func(ctx context.Context) error {
		for _, r := range readings {
			if err := s.read(ctx, r); err != nil {
				return fmt.Errorf("perf: scan, %s: %w", r.text, err)
			}
		}
		return s.points(ctx, keys)
	})
	s.report.EventsPerSecond = meanwhile.EventsPerSecond
	return err
}

// read repeats a read for the configured duration.
func (s *scanning) read(ctx context.Context, r reading) error {
	s.progress.begin(r.text, 0, "")
	out := &readReport{}
	if _, err := s.rows(ctx, r.query, nil); err != nil { // warm-up, which may read from disk and allocate buffers
		return err
	}
	var d distribution
	begin := used()
	for n := 1; time.Since(begin.at) < s.options.reads || n == 1; n++ {
		one := time.Now()
		rows, err := s.rows(ctx, r.query, nil)
		if err != nil {
			return err
		}
		out.Rows = rows
		if s.options.rate == 0 && r.query.Has("where") == (rows == s.report.Rows) || !r.query.Has("where") &&
			rows < s.report.Rows {
			return fmt.Errorf("%d rows of %d", rows, s.report.Rows)
		}
		d.add(float64(time.Since(one).Microseconds())/1000, 1)
		out.Reads = n
	}
	end := used()
	all := float64(s.report.Rows) * float64(out.Reads)
	out.RowsPerSecond = all / end.at.Sub(begin.at).Seconds()
	out.RowsPerSecondPerCore = all / (end.cpu - begin.cpu).Seconds()
	out.P50, out.P99 = d.quantile(0.5), d.quantile(0.99)
	s.report.Reads[r.name] = out
	return nil
}

// rows runs a read and counts the rows returned. each, if not nil, is called for each batch.
func (s *scanning) rows(ctx context.Context, q url.Values, each func(*batch.Batch)) (rows int64, err error) {
	client := s.cluster.alive()
	if q.Has("count") {
		err := client.Get(ctx, rowsPath, q, &rows)
		return rows, err
	}
	q = maps.Clone(q)
	q.Set("format", "batches") // the columnar format that nodes use among themselves
	res, err := client.Do(ctx, http.MethodGet, rowsPath, q, nil)
	if err != nil {
		return 0, err
	}
	defer res.Body.Close()
	for in := query.NewStreamReader(res.Body); ; {
		b, err := in.Next()
		if err == io.EOF {
			return rows, nil
		}
		if err != nil {
			return rows, err
		}
		rows += int64(b.Rows)
		if each != nil {
			each(b)
		}
	}
}

const rowsPath = "/api/v1/tables/" + events + "/rows"

// points reads single rows by primary key, sequentially.
func (s *scanning) points(ctx context.Context, keys []eventKey) (err error) {
	s.progress.begin("rows by primary key", 0, "")
	var d distribution
	client := s.cluster.alive()
	random := rand.New(rand.NewPCG(1, 2))
	begin := used()
	for time.Since(begin.at) < s.options.reads || len(d.values) == 0 {
		k := keys[random.IntN(len(keys))]
		one := time.Now()
		var rows int64
		where := []string{fmt.Sprintf("tenant = %d", k.tenant), "event_time = " + strconv.FormatInt(k.time, 10),
			fmt.Sprintf("event_id = %d", k.id)}
		if rows, err = s.rows(ctx, url.Values{"where": where}, nil); err == nil && rows != 1 {
			err = fmt.Errorf("%d rows", rows)
		}
		if err != nil {
			return fmt.Errorf("perf: scan, row (%d, %d, %d) from %s: %w", k.tenant, k.time, k.id, client.Server, err)
		}
		d.add(float64(time.Since(one).Microseconds())/1000, 1)
	}
	end := used()
	n := float64(len(d.values))
	s.report.Points = &pointReport{Reads: len(d.values), P50: d.quantile(0.5), P99: d.quantile(0.99),
		ReadsPerSecond: n / end.at.Sub(begin.at).Seconds(), CPUMicrosPerRead: float64((end.cpu - begin.cpu).Microseconds()) / n}
	return nil
}

// someKeys reads all keys and keeps a random sample.
func (s *scanning) someKeys(ctx context.Context) ([]eventKey, error) {
	keep := newKeySample(pointKeys, s.report.Rows)
	_, err := s.rows(ctx, url.Values{"columns": {"tenant,event_time,event_id"}}, func(b *batch.Batch) {
		for i := range b.Rows {
			keep.add(eventKey{int32(b.Columns[0].Value(i).Int), b.Columns[1].Value(i).Int, b.Columns[2].Value(i).Int})
		}
	})
	return keep.keys, err
}
