package simulation

// What happens to the Kafka of two more connectors: clean elections, truncated logs, and moves to a
// mirror and back. The other connectors read another Kafka cluster, and notice none of it.

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/configs"
	"nyala/connector/catalog"
	"nyala/connector/internal/clustertest"
)

// failovers is a topic in two Kafka clusters, and the incidents that a seed has for it. Each incident
// takes a third of the steps, and is over before the next one begins.
type failovers struct {
	rng             *rand.Rand
	active, standby *site // producers write to the active one
	incidents       []string
	renames         bool // the mirror prefixes the topic with the name of its origin
	moves           int

	clicks []*click   // by number
	losses [][]*click // each was the end of a partition
	saved  [clickPartitions]*savedLog

	// Of the incident that has happened, until both connectors have caught up.
	open        bool
	moving      bool
	planned     bool             // the operator seeks without waiting for the status
	divergences map[int32]string // the offset in each truncated partition
}

// site is a Kafka cluster.
type site struct {
	*clustertest.DurableKafka
	name   string
	topics []string
	own    [clickPartitions][]*click // what producers have written to it, and it still has
}

// savedLog is the state to which a partition will be truncated.
type savedLog struct {
	kept int // of the site's own records
	lose func(newEpoch bool)
}

const (
	truncatedLog = "truncated log"
	mirrorMove   = "move to a mirror"

	failoverKafka = "failing" // the entry of kafka_clusters
	incidentSteps = 4
)

var (
	failoverFeatures = []string{"clean election", truncatedLog, "truncation while down", "seek to a divergence", mirrorMove,
		"renamed mirror", "failback"}
	failoverEvents = []string{"planned move", "seek to an estimate", "finished in the original", "stored and lost"}
)

// prepareFailovers selects two seeds in eleven.
func (s *simulation) prepareFailovers() {
	if s.Seed%11 > 1 {
		return
	}
	f := &failovers{rng: rand.New(rand.NewPCG(s.Seed, 83)), active: s.startSite("home", 9192), standby: s.startSite("away", 9292)}
	f.incidents = []string{truncatedLog, mirrorMove, []string{truncatedLog, mirrorMove, mirrorMove}[f.rng.IntN(3)]}
	f.rng.Shuffle(len(f.incidents), func(i, j int) { f.incidents[i], f.incidents[j] = f.incidents[j], f.incidents[i] })
	f.renames = s.Seed%2 == 0
	s.failovers = f
	s.addTopic(f.active, clicksTopic)

	more, err := configs.ParseStoredDefinition(clicksDefinition)
	s.Must(err)
	for i := range more.Tables {
		more.Tables[i].Replicas = s.Config.Tables[0].Replicas
	}
	s.Config = withSite(s.Config, f.active)
	s.Config.Tables, s.Config.Connectors = append(s.Config.Tables, more.Tables...), append(s.Config.Connectors, more.Connectors...)
}

func (s *simulation) startSite(name string, port int) *site {
	return &site{DurableKafka: s.StartDurableKafka(name, port), name: name}
}

func (s *simulation) addTopic(to *site, topic string) {
	if !slices.Contains(to.topics, topic) {
		s.Must(to.CreateTopic(topic, clickPartitions, nil))
		to.topics = append(to.topics, topic)
	}
}

// withSite returns a file in which the connectors' Kafka has the brokers of a site.
func withSite(file *configs.Config, at *site) *configs.Config {
	if file == nil {
		return nil
	}
	out := *file
	out.KafkaClusters = map[string]*configs.Kafka{failoverKafka: clustertest.WithBrokers(file, at.OtherKafka).Kafka}
	return &out
}

// useFailovers takes a step of an incident: the first prepares it, the second has it, and the last one
// heals the faults if they have kept the operator from ending it.
func (s *simulation) useFailovers(step int) {
	f := s.failovers
	if f == nil {
		return
	}
	incident := f.incidents[step/incidentSteps]
	s.produceClicks()
	switch part := step % incidentSteps; {
	case part == 0 && incident == truncatedLog:
		s.saveLogs()
	case part == 1 && incident == truncatedLog:
		s.truncateLogs()
	case part == 1:
		s.moveToMirror()
	}
	if f.rng.IntN(2) == 0 {
		s.note("%s elects new leaders", f.active.name)
		s.Happened("clean election")
		f.active.ShufflePartitionLeaders()
	}
	s.produceClicks()
	s.tendClicks()
	if step%incidentSteps == incidentSteps-1 {
		s.endIncident()
	}
}

// saveLogs selects the partitions that will lose what is produced from now on.
func (s *simulation) saveLogs() {
	f := s.failovers
	first := f.rng.Int32N(clickPartitions)
	for p := range int32(clickPartitions) {
		if p == first || f.rng.IntN(3) == 0 {
			f.saved[p] = &savedLog{len(f.active.own[p]), f.active.SaveLog(clicksTopic, p)}
		}
	}
}

// truncateLogs has an unclean election in each saved partition.
func (s *simulation) truncateLogs() {
	f := s.failovers
	s.Happened(truncatedLog)
	down := s.catchInFlight()
	if len(down) > 0 {
		s.Happened("truncation while down")
	}
	f.open, f.divergences = true, map[int32]string{}
	for p, saved := range f.saved {
		if saved == nil {
			continue
		}
		lost := f.active.own[p][saved.kept:]
		s.note("%s loses %v", f.active.name, lost)
		saved.lose(true)
		f.lose(lost)
		f.active.own[p], f.saved[p], f.divergences[int32(p)] = slices.Clip(f.active.own[p][:saved.kept]), nil, fmt.Sprint(lost[0].offset)
	}
	for range f.rng.IntN(8) { // the new log may end below or above the old one
		s.produceClicks()
	}
	for _, id := range down {
		s.boot(id)
	}
}

// catchInFlight produces records, and lets the connectors get somewhere with them. It sometimes cuts the
// power of all nodes then, and returns those that were running.
func (s *simulation) catchInFlight() (down []string) {
	f := s.failovers
	s.produceClicks()
	time.Sleep(time.Duration(f.rng.IntN(600)) * time.Millisecond)
	if f.rng.IntN(2) == 0 {
		return nil
	}
	for _, id := range s.IDs() {
		if s.Nodes[id] != nil {
			s.crash(id)
			down = append(down, id)
		}
	}
	return down
}

// moveToMirror copies the records to the standby, and switches the producers and the nodes to it.
func (s *simulation) moveToMirror() {
	f := s.failovers
	s.Happened(mirrorMove)
	f.open, f.moving, f.planned = true, true, f.rng.IntN(3) == 0
	if f.planned {
		s.Happened("planned move")
		for _, name := range clickTables {
			_ = s.setClicks(s.anyNode(), name, catalog.Paused) // the faults may prevent it
		}
	}
	down := s.catchInFlight()
	copied := clicksTopic
	if f.renames {
		s.Happened("renamed mirror")
		copied = f.active.name + "." + clicksTopic
	}
	s.addTopic(f.standby, copied)
	s.addTopic(f.standby, clicksTopic)
	for p := range int32(clickPartitions) {
		s.mirrorPartition(copied, p)
	}
	f.moves++
	f.active, f.standby = f.standby, f.active
	if f.moves == 2 {
		s.Happened("failback")
	}
	if f.moves == 2 && f.renames { // the connectors return to the first topic, and read what was never mirrored
		for _, c := range slices.Concat(f.active.own[:]...) {
			c.lost, c.due = false, time.Now()
		}
	}
	s.produceClicks()
	s.pointAt(f.active)
	for _, id := range down {
		s.boot(id)
	}
}

// mirrorPartition copies the active site's own records, with other offsets. The last ones may be missing.
func (s *simulation) mirrorPartition(topic string, p int32) {
	f := s.failovers
	own := f.active.own[p]
	first, next := 0, len(own)
	if f.rng.IntN(4) == 0 {
		next -= 1 + f.rng.IntN(min(len(own)-1, 12))
		f.lose(own[next:])
	}
	switch later, expired := f.rng.IntN(2) == 0, 1+f.rng.IntN(100); {
	case f.moves > 0:
	case later: // the mirror began after the first records, which both tables have
		first = max(0, slices.IndexFunc(own[:next], func(c *click) bool { return len(c.stored) < len(clickTables) })) / 2
	default: // the copy has had other records, which have expired
		f.standby.Append(topic, slices.Repeat([]*kgo.Record{{Partition: p, Timestamp: s.began}}, expired))
		s.Must(f.standby.DeleteRecords(topic, p, int64(expired)))
	}
	s.note("%s/%d of %s gets %v to %v from offset %d on, and lacks %d", topic, p, f.standby.name, own[first], own[next-1],
		f.standby.End(topic, p), len(own)-next)
	f.standby.Append(topic, f.active.Records(clicksTopic, p, own[first].offset, own[next-1].offset+1))
}

// pointAt changes the brokers in all files, and restarts the running nodes one at a time.
func (s *simulation) pointAt(to *site) {
	s.note("the files get the brokers of %s", to.name)
	s.EditFile = func(file *configs.Config) *configs.Config { return withSite(file, to) }
	for _, id := range s.IDs() {
		if s.Nodes[id] != nil {
			s.renew(id, true)
		}
	}
}
