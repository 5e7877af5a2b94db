package symptoms

// Follows rejected records until their dead letters have been replayed or deleted.

import (
	"context"
	"slices"
	"time"

	"nyala/connector/catalog"
	"nyala/connector/internal/connectors"
	"nyala/connector/internal/job/replay"
	"nyala/ingest"
	"nyala/internal/wait"
	"nyala/store/schema"
	"nyala/store/where"
)

const (
	lettersPauseMin = 5 * time.Second
	// rejectedCountMin is the lowest count at which a high share of rejected records is more than an accident.
	rejectedCountMin = 10
)

func (k *Keeper) lettersLoop(ctx context.Context) {
	var earlier map[*connectors.Instance]ingest.ConnectorStatus
	for pause := lettersPauseMin; wait.Sleep(ctx, pause); {
		began, latest := time.Now(), map[*connectors.Instance]ingest.ConnectorStatus{}
		for name, instance := range k.connectors.All() {
			if !instance.HasRecentRejections() {
				continue
			}
			latest[instance] = instance.Status()
			k.reportRejected(ctx, name, latest[instance].Recent)

			then, wasRejecting := earlier[instance]
			if !wasRejecting || !hasStored(latest[instance], then) {
				continue
			}
			if n, err := k.countAwaiting(ctx, name, latest[instance].Recent.Refused); err == nil {
				instance.ForgetRejections(then.Counters, n)
			} else {
				k.Logger.Debug("cannot count dead letters", "connector", name, "error", err)
			}
		}
		earlier, pause = latest, min(pauseAfter(began, lettersPauseMin), time.Minute)
	}
}

// reportRejected tells the catalog if a connector rejects much of its input. The recent counts alone
// would not do, because they are forgotten a few minutes after a topic has gone quiet.
func (k *Keeper) reportRejected(ctx context.Context, connector string, recent ingest.Recent) {
	if recent.Refused < rejectedCountMin || !catalog.SymptomRejected.IsHigh(catalog.Fraction{Count: recent.Refused, Of: recent.Records}) {
		return
	}

	k.reportWith(ctx, func(view *catalog.Snapshot, all unreportedTables) []catalog.TableID {
		known, isKnown := view.Connector(connector)
		if !isKnown {
			return nil
		}

		flaw := catalog.Symptom{Kind: catalog.SymptomRejected, Connector: connector}
		t, exists := view.Table(known.Table)
		if !exists || t.Symptoms.FlawIndex(flaw) >= 0 {
			return nil
		}
		all.of(t.ID).addFlaw(catalog.StoredFlaw{Symptom: flaw})
		return []catalog.TableID{t.ID}
	})
}

// hasStored reports whether a connector has stored all dead letters that it had counted at an earlier time. A record
// is counted before the position passes it, so a partition that was not idle then must have advanced further.
func hasStored(now, then ingest.ConnectorStatus) bool {
	return !slices.ContainsFunc(now.Partitions, func(p ingest.PartitionStatus) bool {
		return !slices.ContainsFunc(then.Partitions, func(was ingest.PartitionStatus) bool {
			isSame := was.TopicID == p.TopicID && was.Partition == p.Partition
			return isSame && (p.Watermark > was.Position || p.Watermark == was.Position && was.QueuedBytes == 0)
		})
	})
}

// countAwaiting counts the dead letters of a connector that have not been replayed, up to a limit.
func (k *Keeper) countAwaiting(ctx context.Context, connector string, limit int64) (n int64, _ error) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()

	// Two counts are cheap, and usually suffice. Their difference is too low if replayed dead letters were deleted.
	own := "connector = " + where.Quote(connector)
	replayed, err := k.Reader.Count(ctx, schema.ReplaysTable, own, "replayed is not null")
	if err != nil {
		return 0, err
	}
	letters, err := k.Reader.Count(ctx, schema.DeadLettersTable, own)
	if err != nil || letters-replayed >= limit {
		return limit, err
	}

	err = k.replayer.EachAwaiting(ctx, connector, 0, func(replay.Awaiting) error { n++; return nil })
	return min(n, limit), err
}
