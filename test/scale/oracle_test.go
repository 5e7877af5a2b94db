//go:build external

package scale

import (
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"math"
	"net/http"
	"net/url"
	"strconv"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/ipc"
	"github.com/cespare/xxhash/v2"

	"nyala/test/internal/rig"
)

// workload generates records, and knows the rows that they leave. Each table has the column user.
type workload interface {
	generator
	// expected returns the digest of the live rows.
	expected() digest
	// probe returns the key that a random number selects, and its row's user, or absent.
	probe(random int64) (k key, user int64)
}

type generator interface {
	// generate writes record i. It is called once for each, in order within a partition.
	generate(r *record, i int64)
}

type key map[string]any

const absent = -1

// digest summarizes rows in any order. A row's hash depends on all its values and their order.
type digest struct{ rows, sum uint64 }

func (d *digest) add(hash uint64) { d.rows, d.sum = d.rows+1, d.sum+hash }

// mix is SplitMix64, which maps different numbers to different results.
func mix(x uint64) uint64 {
	x += 0x9e3779b97f4a7c15
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}

// noise returns number i of one of 16 random sequences. It is not negative.
func noise(i, sequence int64) int64 { return int64(mix(uint64(i<<4|sequence)) >> 1) }

// record builds a JSON object and the hash of its row. Add the fields in the order of the columns.
type record struct {
	text []byte
	hash uint64
}

func (r *record) field(name string, cell uint64) []byte {
	r.hash = mix(r.hash ^ cell)
	return append(append(append(r.text, ',', '"'), name...), '"', ':')
}

// nulls leaves out this many columns.
func (r *record) nulls(columns int64) { r.hash += uint64(columns) }

func (r *record) integer(name string, v int64) {
	r.text = strconv.AppendInt(r.field(name, uint64(v)), v, 10)
}

func (r *record) timestamp(name string, millis int64) {
	r.text = strconv.AppendInt(r.field(name, uint64(millis*1000)), millis, 10)
}

func (r *record) hundredths(name string, v int64) {
	r.text = strconv.AppendInt(r.field(name, math.Float64bits(float64(v)/100)), v/100, 10)
	r.text = append(r.text, '.', byte('0'+v/10%10), byte('0'+v%10))
}

func (r *record) quoted(name string, v []byte) {
	r.text = append(append(append(r.field(name, xxhash.Sum64(v)), '"'), v...), '"')
}

func (r *record) binary(name string, v []byte) {
	r.text = append(base64.StdEncoding.AppendEncode(append(r.field(name, xxhash.Sum64(v)), '"'), v), '"')
}

func (r *record) uuid(name string, v [16]byte) {
	r.text = append(hex.AppendEncode(append(r.field(name, xxhash.Sum64(v[:])), '"'), v[:]), '"')
}

func (r *record) finish() []byte {
	r.text[0] = '{' // instead of the first comma
	r.text = append(r.text, '}')
	return r.text
}

// checkRows compares the table with the workload. It retries failed reads, but not wrong results.
func (r *run) checkRows() {
	var got digest
	if r.eventually("the table is scanned", func() (err error) { got, err = r.scan(); return err }) {
		want := r.workload.expected()
		r.check(got == want, "%d rows with checksum %016x, want %d with %016x", got.rows, got.sum, want.rows, want.sum)
	}
	r.checkGets(200)
}

// eachBatch visits the rows of a table.
func (r *run) eachBatch(table string, visit func(arrow.RecordBatch) error) error {
	return r.eachBatchOf(table, url.Values{}, visit)
}

func (r *run) eachBatchOf(table string, query url.Values, visit func(arrow.RecordBatch) error) error {
	query.Set("format", "arrow")
	response, err := r.client().Do(r.t.Context(), http.MethodGet, "/api/v1/tables/"+table+"/rows", query, nil)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	reader, err := ipc.NewReader(response.Body)
	if err != nil {
		return err
	}
	return drain(reader, visit)
}

func drain(reader array.RecordReader, visit func(arrow.RecordBatch) error) error {
	defer reader.Release()
	for reader.Next() {
		if err := visit(reader.RecordBatch()); err != nil {
			return err
		}
	}
	return reader.Err()
}

func (r *run) scan() (d digest, err error) {
	err = r.eachBatch("t", func(b arrow.RecordBatch) error {
		rig.Check(r.t, d.addBatch(b))
		return nil
	})
	return d, err
}

func (d *digest) addBatch(b arrow.RecordBatch) error {
	hashes := make([]uint64, b.NumRows())
	for _, column := range b.Columns() {
		cell, nulls := cells(column), column.NullN() > 0
		if cell == nil {
			return fmt.Errorf("unexpected column of type %s", column.DataType())
		}
		for i := range hashes {
			if nulls && column.IsNull(i) {
				hashes[i]++
			} else {
				hashes[i] = mix(hashes[i] ^ cell(i))
			}
		}
	}
	for _, hash := range hashes {
		d.add(hash)
	}
	return nil
}

// cells returns a column's values as record hashes them, or nil for a type that it does not write.
func cells(column arrow.Array) func(int) uint64 {
	switch c := column.(type) {
	case *array.Int64:
		return func(i int) uint64 { return uint64(c.Value(i)) }
	case *array.Timestamp:
		return func(i int) uint64 { return uint64(c.Value(i)) }
	case *array.Float64:
		return func(i int) uint64 { return math.Float64bits(c.Value(i)) }
	case *array.String:
		return func(i int) uint64 { return xxhash.Sum64String(c.Value(i)) }
	case *array.Binary:
		return func(i int) uint64 { return xxhash.Sum64(c.Value(i)) }
	case *array.FixedSizeBinary:
		return func(i int) uint64 { return xxhash.Sum64(c.Value(i)) }
	case array.ExtensionArray:
		return cells(c.Storage())
	}
	return nil
}

func (r *run) checkGets(count int64) {
	for i := range count {
		k, want := r.workload.probe(noise(i, 15))
		var got int64
		r.await("a get", func() (err error) { got, err = r.get(k); return err })
		if got != want {
			r.check(false, "get %v: user %d, want %d", k, got, want)
			return
		}
	}
	r.check(true, "%d sampled gets", count)
}

func (r *run) get(k key, columns ...string) (user int64, err error) {
	body := map[string]any{"keys": []key{k}}
	if columns != nil {
		body["columns"] = columns
	}
	response, err := r.client().Do(r.t.Context(), http.MethodPost, "/api/v1/tables/t/get", nil, body)
	if err != nil {
		return 0, err
	}
	defer response.Body.Close()
	var out struct{ Rows [1]*struct{ User int64 } }
	if err := json.NewDecoder(response.Body).Decode(&out); err != nil || out.Rows[0] == nil {
		return absent, err
	}
	return out.Rows[0].User, nil
}

// replicasAgree returns nil if the replicas of each tablet have the same files. A scan reads only one.
func (r *run) replicasAgree() error {
	s, err := r.status()
	for _, tablet := range s.Tablets {
		if tablet.Table != "t" {
			continue
		}
		for _, replica := range tablet.Replicas {
			first := tablet.Replicas[0]
			if len(tablet.Replicas) != len(r.Nodes) || replica.Hash == "" || replica.Hash != first.Hash || replica.Rows != first.Rows {
				return fmt.Errorf("tablet %s has the replicas %+v", tablet.ID, tablet.Replicas)
			}
		}
	}
	return err
}

func (r *run) hasExpectedCount() error {
	var got uint64
	err := r.client().Get(r.t.Context(), "/api/v1/tables/t/rows", url.Values{"count": {"true"}}, &got)
	if want := r.workload.expected().rows; err == nil && got != want {
		return fmt.Errorf("the table has %d rows, want %d", got, want)
	}
	return err
}
