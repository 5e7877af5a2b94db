package simulation

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"time"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/internal/clustertest"
	"nyala/connector/internal/job/replay"
	"nyala/connector/read"
	"nyala/internal/wait"
	"nyala/store/batch"
	"nyala/store/schema"
)

// replays tracks a seed's dead-letter replays: from any node, several at a time, interrupted at any
// step. They use separate randomness, so they do not change when other faults do.
type replays struct {
	rng   *rand.Rand
	wg    sync.WaitGroup
	ended bool  // all dead letters were replayed after the last fault
	rows  int64 // replayed rows read so far
}

// replayLimit bounds a replay during faults, in the bubble's time.
const replayLimit = 15 * time.Second

// prepareReplays enables replays in a third of the seeds, with initial settings that leave
// something to replay once they change.
func (s *simulation) prepareReplays() {
	if rng := rand.New(rand.NewPCG(s.Seed, 4)); rng.IntN(3) == 0 {
		s.replaying = &replays{rng: rng}
		s.rejects, s.Config = true, clustertest.Rejecting(s.Config, true)
	}
}

// replaySome occasionally starts a replay.
func (s *simulation) replaySome() {
	if s.replaying == nil || s.replaying.rng.IntN(2) == 0 {
		return
	}
	if id := s.IDs()[s.replaying.rng.IntN(len(s.IDs()))]; s.Nodes[id] != nil {
		s.replayFrom(id)
	}
}

// replayFrom starts a replay of all dead letters in small steps that may be interrupted, and does
// not wait for it.
func (s *simulation) replayFrom(id string) {
	p := s.replaying
	n := s.Nodes[id]
	o := replay.New(n.Host, clustertest.Replayer(n).Breaks)
	o.Breaks.Letters, o.Breaks.EntryRows = 1+p.rng.IntN(20), 1+p.rng.IntN(4)
	last, rng := p.rng.IntN(40), rand.New(rand.NewPCG(p.rng.Uint64(), 0))
	s.note("%s replays dead letters, %d steps at most", id, last)
	var mu sync.Mutex // entries for several tablets are sent concurrently
	o.Breaks.After = func(ctx context.Context, _ string) error {
		mu.Lock()
		last--
		left, late := last, time.Duration(0)
		if rng.IntN(3) == 0 {
			late = time.Duration(rng.IntN(800)) * time.Millisecond
		}
		mu.Unlock()
		if left < 0 {
			return clustertest.Interrupt(ctx)
		}
		wait.Sleep(ctx, late)
		return ctx.Err()
	}
	r, err := o.Begin(replay.Request{}, func(api.Replay) error { return nil })
	if err != nil {
		s.T.Fatal(err)
	}
	p.wg.Go(func() { _, _ = clustertest.RunWithin(n.Context, r, replayLimit) })
}

// replayAll replays on one node until that completes, and then on another, which must find nothing
// to do.
func (s *simulation) replayAll() {
	s.T.Helper()
	if s.replaying == nil {
		return
	}
	s.replaying.wg.Wait()
	for range 4 { // the settings are active by now, so these have work to be interrupted in
		s.replayFrom(s.anyNode())
	}
	s.replaying.wg.Wait()
	s.note("n1 replays dead letters")
	s.await(time.Now().Add(endLimit), func() error {
		last, err := s.ReplayOn("n1", replay.Request{})
		if err == nil && len(last.Remedies) > 0 { // increments whose records also have other values
			last, err = s.ReplayOn("n1", replay.Request{Overwrite: true})
		}
		if err != nil {
			return err
		}
		s.note("replayed %d, finished %d of %d", last.Replayed, last.Finished, last.Letters)
		return nil
	})
	s.await(time.Now().Add(endLimit), func() error {
		again, err := s.ReplayOn("n2", replay.Request{})
		if err == nil && (again.Replayed != 0 || again.Finished != 0) {
			return &wrongRows{fmt.Sprintf("another replay did something: %+v", again)}
		}
		return err
	})
	s.replaying.ended = true
	s.await(time.Now().Add(endLimit), func() error { return s.compareTables("n1") })
}

// replayedRows returns how many rows came from dead letters.
func (p *replays) replayedRows() int64 {
	if p == nil {
		return 0
	}
	return p.rows
}

// letter identifies a dead letter.
type letter struct {
	flow
	at place
}

var letterNames = []string{"connector", "topic", "partition", "offset"}

// letterAt returns the dead letter that a row identifies in its first columns, letterNames.
func letterAt(b *batch.Batch, row int) letter {
	of := flow{string(b.Columns[0].Bytes(row)), string(b.Columns[1].Bytes(row))}
	return letter{of, place{int32(b.Columns[2].Int(row)), b.Columns[3].Int(row)}}
}

// readClaims lists the claimed dead letters, and whether each is marked as applied.
func (s *simulation) readClaims(id string) (map[letter]bool, error) {
	if s.replaying == nil {
		return nil, nil
	}
	stream, _, err := s.ReadAt(id, schema.ReplaysTable, 0, append(slices.Clip(letterNames), "replayed", "note"), 20*time.Second)
	if err != nil {
		return nil, err
	}
	defer stream.Close()
	claims := map[letter]bool{}
	err = read.Each(stream, func(b *batch.Batch) error {
		for i := range b.Rows {
			l := letterAt(b, i)
			if _, twice := claims[l]; twice || !b.Columns[5].IsNull(i) && !s.isTooOld(l) {
				return &wrongRows{fmt.Sprintf("the claim on dead letter %v is there twice, or has a note", l)}
			}
			claims[l] = !b.Columns[4].IsNull(i)
		}
		return nil
	})
	s.replaying.rows = int64(len(claims))
	return claims, err
}

// isTooOld reports whether retention would drop a dead letter's row.
func (s *simulation) isTooOld(l letter) bool {
	return slices.ContainsFunc(s.streams, func(st *stream) bool { return st.flow() == l.flow && st.isTooOld(st.odd[l.at].key) })
}

// takes reports whether a settings version accepts an odd record.
func takes(t *catalog.Table, d catalog.SettingsVersion, key int64) bool {
	return strings.Contains(d.Settings, `"on_unknown_field":"ignore"`) || (columnsOf(t, d) >= 2 && !alwaysUnknown(key))
}

// retaken lists the settings versions with which a replay may have accepted a record that its own
// version rejected.
func retaken(c *catalog.Connector, t *catalog.Table, d catalog.SettingsVersion, key int64) []catalog.SettingsVersion {
	if takes(t, d, key) {
		return nil
	}
	i := slices.IndexFunc(c.Versions, func(later catalog.SettingsVersion) bool { return later.Version > d.Version })
	if i < 0 {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(c.Versions[i:]), func(later catalog.SettingsVersion) bool { return !takes(t, later, key) })
}

// checkClaim checks the replay of an odd record's dead letter against the settings. Only dead
// letters that a later version accepts are claimed. Marked claims have a row, and only claims do.
// In the end, everything replayable is replayed.
func (s *simulation) checkClaim(c *catalog.Connector, t *catalog.Table, d catalog.SettingsVersion, l letter, key int64, isRow bool,
	claims map[letter]bool) error {
	marked, claimed := claims[l]
	text := fmt.Sprintf("%s: dead letter %v is claimed: %v, marked: %v, a row: %v, under decision %d of %+v",
		c.Name, l, claimed, marked, isRow, d.Version, c.Versions)
	switch {
	case isRow && !claimed, claimed && len(retaken(c, t, d, key)) == 0:
		return &wrongRows{text}
	case marked && !isRow:
		return errors.New(text) // rows are read before claims are
	case s.replaying != nil && s.replaying.ended && !s.isRestored() && (claimed != marked || takes(t, c.InForce(), key) && !marked):
		return &wrongRows{text + ", and all dead letters were replayed"}
	}
	return nil
}
