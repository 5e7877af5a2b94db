package live

// The names of the bucket and of its objects.

import (
	"fmt"
	"regexp"
	"strings"

	"github.com/cespare/xxhash/v2"

	"nyala/connector/catalog"
	"nyala/store"
)

// bucketPrefix begins the name of every cluster's bucket, and no other route of a node.
const bucketPrefix = "nyala-"

var notInBuckets = regexp.MustCompile(`[^a-z0-9]+`)

// bucketOf is a name of this cluster alone: DuckDB chooses the endpoint by the bucket.
func bucketOf(c catalog.Cluster) string {
	name := notInBuckets.ReplaceAllString(strings.ToLower(c.Name), "")
	return fmt.Sprintf("%s%.24s%08x", bucketPrefix, name+"-", uint32(xxhash.Sum64String(c.ID)))
}

// digest identifies bytes. Of a DiskRowSet the hash covers the tail, and the PartID the pages.
type digest struct {
	size int64
	hash uint64
}

func digestOf(stored int64, made []byte) digest {
	return digest{stored + int64(len(made)), xxhash.Sum64(made)}
}

// kind is the form of a name, for fmt. It begins with the table's id and has its schema's version.
type kind string

const (
	kindRowSet        kind = "%d/data/v%d-%d-rowset-%d-%x-%d-%x.parquet"
	kindRun           kind = "%d/data/v%d-%d-run-%d-%d-%d-%x.parquet"
	kindRowSetDeletes kind = "%d/deletes/v%d-%d-rowset-%d-%x-%d-%x-at-%d-%d-%x.parquet"
	kindRunDeletes    kind = "%d/deletes/v%d-%d-run-%d-%d-%d-%x-at-%d-%d-%x.parquet"
	kindAvro          kind = "%d/metadata/%d-%d-%d-%x.avro" // a manifest or a manifest list
	kindMetadata      kind = "%d/metadata/%d-%d-%d-%x.metadata.json"
	kindTicket        kind = "%d/metadata/%d-%d-ticket-%x-%d.avro"
)

var kinds = []kind{kindRowSet, kindRun, kindRowSetDeletes, kindRunDeletes, kindAvro, kindMetadata, kindTicket}

// name is the key of an object in the bucket.
type name struct {
	kind    kind
	table   catalog.TableID
	version uint32           // of the table's schema
	tablet  catalog.TabletID // 0: the object is of the whole table
	part    store.PartID
	of      digest // of a delete file: that of its data file
	at      int64  // the instant of a delete file or a snapshot
	ticket  ticket
	digest
}

// fields lists what the name's kind has places for.
func (n *name) fields() []any {
	all := []any{(*uint64)(&n.table), &n.version}
	switch n.kind {
	case kindTicket:
		return append(all, &n.at, &n.ticket.process, &n.ticket.number)
	case kindRowSet, kindRowSetDeletes:
		all = append(all, (*uint64)(&n.tablet), &n.part.RowSet, &n.part.Hash)
	case kindRun, kindRunDeletes:
		all = append(all, (*uint64)(&n.tablet), &n.part.First, &n.part.Last)
	default:
		all = append(all, &n.at)
	}
	if n.isDeletes() {
		all = append(all, &n.of.size, &n.of.hash, &n.at)
	}
	return append(all, &n.size, &n.hash)
}

func (n name) String() string {
	values := n.fields()
	for i, field := range values {
		switch p := field.(type) {
		case *uint32:
			values[i] = *p
		case *uint64:
			values[i] = *p
		case *int64:
			values[i] = *p
		}
	}
	return fmt.Sprintf(string(n.kind), values...)
}

// parseName reads what String has written.
func parseName(key string) (name, bool) {
	for _, k := range kinds {
		n := name{kind: k}
		if _, err := fmt.Sscanf(key, string(k), n.fields()...); err == nil && n.String() == key {
			return n, n.size > 0 || k == kindTicket
		}
	}
	return name{}, false
}

func (n name) uri(bucket string) string { return "s3://" + bucket + "/" + n.String() }

func (n name) isDeletes() bool { return n.kind == kindRowSetDeletes || n.kind == kindRunDeletes }

// withPart names a data file of the tablet that n names.
func (n name) withPart(part store.PartID, d digest) name {
	out := name{kind: kindRun, table: n.table, version: n.version, tablet: n.tablet, part: part, digest: d}
	if part.RowSet != 0 {
		out.kind = kindRowSet
	}
	return out
}

// deletes names the delete file of a data file, without its digest.
func (n name) deletes(at int64) name {
	if n.kind = kindRunDeletes; n.part.RowSet != 0 {
		n.kind = kindRowSetDeletes
	}
	n.of, n.at, n.digest = n.digest, at, digest{}
	return n
}
