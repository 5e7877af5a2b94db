package ingest

// Finds the rows whose life a dead letter may extend when it is replayed.

import (
	"context"
	"slices"
	"time"

	"nyala/ingest/decode"
	"nyala/offsets"
	"nyala/store/batch"
	"nyala/store/schema"
)

// RefreshProbe reads only the primary key and the expiry column of dead letters, under the settings that a
// replay would use. It is not safe for concurrent use.
type RefreshProbe struct {
	versions *SettingsVersions
	time     int             // the position of the expiry column
	decoders []*probeDecoder // first with that column, and then without it, in case that it is the error
}

// NewRefreshProbe creates the probe of a connector, whose table's rows expire by a column.
func NewRefreshProbe(o Options, versions *SettingsVersions, column schema.ColumnID) *RefreshProbe {
	v := &versions.Each[len(versions.Each)-1]
	p := &RefreshProbe{versions: versions, time: v.Schema.PositionOf(column)}
	for _, columns := range [][]int{append(slices.Clone(v.Schema.Key), p.time), v.Schema.Key} {
		if d := newProbeDecoder(v, o.Kafka.Registry, columns); d != nil {
			p.decoders = append(p.decoders, d)
		}
	}
	return p
}

// Keys visits the encoded primary key of each row that a dead letter may refresh, perhaps several times.
// complete is false if a key cannot be read. It fails without the registry.
func (p *RefreshProbe) Keys(ctx context.Context, source offsets.Source, l *DeadLetter, visit func(key []byte)) (complete bool, _ error) {
	r, err := l.record()
	if err != nil {
		return false, nil
	}
	then, _ := p.versions.at(source, l.Offset)
	mayBeRenamed := p.versions.Each[max(then, 0)].Settings.RefuseUnknownFields // the unknown field may be the time
	for _, d := range p.decoders {
		if mayBeRenamed && d != p.decoders[len(p.decoders)-1] {
			continue
		}
		if r.OffsetBase, _, err = p.versions.offsetBase(d.offsetUse, source, l.Offset); err != nil {
			continue
		}
		for err = p.read(d, r, visit); err == decode.ErrWait; err = p.read(d, r, visit) {
			if err := awaitBriefly(ctx, d.schemas.Waiting(time.UnixMicro(l.Timestamp))); err != nil {
				return false, err
			}
		}
		if err == nil || d.source.foreign {
			return true, nil
		}
	}
	return l.Value == nil, nil // a tombstone refreshes nothing
}

// read is Keys with one decoder. The error says that some row could not be read.
func (p *RefreshProbe) read(d *probeDecoder, r decode.Record, visit func(key []byte)) (unread error) {
	keys := batch.NewKeys(d.table)
	readsTime := slices.Contains(d.columns, p.time)
	for op, err := range d.elements(&r) {
		row := d.rows.View()
		writes := err == nil && row.Rows > 0 && op != batch.Delete
		if writes && !(readsTime && row.Columns[p.time].IsKept(0)) {
			keys.Append(&row, 0, 1)
			visit(keys.At(keys.Len() - 1))
		}
		d.rows.Reset()
		if err != nil && err != decode.ErrNoRow && unread != decode.ErrWait {
			unread = err
		}
	}
	return unread
}
