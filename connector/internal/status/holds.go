package status

// The note about a reader that keeps much disk space.

import (
	"fmt"
	"time"

	"github.com/dustin/go-humanize"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/internal/readers"
	"nyala/internal/codes"
	"nyala/store/schema"
)

// KeepsMuch reports whether the bytes that a reader keeps are worth a note, beside the total of what it reads.
func KeepsMuch(kept, total int64) bool { return kept >= min(max(total/10, 32_000_000), gigabyte) }

// holder is a reader that holds a table's history.
type holder struct {
	at          catalog.Micros
	who, remedy string
}

// holdersOf lists the readers that catalog.Snapshot.HeldIn counts.
func (s *Builder) holdersOf(t *catalog.Table) (all []holder) {
	if at := s.View.HeldByRebuild(t.ID); at != 0 {
		all = append(all, holder{at, "its rebuild", "wait, or run nyala table cancel-rebuild " + t.Name})
	}
	for _, h := range s.View.Holds {
		if h.Until > s.Times.Timestamp {
			all = append(all, holder{h.At, "a read of any table on node " + h.Node, "wait until it ends, and finish the upgrade"})
		}
	}
	for _, h := range s.View.TableHolds {
		if h.Table != t.ID || h.Until <= s.Times.Timestamp {
			continue
		}
		remedy := "wait until it ends, or stop that client"
		if h.Paused || !s.responds(h.Node) {
			remedy = fmt.Sprintf("wait: its request has ended, and its client has at most %.0f minutes to continue",
				readers.PauseMax.Minutes())
		} else if h.Job != "" {
			remedy = "wait until it ends, or run nyala job cancel " + h.Job
		}
		all = append(all, holder{h.At, h.Reader + " on node " + h.Node, remedy})
	}
	return all
}

// noteHolds names the readers that keep much space.
func (s *Builder) noteHolds() {
	for _, t := range s.View.Tables {
		for _, h := range s.holdersOf(t) {
			kept, total := s.keptBytes(t, h.at)
			if !KeepsMuch(kept, total) {
				continue
			}
			text := fmt.Sprintf("table %s: %s holds its history since %s, which keeps about %s of old rows on the disks",
				t.Name, h.who, time.UnixMicro(int64(h.at)).UTC().Format(time.RFC3339), humanize.Bytes(uint64(kept)))
			s.notes = append(s.notes, Finding{Cause: Cause{CauseOther, text}, Code: codes.HeldHistory, Of: OfTable(t.Name),
				Severity: api.SeverityOK, Text: text, Remedy: h.remedy})
		}
	}
}

// keptBytes estimates what all replicas of a table could free without a hold, and returns their size too.
// They report only their oldest delete time, so it assumes that rows have died at a steady rate since then.
func (s *Builder) keptBytes(t *catalog.Table, at catalog.Micros) (kept, total int64) {
	now := s.Times.Timestamp
	horizon := now - catalog.Micros(max(t.History, schema.HistoryMin).Microseconds())
	for i := range s.Tablets {
		if s.Tablets[i].Table != t.Name {
			continue
		}
		for _, r := range s.Tablets[i].Replicas {
			total += r.Bytes
			if oldest := catalog.Micros(r.OldestDead); oldest != 0 && max(at, oldest) < horizon {
				kept += int64(localDeadBytes(r) * float64(horizon-max(at, oldest)) / float64(now-oldest))
			}
		}
	}
	for _, d := range t.Dropped {
		for _, id := range d.Tablets {
			if tablet, ok := s.View.Tablet(id); ok && tablet.Asleep != nil && at <= d.Dropped && d.Dropped < horizon {
				kept += tablet.Asleep.Bytes * int64(len(tablet.Replicas))
			}
		}
	}
	return kept, total
}

// localDeadBytes estimates the part of a replica's dead bytes that is on its disk. It assumes that
// the dead rows are spread evenly over the local and the cold files.
func localDeadBytes(r api.Replica) float64 {
	if r.ColdBytes == 0 {
		return float64(r.DeadBytes)
	}
	return float64(r.DeadBytes) * float64(r.WarmBytes) / float64(r.WarmBytes+r.ColdBytes)
}
