package clocks

// Converts wall-clock times in reads while the cluster's timestamps differ from the wall clock.

import (
	"net/http"
	"net/url"
	"strconv"
	"time"

	"nyala/connector/catalog"
	"nyala/connector/read/query"
	"nyala/connector/web"
	"nyala/store/where"
)

// WithTimestamps converts a read's at and since parameters from wall-clock times to timestamps. A
// number is already a timestamp.
func (c *Keeper) WithTimestamps(next func(http.ResponseWriter, *http.Request) error) func(http.ResponseWriter, *http.Request) error {
	return func(w http.ResponseWriter, r *http.Request) error {
		values, err := url.ParseQuery(r.URL.RawQuery)
		if err != nil {
			return next(w, r) // next reports the error
		}
		for _, key := range []string{"at", "since"} {
			if len(values[key]) != 1 {
				continue
			}
			text, err := c.timestampText(values.Get(key))
			if err != nil && key == "at" { // an earlier since only repeats rows
				return err
			}
			if text != values.Get(key) {
				values.Set(key, text)
				r = r.Clone(r.Context())
				r.URL.RawQuery = values.Encode()
			}
		}
		return next(w, r)
	}
}

// timestampText converts a wall-clock time to a timestamp, and returns any other text unchanged.
// "5m ago" is relative to the cluster's time.
func (c *Keeper) timestampText(text string) (string, error) {
	t, err := where.TimeOf(text, c.Now())
	if err != nil || t <= 0 || !query.IsTimeOfDay(text) {
		return text, nil
	}
	timestamp, ok := c.TimestampAt(t)
	if !ok {
		return text, web.Errorf(http.StatusBadRequest, "history_too_old", "the cluster's timestamps are ahead of its clocks, and this "+
			"node does not know the timestamp at %s: pass a later time, or a timestamp in microseconds",
			timeOfDay(catalog.Micros(t)).Format(time.RFC3339))
	}
	return strconv.FormatInt(timestamp, 10), nil
}
