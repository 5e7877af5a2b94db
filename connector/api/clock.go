package api

// JSON types for the cluster's time.

import "time"

// Clock is the time of a cluster: GET /api/v1/clock, `nyala clock confirm --json`. The three times are
// equal unless a clock is or was wrong, or the cluster was down.
type Clock struct {
	Time      time.Time    `json:"time"`           // the median of the nodes' clocks
	Timestamp time.Time    `json:"timestamp"`      // stamps rows and reads
	Retention time.Time    `json:"retention_time"` // the retention clock
	At        int64        `json:"at,omitempty"`   // the timestamp of the parameter at, in microseconds since 1970
	Tables    []ClockTable `json:"tables"`
}

// ClockTable describes the effect of confirming the time on a table with retention.
type ClockTable struct {
	Name       string `json:"name"`
	Ranges     int    `json:"ranges"`
	DueRanges  int    `json:"due_ranges"`            // ranges that confirming drops
	FloorAhead bool   `json:"floor_ahead,omitempty"` // it rejects current rows until the time is confirmed
}
