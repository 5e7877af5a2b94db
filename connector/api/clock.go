package api

// The JSON of the cluster's time.

import "time"

// Clock is the time of a cluster: GET /api/v1/clock, `nyala clock confirm --json`. The three times are
// equal unless a clock is or was wrong, or the cluster was down.
type Clock struct {
	Time      time.Time    `json:"time"`           // by the majority of the nodes' clocks
	Timestamp time.Time    `json:"timestamp"`      // what rows and reads are stamped with
	Retention time.Time    `json:"retention_time"` // how far retention has counted
	At        int64        `json:"at,omitempty"`   // the timestamp of the parameter at, in microseconds since 1970
	Tables    []ClockTable `json:"tables"`
}

// ClockTable is what confirming the time does to a table that has a retention.
type ClockTable struct {
	Name       string `json:"name"`
	Ranges     int    `json:"ranges"`
	DueRanges  int    `json:"due_ranges"`            // that are dropped then
	FloorAhead bool   `json:"floor_ahead,omitempty"` // it rejects rows of the present, and accepts them again then
}
