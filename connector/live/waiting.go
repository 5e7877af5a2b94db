package live

// Placeholders for the tablets whose logs wait for cold storage.

import (
	"context"
	"encoding/binary"
	"net/http"
	"strings"

	"nyala/connector/catalog"
	"nyala/connector/iceberg"
	"nyala/connector/web"
	"nyala/store/schema"
)

// After a restart, a tablet applies the end of its log again, and a late row among those entries needs cold
// storage. In an outage, nobody knows the rows of that tablet. Failing the load would fail the queries of all
// ranges, and listing the rows that it has so far would hide an acknowledged write.
//
// So the snapshot has a placeholder instead of the tablet's files: a data file whose bounds are the tablet's
// range, and that can never be read. An engine skips it only if the query excludes that range. The placeholder
// has a delete file, which can be read, because engines answer counts, minimums and maximums from the manifests
// if there is none.
const placeholderRows, placeholderBytes = 2, 1 << 20

// checkOpensPlaceholders returns an error if the table needs placeholders, and the client might not notice them.
// ClickHouse counts rows from the manifests even if there are delete files.
func (p *present) checkOpensPlaceholders(r *http.Request) error {
	if len(p.waiting) > 0 && strings.Contains(strings.ToLower(r.UserAgent()), "clickhouse") {
		return errWaiting(p.waiting[0], "ClickHouse cannot read the table: use another engine until cold storage responds")
	}
	return nil
}

// errWaiting is the error of a request that needs a waiting tablet.
func errWaiting(id catalog.TabletID, advice string) error {
	return web.Errorf(http.StatusServiceUnavailable, "cold_unavailable", "a write to tablet %d waits for cold storage, so %s", id, advice)
}

// placeholders lists the placeholders of the waiting tablets, for a version of the schema.
func (s *Server) placeholders(ctx context.Context, p *present, version uint32) (*listing, error) {
	l := &listing{}
	for _, id := range p.waiting {
		t, ok := p.View.Tablet(id)
		if !ok || t.Table != p.Table.ID { // it was dropped or replaced while the others were settled
			continue
		}
		n := name{kind: kindPlaceholder, table: p.Table.ID, version: version, tablet: id, digest: digest{size: placeholderBytes}}
		data := iceberg.File{Path: n.uri(p.bucket), Size: n.size, Rows: placeholderRows}
		data.Columns = []iceberg.Bounds{boundsOf(p.Table.Schema, t)}
		body, err := s.placeholderDeletes(ctx, n)
		if err != nil {
			return nil, err
		}
		n.kind, n.digest = kindPlaceholderDeletes, digestOf(0, body)
		l.Runs = append(l.Runs, data)
		l.Deletes = append(l.Deletes, iceberg.File{Path: n.uri(p.bucket), Size: n.size, Rows: 1, Of: data.Path})
	}
	return l, nil
}

// boundsOf returns a tablet's range. The column of a cold range is a timestamp or a date.
func boundsOf(s *schema.Schema, t *catalog.Tablet) iceberg.Bounds {
	column := s.Columns[s.Range.Column]
	encode := func(value int64) []byte {
		if column.Type.Kind == schema.Date {
			return binary.LittleEndian.AppendUint32(nil, uint32(value))
		}
		return binary.LittleEndian.AppendUint64(nil, uint64(value))
	}
	return iceberg.Bounds{ID: column.ID, Lower: encode(t.Low), Upper: encode(t.High - 1)}
}

// placeholderDeletes generates the delete file of a tablet's placeholder. Any node can do that.
func (s *Server) placeholderDeletes(ctx context.Context, n name) ([]byte, error) {
	encoder, release, err := s.takeEncoder(ctx)
	if err != nil {
		return nil, err
	}
	defer release()
	n.kind, n.digest = kindPlaceholder, digest{size: placeholderBytes}
	return iceberg.PositionDeletesBy(encoder, n.uri(bucketOf(s.reader.Node.Catalog().Cluster)), []uint32{0})
}

// readPlaceholder is read for both kinds of files. The data file fails after the outage too, because a snapshot
// cannot change.
func (s *Server) readPlaceholder(ctx context.Context, n name, b []byte, off int64) error {
	if n.kind == kindPlaceholder {
		return errWaiting(n.tablet, "its range cannot be read: exclude it with a condition on the table's range column, "+
			"or run the query again when cold storage responds")
	}
	body, err := s.placeholderDeletes(ctx, n)
	if err != nil {
		return err
	}
	if digestOf(0, body) != n.digest {
		return errGone
	}
	copy(b, body[min(off, n.size):])
	return nil
}
