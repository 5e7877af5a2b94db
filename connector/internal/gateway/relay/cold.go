package relay

// The limit on the bytes that a statement reads from cold storage.

import (
	"net/http"
	"net/url"
	"strconv"

	"github.com/dustin/go-humanize"

	"nyala/connector/api"
	"nyala/connector/internal/gateway/sqlstate"
)

// chargeCold adds the cold bytes of a response to those of the statement, before they are passed on. It returns
// an error if that exceeds the limit.
//
// The proxy counts them, because it serves one statement at a time, through any node. A node's own requests to
// cold storage belong to no statement: their blocks are cached and shared.
func (p *Proxy) chargeCold(res *http.Response) error {
	bytes, _ := strconv.ParseInt(res.Header.Get(api.ColdBytesHeader), 10, 64) // 0 without the header
	limit := p.cluster.ColdBytesMax
	if limit == 0 || bytes == 0 {
		return nil
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.mu.coldBytes += bytes
	if p.mu.coldBytes <= limit {
		return nil
	}
	table, _ := url.QueryUnescape(res.Header.Get(api.TableHeader)) // the node has escaped both
	column, _ := url.QueryUnescape(res.Header.Get(api.RangeColumnHeader))
	return sqlstate.Errorf(sqlstate.ProgramLimitExceeded, "the statement reads more than %s from cold storage: select fewer old ranges "+
		"of table %s with a condition on its range column %q, or raise the gateway's --max-cold-bytes",
		humanize.IBytes(uint64(limit)), table, column)
}
