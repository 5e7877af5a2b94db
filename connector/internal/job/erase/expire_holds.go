package erase

// The rows that do not expire yet, because a dead letter may refresh them.

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"nyala/configs"
	"nyala/connector/catalog"
	"nyala/connector/control"
	"nyala/connector/internal/job"
	"nyala/connector/internal/job/replay"
	"nyala/ingest"
	"nyala/internal/wait"
	"nyala/store/schema"
)

// heldKeysMax bounds the memory of a pass to about 10 MiB. A dead letter with a further key holds the entire
// table, for as long as it would have held its row.
const heldKeysMax = 400_000

// heldRows is what the dead letters of a table hold during one pass.
type heldRows struct {
	catalog.AwaitedLetters
	// keys has the hashes of encoded primary keys. A collision only keeps another row for a while.
	keys map[uint64]struct{}
}

func (h *heldRows) has(key []byte) bool {
	_, held := h.keys[schema.HashBytes(key)]
	return held
}

// readHolds reads the dead letters that await their replay. It runs before any row is read, so a replay
// that it counts as finished has already refreshed its rows.
func (p *expiryPass) readHolds(ctx context.Context, a *job.Attempt) error {
	config, err := p.Definition.Active(a.View)
	if err != nil {
		return err
	}
	p.held.keys = map[uint64]struct{}{}
	for _, k := range config.Refreshing(p.table.Name) {
		if err := p.readHoldsOf(ctx, a, k, config.TableOf(k).Expire); err != nil {
			return fmt.Errorf("the dead letters of connector %s: %w", k.Name, err)
		}
	}
	p.held.Keys = int64(len(p.held.keys))
	return nil
}

func (p *expiryPass) readHoldsOf(ctx context.Context, a *job.Attempt, k configs.Connector, rule configs.Expire) error {
	known, ok := a.View.Connector(k.Name)
	ofRow, ofTable := rule.Holds()
	if !ok || ofRow == 0 && ofTable == 0 {
		return nil
	}
	var probe *ingest.RefreshProbe
	now := p.note.AsOf
	return p.Replayer.EachAwaiting(ctx, k.Name, now-micros(max(ofRow, ofTable)), func(l replay.Awaiting) error {
		a.Alive()
		if probe == nil {
			o, err := p.OptionsOf(k)
			if err != nil {
				return err
			}
			probe = ingest.NewRefreshProbe(o, control.SettingsVersions(known, p.table), p.table.Expire.Column)
		}
		rowUntil, tableUntil := l.Stored+micros(ofRow), l.Stored+micros(ofTable)
		tooMany := false
		complete, err := probe.Keys(ctx, l.Source, l.DeadLetter, func(key []byte) {
			if ofRow > 0 && rowUntil > now {
				tooMany = !p.held.addKey(l, key, rowUntil) || tooMany
			}
		})
		if tooMany {
			p.held.addKeyless(l, rowUntil)
		} else if !complete && ofTable > 0 && tableUntil > now {
			p.held.addKeyless(l, tableUntil)
		}
		return err
	})
}

// restAfterHolds delays the next pass, so that a flood of dead letters takes at most a quarter of a core,
// although each pass reads them all.
func (p *expiryPass) restAfterHolds(ctx context.Context, a *job.Attempt, took time.Duration) {
	for left := 3 * took; p.held.Since != 0 && left > 0 && wait.Sleep(ctx, min(left, time.Second)); left -= time.Second {
		a.Alive()
	}
}

func micros(d time.Duration) catalog.Micros { return catalog.Micros(d.Microseconds()) }

// addKey holds one row until a time, unless too many are held.
func (h *heldRows) addKey(l replay.Awaiting, key []byte, until catalog.Micros) (ok bool) {
	if len(h.keys) >= heldKeysMax && !h.has(key) {
		return false
	}
	h.add(l)
	h.keys[schema.HashBytes(key)] = struct{}{}
	h.KeysFrom, h.KeysUntil = min(cmp.Or(h.KeysFrom, until), until), max(h.KeysUntil, until)
	return true
}

// addKeyless holds the table until a time. It reaches back only as far as it lasts, or a trickle of records
// with old timestamps would stop the expiry permanently.
func (h *heldRows) addKeyless(l replay.Awaiting, until catalog.Micros) {
	l.Produced = max(l.Produced, l.Stored-(until-l.Stored))
	h.add(l)
	h.Keyless++
	h.TableSince, h.TableUntil = min(cmp.Or(h.TableSince, l.Produced), l.Produced), max(h.TableUntil, until)
}

func (h *heldRows) add(l replay.Awaiting) {
	if h.Since == 0 || l.Produced < h.Since {
		h.Since, h.Connector = l.Produced, l.Source.Connector
	}
}
