package sequences_test

// Cold ranges. They change no row, so the model has only the setting, and all other steps meet cold rowsets.

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"time"

	"pgregory.net/rapid"

	"nyala/configs"
	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/internal/clustertest"
	"nyala/connector/read"
	"nyala/internal/codes"
	"nyala/store"
)

// coldAge is how old the rows are in a sequence with cold ranges. Its cluster starts that much later.
const coldAge = 3 * 24 * time.Hour

// coldNone is the value of definition.cold for cold: none.
const coldNone = "none"

var coldDestinations = []string{clustertest.ColdTo, "/lake/other"}

// drawCold gives the table time ranges, if its format can have them.
func (d *definition) drawCold(t *rapid.T) {
	if d.format.carries("at") {
		d.ranges = "day"
	}
	d.on[optCold] = d.ranges == "day"
	if d.on[optCold] && !chance(t, 4, "cold is set later") {
		d.cold = clustertest.ColdTo
	}
}

func (d *definition) movesRanges() bool { return d.cold != "" && d.cold != coldNone }

func (d *definition) addCold(section object) {
	if d.movesRanges() {
		section["cold"] = object{"after": "1d", "to": d.cold, "grace": "1m"}
	} else if d.cold == coldNone {
		section["cold"] = coldNone
	}
}

// withOffloads adds the actions of cold ranges, and an offload after most actions. Otherwise few of them would find their rows cold.
func (s *sequence) withOffloads(actions map[string]func(*rapid.T)) {
	maps.Copy(actions, map[string]func(*rapid.T){"a cold setting": s.changeCold, "an outage": s.outage, "a sweep": s.sweep})
	for name, action := range actions {
		actions[name] = func(t *rapid.T) {
			action(t)
			if s.movesRanges() && !chance(t, 4, "stays local") {
				s.step("offload", (*cluster).offload, catalog.JobOffload)
			}
		}
	}
}

func (s *sequence) changeCold(t *rapid.T) {
	switch {
	case s.movesRanges() && chance(t, 3, "changes its mind"):
		s.step("set cold: none, and at once as it was", (*cluster).abandonRecall)
	case s.movesRanges():
		s.cold = coldNone
		s.step("set cold: none", (*cluster).recall, catalog.JobOffload)
	case s.cold == coldNone && chance(t, 3, "omits cold"):
		s.cold = ""
		s.step("omit cold", (*cluster).apply)
	default:
		s.cold = pick(t, "to", coldDestinations...)
		s.step("set cold to "+s.cold, (*cluster).apply)
	}
}

func (s *sequence) outage(t *rapid.T) {
	if !s.movesRanges() {
		t.Skip("the table has no cold ranges")
	}
	before, hangs, restarts := s.rows(), chance(t, 3, "hangs"), chance(t, 2, "restarts")
	records := s.drawRecords(t)
	s.records = append(s.records, records...)
	s.step(fmt.Sprintf("an outage (hangs %t, restarts %t) with the records %v", hangs, restarts, records), func(c *cluster) {
		c.breakColdForOneNode(before)
		c.breakCold(hangs, restarts, before)
		c.produce("app", records...)
		time.Sleep(10 * time.Second)
		c.coldFaults.Set(nil)
		c.drain("app")
	})
}

func (s *sequence) sweep(t *rapid.T) {
	if s.cold == "" {
		t.Skip("the table has no cold ranges")
	}
	if s.movesRanges() && len(s.steps)%2 == 0 {
		s.step("move all nodes to other addresses, and back", (*cluster).moveAndReturn)
	}
	s.step("wait until cold storage has no garbage", (*cluster).awaitSweep, catalog.JobSweep)
}

// drawColdTo draws the value of restore --cold-to.
func (s *sequence) drawColdTo(t *rapid.T) string {
	if !s.movesRanges() || chance(t, 3, "restores to the disks") {
		return ""
	}
	s.cold = pick(t, "cold-to", coldDestinations...)
	return s.cold
}

func (c *cluster) table() *catalog.Table {
	t, _ := c.view().Table(c.want.table)
	return t
}

// offload does what nyala tablet offload does. The table must then have cold rowsets.
func (c *cluster) offload() {
	for _, id := range read.AllTablets(c.table()) {
		c.call(http.MethodPost, fmt.Sprintf("tablets/%d/offload", id), "", nil)
	}
	if len(c.want.rows()) > 0 && len(c.coldFiles()) == 0 {
		check(fmt.Errorf("no replica of table %s has a cold rowset", c.want.table))
	}
}

// coldFiles lists the objects of the table's replicas.
func (c *cluster) coldFiles() (paths []string) {
	for _, id := range read.AllTablets(c.table()) {
		tablet, _ := c.view().Tablet(id)
		for _, r := range tablet.Replicas {
			for _, f := range c.ColdFilesOf(r.Node, id) {
				paths = append(paths, f.Location)
			}
		}
	}
	return paths
}

func (c *cluster) recall() {
	c.apply()
	c.await("the rows have returned", func() bool { return !c.table().Recalls() })
	if left := c.coldFiles(); left != nil {
		check(fmt.Errorf("the replicas still need %q", left))
	}
}

func (c *cluster) abandonRecall() {
	after := c.want
	c.want = after.clone()
	c.want.cold = coldNone
	c.apply()
	c.want = after
	c.apply()
}

// breakColdForOneNode takes the access of one of several nodes away. A scan through it must still return all rows.
func (c *cluster) breakColdForOneNode(want []string) {
	if cold := c.view().Offloaded(c.table()); len(cold) == 0 || len(cold[0].Replicas) == 1 {
		return
	}
	c.coldFaults.Set(func(_ context.Context, r clustertest.ColdRequest) error {
		if r.Node == "n1" {
			return clustertest.ErrColdDown
		}
		return nil
	})
	time.Sleep(time.Minute) // a scan that is the first to notice it may have returned some rows by then
	in, _, err := c.ReadAt("n1", c.want.table, 0, nil, 30*time.Second)
	check(err)
	rows, err := readObjects(in, c.table().Schema.Columns)
	check(err)
	if got := modelRows(rows); !slices.Equal(got, want) {
		check(fmt.Errorf("through a node without access, got the rows %q, want %q", got, want))
	}
}

// breakCold begins an outage, in which a scan must return all rows, or say within 30 seconds why it cannot.
// A restart also empties the caches.
func (c *cluster) breakCold(hangs, restarts bool, want []string) {
	c.coldFaults.Fail()
	if hangs {
		c.coldFaults.Hang()
	}
	for _, id := range c.IDs() {
		if restarts {
			c.crash(id)
		}
	}
	var rows []string
	in, _, err := c.ReadAt("n1", c.want.table, 0, nil, 30*time.Second)
	if err == nil {
		rows, err = readObjects(in, c.table().Schema.Columns)
	}
	if errors.Is(err, store.ErrColdUnavailable) || codes.Of(err) == codes.ColdUnavailable {
		return
	}
	check(err)
	if got := modelRows(rows); !slices.Equal(got, want) {
		check(fmt.Errorf("during the outage, got the rows %q, want %q", got, want))
	}
}

// coldObjects lists the objects at all destinations.
func (c *cluster) coldObjects() (paths []string) {
	for _, to := range coldDestinations {
		paths = append(paths, c.ColdObjects(to)...)
	}
	slices.Sort(paths)
	return paths
}

// checkCold returns the objects that the replicas list, all of which must be intact.
func (c *cluster) checkCold() []string {
	listed, err := c.CheckColdObjects(c.view())
	check(err)
	return listed
}

// moveAndReturn claims the objects after each move. They are all from the cluster's own history, so none may be unknown.
func (c *cluster) moveAndReturn() {
	c.await("the destinations are claimed", func() bool {
		return !slices.ContainsFunc(c.view().ColdStoresInUse(), func(s *catalog.ColdStore) bool { return s.Written.Number == 0 })
	})

	home := c.Config
	c.Readdress(c.IDs()...)
	for _, file := range []*configs.Config{c.Config, home} {
		for _, id := range c.IDs() {
			c.Stop(id)
		}
		c.Config = file
		c.StartAll()
		c.awaitReady()

		var claim api.ColdClaim
		var swept api.ColdSweep
		c.call(http.MethodPost, "cold/claim", "", &claim)
		c.call(http.MethodPost, "cold/sweep", "", &swept)
		if len(claim.Claimed) == 0 || len(swept.Unknown) > 0 {
			check(fmt.Errorf("got the claim %+v, and then %+v", claim, swept))
		}
	}
}

func (c *cluster) awaitSweep() {
	for began := time.Now(); !slices.Equal(c.coldObjects(), c.checkCold()); time.Sleep(5 * time.Second) {
		if time.Since(began) > 10*time.Minute {
			check(fmt.Errorf("got the objects %q, want %q", c.coldObjects(), c.checkCold()))
		}
	}
}
