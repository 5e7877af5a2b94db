package simulation

import (
	"errors"
	"math/rand/v2"
	"time"

	"nyala/connector/catalog"
)

// One seed in four starts with nodes of the previous data format, which are upgraded one at a time,
// some with rollbacks in between. Until the format is raised, a connector without edition: 2 has settings
// of edition 1, so these seeds also take connectors through the change of the decoder.

// prepareUpgrade may start all nodes with an older release.
func (s *simulation) prepareUpgrade() {
	if kind := rand.New(rand.NewPCG(s.Seed, 5)).IntN(8); kind != 1 && kind != 5 {
		return
	}
	s.note("all nodes run an older release")
	for _, id := range s.IDs() {
		s.install(id, true)
	}
}

// install selects the release of a node's next start.
func (s *simulation) install(id string, older bool) {
	s.Formats[id] = 0
	if older {
		s.Formats[id] = catalog.RollingFormat
	}
}

// upgrades reports whether the nodes started with the previous data format.
func (s *simulation) upgrades() bool { return len(s.Formats) > 0 }

// storeOldOrders waits until the older release has stored updates and deletes. It fails if the first
// definition needs a later format, because the tables would then only be created after the upgrade.
func (s *simulation) storeOldOrders() {
	if !s.upgrades() || s.orders == nil {
		return
	}
	s.changeOrders(orderKeys)

	s.await(time.Now().Add(endLimit), func() error {
		s.restartStopped() // a node may have crashed in its first start
		for _, n := range s.Nodes {
			if next, _ := n.Catalog.Checkpoint(s.ordersSource()); next == s.orders.end {
				return nil
			}
		}
		return errors.New("the older release does not store the orders")
	})
	s.Happened("upgrade with updates")
}

// upgrade restarts nodes one at a time, most with this binary, and some with the older release
// again.
func (s *simulation) upgrade(string) {
	ids := s.IDs()
	s.Rand.Shuffle(len(ids), func(i, j int) { ids[i], ids[j] = ids[j], ids[i] })
	for _, id := range ids {
		if !s.upgrades() || s.Rand.IntN(8) == 0 {
			continue
		}
		s.install(id, s.Rand.IntN(6) == 0)
		s.note("upgrade %s: it knows format %d", id, s.Formats[id])
		s.produceSome()
		s.renew(id, s.Rand.IntN(3) > 0)
		for range s.Rand.IntN(5) { // it reads again after some seconds
			s.pause(4 * time.Second)
			s.produceSome()
		}
	}
	for range 6 {
		s.produceSome()
		s.pause(600 * time.Millisecond)
	}
}
