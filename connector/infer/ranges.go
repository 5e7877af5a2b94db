package infer

// Inference of the time column by which an event table is range-partitioned.

import (
	"fmt"
	"slices"
	"time"

	"nyala/configs"
	"nyala/ingest"
	"nyala/ingest/decode"
	"nyala/store/schema"
)

const (
	day = 24 * time.Hour
	// eventLag is the maximum distance between an event's time and its record's timestamp. It
	// excludes columns such as a birthday.
	eventLag = 7 * day
	// dailyRecords is the number of records per day that justifies daily ranges.
	dailyRecords = 1_000_000
	// plausibleTimes replaces the default bounds, which count ranges. With ranges of 30 days, they reach back
	// beyond 1970 and decades ahead, so a time of 0, in seconds or in 2050 would count as plausible.
	plausibleTimes = "past: 3650d, future: 365d"
)

func (in *inference) guessRanges(d *draft, plain *ingest.Trial) {
	if slices.ContainsFunc(in.Records, func(r decode.Record) bool {
		return r.Timestamp < secondsFirst*1000 || r.Timestamp >= secondsNext*1000
	}) {
		return // the producers set no usable timestamp
	}
	by := d.added(configs.AddTimestamp, schema.Timestamp)
	d.everyWhy = "no field is known to hold the time of the records"
	if own := in.eventTime(d, plain); own != nil {
		by = d.newColumn(own.Type, "event_time")
		by.add = configs.Add{From: configs.AddTime, Header: own.Name}.String()
		by.why = own.Name + ", or the Kafka timestamp if that is missing or implausible"
		if in.given == nil { // a given connector does not add this column
			d.bounds = plausibleTimes
		}
		d.everyWhy = own.Name + " is the time closest to the records' Kafka timestamps"
		if d.time != "" {
			d.everyWhy = own.Name + " is the time of each row"
		}
	}
	d.key = append([]*column{by}, d.key...)
	in.chooseRangeWidth(d)
}

func (in *inference) chooseRangeWidth(d *draft) {
	d.every = "30d"
	if rate := in.recordsADay(); rate >= dailyRecords {
		d.every = "1d"
		d.everyWhy += fmt.Sprintf("; records arrived at a rate of %.0f million a day", rate/1e6)
	} else {
		d.everyWhy += "; use 1d for a million or more records a day"
	}
}

// eventTime returns the timestamp column that is closest to the records' timestamps, or nil if none
// is close.
func (in *inference) eventTime(d *draft, t *ingest.Trial) (best *column) {
	if i := d.columnOf(d.time); d.time != "" && i >= 0 {
		return d.columns[i]
	}
	least := eventLag
	for i, c := range d.columns {
		values := &t.Rows.Columns[i]
		if c.Type.Kind != schema.Timestamp || 2*values.Nulls >= values.Rows {
			continue
		}
		var lag time.Duration
		for row, r := range t.Records {
			if !values.IsNull(row) {
				lag = max(lag, time.UnixMilli(in.Records[r].Timestamp).Sub(time.UnixMicro(values.Int(row))).Abs())
			}
		}
		if lag < least {
			best, least = c, lag
		}
	}
	return best
}

// recordsADay returns the sample's arrival rate, or 0 if the sample is too small.
func (in *inference) recordsADay() float64 {
	if len(in.Records) < Records/4 {
		return 0
	}
	first, last := in.Records[0].Timestamp, in.Records[0].Timestamp
	for _, r := range in.Records {
		first, last = min(first, r.Timestamp), max(last, r.Timestamp)
	}
	return float64(len(in.Records)) * float64(day.Milliseconds()) / float64(max(last-first, 1000))
}
