package main

// The rows of the dashboard. Each is a function of its number, so all systems get the same ones.

import (
	"encoding/binary"
	"encoding/hex"
	"errors"
	"math/rand/v2"
	"os"
	"strconv"
	"time"

	"github.com/parquet-go/parquet-go"
)

const (
	dashboardTable = "events"
	loadedSpan     = 7 * 24 * time.Hour
	// appendEvery is the time between two of the rows that follow the loaded ones.
	appendEvery = time.Millisecond
)

// loadedEnd is the time at which the loaded rows end, and the appended rows begin.
var loadedEnd = time.Date(2026, 1, 8, 0, 0, 0, 0, time.UTC)

// event is a row. Its value is a multiple of a quarter, so sums are exact in any order.
type event struct {
	TS     int64   `parquet:"ts,timestamp(microsecond)"`
	ID     string  `parquet:"id"`
	UserID int64   `parquet:"user_id"`
	Name   string  `parquet:"name"`
	URL    string  `parquet:"url"`
	Value  float64 `parquet:"value"`
	Device int32   `parquet:"device"`
}

// eventTable is a table of events, and the number of rows that it is loaded with.
type eventTable struct {
	name string
	rows int64
}

// row returns the row with a number. No two rows have the same time.
func (t eventTable) row(n int64) event {
	random := rand.NewPCG(uint64(n), 1)
	below := func(limit int64) int64 { return int64(random.Uint64() % uint64(limit)) }

	ts := loadedEnd.UnixMicro() + (n-t.rows)*appendEvery.Microseconds()
	if n < t.rows {
		step := loadedSpan.Microseconds() / t.rows
		ts = loadedEnd.Add(-loadedSpan).UnixMicro() + n*step + below(min(step, 100))
	}

	var id [16]byte
	binary.BigEndian.PutUint64(id[:8], random.Uint64())
	binary.BigEndian.PutUint64(id[8:], random.Uint64())
	digits := hex.EncodeToString(id[:])

	return event{
		TS:     ts,
		ID:     digits[:8] + "-" + digits[8:12] + "-" + digits[12:16] + "-" + digits[16:20] + "-" + digits[20:],
		UserID: below(1_000_000),
		Name:   "page_" + strconv.FormatInt(below(20), 10),
		URL:    "https://example.com/products/" + strconv.FormatInt(below(100_000), 10),
		Value:  float64(below(40_000)) / 4,
		Device: int32(below(1000)),
	}
}

// writeParquet writes the rows that the table is loaded with.
func (t eventTable) writeParquet(path string) error {
	file, err := os.Create(path)
	if err != nil {
		return err
	}
	w := parquet.NewGenericWriter[event](file, parquet.MaxRowsPerRowGroup(1<<18))

	const batchRows = 4096
	batch := make([]event, 0, batchRows)
	for first := int64(0); first < t.rows && err == nil; first += batchRows {
		batch = batch[:0]
		for n := first; n < min(first+batchRows, t.rows); n++ {
			batch = append(batch, t.row(n))
		}
		_, err = w.Write(batch)
	}
	return errors.Join(err, w.Close(), file.Close())
}

// appendJSON appends the event as an object. Its strings need no escapes.
func (e event) appendJSON(b []byte) []byte {
	b = time.UnixMicro(e.TS).UTC().AppendFormat(append(b, `{"ts":"`...), time.RFC3339Nano)
	b = append(append(b, `","id":"`...), e.ID...)
	b = strconv.AppendInt(append(b, `","user_id":`...), e.UserID, 10)
	b = append(append(b, `,"name":"`...), e.Name...)
	b = append(append(b, `","url":"`...), e.URL...)
	b = strconv.AppendFloat(append(b, `","value":`...), e.Value, 'f', -1, 64)
	b = strconv.AppendInt(append(b, `,"device":`...), int64(e.Device), 10)
	return append(b, '}')
}

func jsonLines(events []event) (lines []byte) {
	for _, e := range events {
		lines = append(e.appendJSON(lines), '\n')
	}
	return lines
}
