package read

// Limits the bytes that one read takes from cold storage.

import (
	"net/http"
	"net/url"
	"strconv"
	"sync/atomic"

	"nyala/connector/api"
	"nyala/connector/web"
)

const codeTooManyColdBytes = "too_many_cold_bytes"

// coldLimit implements query.Request.ColdBytesMax. Each tablet adds an upper estimate before it reads a
// page. Another node gets all that is left, so those that run at the same time may exceed the limit
// together before the read fails. A nil coldLimit allows everything.
type coldLimit struct {
	bytesMax int64
	used     atomic.Int64
}

func newColdLimit(bytesMax int64) *coldLimit {
	if bytesMax <= 0 {
		return nil
	}
	return &coldLimit{bytesMax: bytesMax}
}

// spend counts bytes that are about to be read, and fails if they exceed the limit.
func (l *coldLimit) spend(bytes int64) error {
	if used := l.used.Add(bytes); bytes > 0 && used > l.bytesMax {
		return web.Errorf(http.StatusBadRequest, codeTooManyColdBytes,
			"the read needs more than its limit of bytes from cold storage: select fewer columns or a shorter time")
	}
	return nil
}

// addParameter passes what is left to another node.
func (l *coldLimit) addParameter(values url.Values) {
	if l != nil {
		values.Set("cold_bytes_max", strconv.FormatInt(max(0, l.bytesMax-l.used.Load()), 10))
	}
}

// requestedColdLimit reads what addParameter wrote.
func requestedColdLimit(values url.Values) (*coldLimit, error) {
	if !values.Has("cold_bytes_max") {
		return nil, nil
	}
	text := values.Get("cold_bytes_max")
	bytesMax, err := strconv.ParseInt(text, 10, 64)
	if err != nil || bytesMax < 0 {
		return nil, web.BadRequest("cold_bytes_max %q: want a number of bytes", text)
	}
	return &coldLimit{bytesMax: bytesMax}, nil
}

// report tells the node that has set the limit how much of it this node has used.
func (l *coldLimit) report(w http.ResponseWriter) {
	if l != nil {
		w.Header().Set(api.ColdBytesHeader, strconv.FormatInt(l.used.Load(), 10))
	}
}

// spendReported counts what another node reports for a tablet. Without a report, a
// tablet with cold files counts as too much.
func (l *coldLimit) spendReported(header http.Header, mayBeCold bool) error {
	if l == nil {
		return nil
	}
	bytes, err := strconv.ParseInt(header.Get(api.ColdBytesHeader), 10, 64)
	if err != nil && mayBeCold {
		l.used.Store(l.bytesMax)
		bytes = 1
	}
	return l.spend(bytes)
}
