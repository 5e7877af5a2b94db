package backup

// The snapshot: a catalog and pinned tablets that fit together.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"nyala/connector/catalog"
	"nyala/connector/internal/job/vault"
	"nyala/internal/wait"
	"nyala/offsets"
	"nyala/store/schema"
)

const (
	snapshotAttempts = 12
	snapshotLimit    = 2 * time.Minute // no attempt starts later
	holdLimit        = 15 * time.Second
	pinsAtOnce       = 16
)

var errWritten = errors.New("direct writes did not pause")

// snapshot is what a backup contains. Ingestion continues while it is taken:
//
//  1. The checkpoints and the list of tablets are read together. Later checkpoints would vouch for
//     rows that a pinned tablet lacks, or that are in a tablet that is not listed.
//  2. The tablets are flushed and pinned: first the users', then the claims, then the dead letters.
//     These are written in the opposite order, so none lacks its cause.
//  3. The catalog is read again. The snapshot is discarded if a tablet may have rows that the first
//     reading does not explain.
type snapshot struct {
	view       *catalog.Snapshot
	later      *catalog.Snapshot // read after the tablets were pinned
	connectors []catalog.SavedConnector
	time       time.Time
	at         catalog.Micros
	tablets    []*part
}

// part is one tablet of a snapshot. Its Node is "" if the vault has it already, or if its table is left out.
type part struct {
	*catalog.Tablet
	pinned
	held map[offsets.Source]int64 // its ledger; set by manifest
}

// takeSnapshot takes snapshots until one is valid. It holds direct writes back only after an
// attempt that failed because of them. That attempt has flushed all tablets, so the hold is short,
// and a tablet without a quorum cannot block the writes to others.
func (b *run) takeSnapshot(ctx context.Context) (c *snapshot, err error) {
	held, began, pauses := false, time.Now(), wait.Doubling(100*time.Millisecond, 5*time.Second)
	hold := func(on bool) {
		if on || held {
			b.holdWrites(ctx, on)
		}
		held = on
	}
	defer hold(false)
	for attempt := 1; ; attempt++ {
		if c, err = b.trySnapshot(ctx); err == nil || attempt == snapshotAttempts || time.Since(began) > snapshotLimit {
			return c, err
		}
		hold(errors.Is(err, errWritten))
		if !held && !wait.Sleep(ctx, pauses.NextBackOff()) {
			return nil, err
		}
	}
}

// holdWrites starts or ends the hold. It may fail: the snapshot is checked anyway, and a hold
// expires.
func (b *run) holdWrites(ctx context.Context, on bool) {
	var command catalog.HoldWrites
	if on {
		command.For = holdLimit
	}
	ctx, cancel := context.WithTimeout(ctx, b.System.Timeout())
	defer cancel()
	_, _ = b.System.Propose(ctx, command)
}

func (b *run) trySnapshot(ctx context.Context) (*snapshot, error) {
	c, err := b.readCatalog(ctx)
	if err != nil {
		return nil, err
	}
	if err := c.explains(c); err != nil { // a change is pending
		return nil, err
	}
	b.reached("backup.listed")
	for _, parts := range phases(c.view) {
		err := each(ctx, parts, pinsAtOnce, func(ctx context.Context, p *part) (err error) {
			if b.reuse(p) || b.isLeftOut(p) {
				return nil
			}
			p.pinned, err = b.pin(ctx, c.view, p.Tablet)
			if err != nil && b.leaveOut(p, b.pinDamage(p)) {
				return nil
			}
			return err
		})
		if err != nil {
			return nil, err
		}
		c.tablets = append(c.tablets, parts...)
	}
	b.reached("backup.pinned")
	later, err := b.readCatalog(ctx)
	if err != nil {
		return nil, err
	}
	c.later = later.view
	return c, c.explains(later)
}

func (b *run) readCatalog(ctx context.Context) (*snapshot, error) {
	c := &snapshot{time: b.Clocks.Now(), at: catalog.Micros(b.System.Now().UnixMicro())}
	if _, err := Latest(ctx, b.Host); err != nil {
		return nil, err
	}
	c.at = max(c.at, b.System.Catalog.Clock()) // a follower may not have applied the barrier yet
	c.view, c.connectors = b.System.Catalog.Saved()
	return c, nil
}

// phases lists the tablets in the order in which they are pinned.
func phases(view *catalog.Snapshot) (parts [3][]*part) {
	order := map[string]int{schema.ReplaysTable: 1, schema.DeadLettersTable: 2, schema.GapsTable: 2}
	for _, t := range view.WithoutDropped().Tablets {
		if table, ok := view.TableByID(t.Table); ok && !catalog.IsHidden(table.Name) {
			parts[order[table.Name]] = append(parts[order[table.Name]], &part{Tablet: t})
		}
	}
	return parts
}

// explains returns an error if, by a later reading of the catalog, tablets may have records that
// this one would decide differently, or writes that it has not numbered.
func (c *snapshot) explains(later *snapshot) (written error) {
	if later.view.Format != c.view.Format { // an older cluster would accept the backup, and fail on its tablets
		return errors.New("the data format is being raised")
	}
	if !slices.EqualFunc(c.connectors, later.connectors, sameVerdicts) {
		return errors.New("the settings or partitions of a connector are being changed")
	}
	for _, t := range c.view.Tables {
		switch now, ok := later.view.TableByID(t.ID); {
		case catalog.IsHidden(t.Name):
		case !ok || now.Floor != t.Floor || len(now.Refused) != len(t.Refused):
			return fmt.Errorf("the ranges of table %s are being changed", t.Name)
		case now.Newest().Version != t.Schema.Version:
			return fmt.Errorf("the columns of table %s are being changed", t.Name)
		case !slices.EqualFunc(t.Writers, now.Writers, sameWrites), t.Provenance.Puts != now.Provenance.Puts:
			written = errWritten
		}
	}
	return written
}

// sameVerdicts also compares the sources, because a new one could start at another offset next time.
func sameVerdicts(k, later catalog.SavedConnector) bool {
	sameVersion := later.Coming == nil && k.InForce().Version == later.InForce().Version
	return k.Name == later.Name && sameVersion && len(k.Read) == len(later.Read)
}

func sameWrites(a, b catalog.Writer) bool {
	return a.Name == b.Name && a.Deleted == b.Deleted && slices.Equal(a.Writes, b.Writes)
}

// manifest describes the snapshot, without the definition.
func (c *snapshot) manifest() (*vault.Manifest, error) {
	m := &vault.Manifest{ID: vault.NewID(c.view.Cluster, c.time), Format: c.view.Format, Cluster: c.view.Cluster, At: c.at}
	m.Purged, m.Exports = map[string]catalog.Micros{}, map[string][]catalog.Export{}
	written := c.at
	for _, p := range c.tablets {
		written = max(written, catalog.Micros(p.Image.Last))
	}
	for _, t := range c.view.Tables {
		saved := *t
		if !catalog.IsHidden(t.Name) {
			saved.Dropped, saved.Archives = nil, nil
			if later, ok := c.later.TableByID(t.ID); ok {
				saved.Expired = c.later.ExpiredBy(later, written) // expiry continues during a backup
			}
			if p, ok := c.view.LastPurge(t.Name); ok {
				m.Purged[t.Name] = p.At
			}
			if exports := c.view.ExportsOf(t); exports != nil {
				m.Exports[t.Name] = exports
			}
			m.Tables = append(m.Tables, saved)
		}
	}
	held := map[offsets.Source]int64{}
	for _, t := range c.view.Tables {
		t.RaiseToSleepLedger(held)
	}
	for _, p := range c.tablets {
		m.Tablets = append(m.Tablets, p.saved())
		if p.Node == "" { // the checkpoints or SleepLedger cover a sleeping tablet
			continue
		}
		ledger, err := offsets.ParseLedger(p.Ledger)
		if err != nil {
			return nil, err
		}
		p.held = maps.Collect(ledger.All())
		for s, next := range p.held {
			held[s] = max(held[s], next)
		}
	}
	slices.SortFunc(m.Tablets, func(a, b catalog.SavedTablet) int { return cmp.Compare(a.ID, b.ID) })
	for _, k := range c.connectors {
		for i, span := range k.Read {
			k.Read[i].Limit = max(span.Next, held[span.Source(k.Name).InRun(k.Run)])
		}
		k.ReplaceSecrets(m.Fingerprint)
		m.Connectors = append(m.Connectors, k)
	}
	return m, nil
}

func (p *part) saved() catalog.SavedTablet {
	t := catalog.Tablet{ID: p.ID, Table: p.Table, Bucket: p.Bucket, Low: p.Low, High: p.High, Schema: p.Schema, Wakes: p.Wakes,
		Replaces: p.Replaces}
	if p.Asleep != nil && p.Asleep.Closed == p.Image.Closed { // otherwise it was woken before it was pinned
		t.Asleep = p.Asleep
	}
	return catalog.SavedTablet{Tablet: t, Image: p.Image}
}
