package backup

// The records that a backup's tablets have above its checkpoints (catalog.Ahead).

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"nyala/configs"
	"nyala/connector/catalog"
	"nyala/connector/internal/job/vault"
	"nyala/ingest"
	"nyala/internal/wait"
	"nyala/offsets"
)

const (
	aheadTimeout    = 30 * time.Second // for all connectors
	aheadConnectors = 4                // read at once
)

// describeAhead sets the Ahead of each connector in a manifest. A backup must not depend on Kafka, so a
// failure only means that a seek to a mirror will ask for --force.
func (b *run) describeAhead(ctx context.Context, c *snapshot, m *vault.Manifest, connectors []configs.Connector) {
	ctx, cancel := context.WithTimeout(ctx, aheadTimeout)
	defer cancel()
	saved := map[string]*catalog.SavedConnector{}
	for i := range m.Connectors {
		saved[m.Connectors[i].Name] = &m.Connectors[i]
	}
	wait.Each(connectors, aheadConnectors, func(connector configs.Connector) {
		k := saved[connector.Name]
		if k == nil {
			return
		}
		ahead := c.tabletsAhead(k)
		k.Ahead = nil
		if len(ahead) == 0 {
			return
		}
		if err := b.fingerprint(ctx, connector, k, ahead); err != nil {
			b.Logger.Warn("backup lacks the fingerprints of records in flight", "connector", k.Name, "error", err)
			return
		}
		k.Ahead = ahead
	})
}

// tabletsAhead lists the positions of the pinned ledgers above a connector's checkpoints, sorted by source
// and offset. It omits a source of which a sleeping tablet has such records, whose position is unknown.
func (c *snapshot) tabletsAhead(k *catalog.SavedConnector) (list []catalog.Ahead) {
	table, ok := c.view.Table(k.Table)
	if !ok {
		return nil
	}
	asleep := map[offsets.Source]int64{}
	table.RaiseToSleepLedger(asleep)
	for _, span := range k.Read {
		source := span.Source(k.Name).InRun(k.Run)
		if span.Limit <= span.Next || asleep[source] > span.Next {
			continue
		}
		byOffset := map[int64]catalog.Ahead{}
		for _, p := range c.tablets {
			next := p.held[source]
			if next <= span.Next {
				continue
			}
			a := byOffset[next]
			a.Position = catalog.Position{Topic: span.Topic, Partition: span.Partition, Next: next}
			if p.Table == table.ID {
				a.Tablets = append(a.Tablets, p.ID)
			} else {
				a.Letters = true
			}
			byOffset[next] = a
		}
		for _, next := range slices.Sorted(maps.Keys(byOffset)) {
			list = append(list, byOffset[next])
		}
	}
	return list
}

// fingerprint reads the records in flight from Kafka, and sets the Records of each position.
func (b *run) fingerprint(ctx context.Context, connector configs.Connector, k *catalog.SavedConnector, ahead []catalog.Ahead) error {
	o, err := b.OptionsOf(connector)
	if err != nil {
		return err
	}
	logs, err := ingest.OpenLogs(ctx, o)
	if err != nil {
		return err
	}
	defer logs.Close()
	for _, span := range k.Read {
		var own []*catalog.Ahead
		for i := range ahead {
			if ahead[i].Source("") == span.Source("") {
				own = append(own, &ahead[i])
			}
		}
		if len(own) == 0 {
			continue
		}
		i := slices.IndexFunc(logs.Partitions, func(p ingest.Log) bool { return p.Source == span.Source(k.Name) })
		if i < 0 || logs.Partitions[i].Next < span.Limit {
			return fmt.Errorf("backup: Kafka lacks the offsets %d to %d of %s", span.Next, span.Limit-1, span.Source(k.Name))
		}
		log := logs.Partitions[i]
		log.Next = span.Limit
		err := logs.Stretches(ctx, log, span.Next, func(all offsets.Stretch, next int64) bool {
			for _, a := range own {
				if next <= a.Next {
					a.Records = all
				}
			}
			return true
		})
		if err != nil {
			return err
		}
	}
	return nil
}
