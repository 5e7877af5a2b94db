package clocks

// Times of day in reads, while the cluster's timestamps differ from them.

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

// WithTimestamps converts the parameters at and since of a read to timestamps where they are times of
// day. A number is a timestamp already.
func (c *Keeper) WithTimestamps(next func(http.ResponseWriter, *http.Request) error) func(http.ResponseWriter, *http.Request) error {
	return func(w http.ResponseWriter, r *http.Request) error {
		values, err := url.ParseQuery(r.URL.RawQuery)
		if err != nil {
			return next(w, r) // it reports that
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

// timestampText converts a time of day to a timestamp, and returns all other text as it is. "5m ago"
// counts from the cluster's time.
func (c *Keeper) timestampText(text string) (string, error) {
	t, err := where.TimeOf(text, c.Now())
	if err != nil || t <= 0 || !query.IsTimeOfDay(text) {
		return text, nil
	}
	timestamp, ok := c.TimestampAt(t)
	if !ok {
		return text, web.Errorf(http.StatusBadRequest, "history_too_old", "the cluster's timestamps are ahead of its clocks, and this node "+
			"does not know which one it had at %s: pass a later time, or a timestamp in microseconds", timeOfDay(catalog.Micros(t)).Format(time.RFC3339))
	}
	return strconv.FormatInt(timestamp, 10), nil
}
