package store

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"

	"nyala/offsets"
	"nyala/store/batch"
	"nyala/store/schema"
)

func (m *model) visible(at Timestamp, columns int, where *modelWhere) string {
	var out []string
	for _, v := range m.versions {
		if v.insertTime <= at && (v.deletion == 0 || v.deletion > at) && where.holds(v) {
			text := fmt.Sprint(v.writerOf(2).value)
			if v.writerOf(2).value%3 == 0 {
				text = "NULL"
			}
			out = append(out, fmt.Sprintf("%s=%d/%s%s", v.key, v.writerOf(1).value, text, extras(v, columns)))
		}
	}
	slices.Sort(out)
	return fmt.Sprint(out)
}

func (m *model) check(r *modelReplica) {
	if r.applied == 0 || m.fault != nil {
		return
	}
	h := m.at[r.applied-1]
	defer m.checkParts(r, h) // last, because a scan produces clearer failures
	var lowest Timestamp = 995
	for at := max(h.horizon, lowest); at <= h.last; at++ {
		ordered := m.rng.IntN(2) == 0
		where, o := m.where(h.schema)
		o.At, o.Ordered, o.Memory = at, ordered, int64(at%3)*3000
		o.Columns = append([]schema.ColumnID{9, 1, 7}, extraIDs(h.schema)...)
		got, err := m.scan(r.tablet, o, ordered)
		if want := m.visible(at, h.schema, where); err != nil || got != want {
			m.failf("replica at %d (durable %d), scan at %d: got %s %v, want %s", r.applied, r.durable, at, got, err, want)
			return
		}
		if at%8 == 0 || at == h.last { // all would double the time of the test
			m.checkPieces(r, h, o, got)
		}
	}
	m.checkOldReader(r, h)
	m.checkNested(r)
	if _, err := r.tablet.Scan(ScanOptions{At: h.last + 1}); !errors.Is(err, ErrNotYet) {
		m.failf("scan above the last timestamp: %v", err)
	}
	if h.horizon > 1 {
		if _, err := r.tablet.Scan(ScanOptions{At: h.horizon - 1}); !errors.Is(err, ErrTooOld) {
			m.failf("scan below the horizon: %v", err)
		}
	}
	got := maps.Collect(r.tablet.Ledger().All())
	want := maps.Clone(h.ledger)
	maps.DeleteFunc(want, func(s offsets.Source, n int64) bool { _, ok := got[s]; return n == 0 && !ok })
	maps.DeleteFunc(got, func(s offsets.Source, n int64) bool { _, ok := want[s]; return n == 0 && !ok })
	if !maps.Equal(got, want) {
		m.failf("ledger at %d: got %v, want %v", r.applied, got, want)
	}
}

func (m *model) scan(t *Tablet, o ScanOptions, ordered bool) (string, error) {
	s, err := t.Scan(o)
	if err != nil {
		return "", err
	}
	defer s.Close()
	return modelText(func() (*batch.Batch, error) { return tryThenNext(s) }, ordered)
}

func tryThenNext(s *Scanner) (*batch.Batch, error) {
	if b, ok, err := s.TryNext(); ok {
		return b, err
	}
	return s.Next()
}

func modelText(next func() (*batch.Batch, error), ordered bool) (string, error) {
	var out []string
	for {
		b, err := next()
		if err == io.EOF {
			break
		}
		if err != nil {
			return "", err
		}
		for i := range b.Rows {
			out = append(out, modelRowText(b, i))
		}
	}
	if ordered && !slices.IsSorted(out) {
		return "", fmt.Errorf("not in order: %v", out)
	}
	slices.Sort(out)
	return fmt.Sprint(out), nil
}

func modelRowText(b *batch.Batch, i int) string {
	key := string(b.Columns[1].Value(i).Bytes)
	if b.Columns[1].Type.Kind != schema.String {
		key = string(rune(b.Columns[1].Int(i)))
	}
	text := schema.AppendText(nil, b.Columns[0].Type, b.Columns[0].Value(i))
	row := fmt.Sprintf("%s=%d/%s", key, b.Columns[2].Int(i), text)
	for _, c := range b.Columns[3:] {
		row += "/" + string(schema.AppendText(nil, c.Type, c.Value(i)))
	}
	return row
}

// checkDurable checks the durable position against the log, and the manifest against other
// replicas' manifests at that index.
func (m *model) checkDurable(r *modelReplica) {
	d := r.tablet.Durable()
	want := Durable{Index: d.Index}
	for _, e := range m.log[:d.Index] {
		want.Term = e.Term
		if e.Membership {
			want.Members, want.MembersIndex = e.Data, e.Index
		}
	}
	if d.Term != want.Term || d.MembersIndex != want.MembersIndex || !bytes.Equal(d.Members, want.Members) {
		m.failf("durable: got %+v, want %+v", d, want)
	}
	body := r.tablet.mu.manifestBody()
	at := [2]uint64{d.Index, r.tablet.mu.committed}
	if first, ok := m.manifests[at]; ok && !bytes.Equal(first, body) {
		m.failf("manifests differ:\n%s%s", DumpManifest(first), DumpManifest(body))
	}
	m.manifests[at] = body
}
