package connector

import (
	"math/rand/v2"
	"strconv"
	"time"

	"nyala/connector/catalog"
	"nyala/connector/control"
	"nyala/ingest/decode"
)

// Half of the seeds begin with nodes of an older release, which are replaced by today's one after
// the other, some of them back and forth. Some of the odd records are written in a form that only
// one of the two takes.

// forms are how an odd record is written.
const (
	anyForm   = iota // in one that all rules take
	newForm          // its time has a zone that the first rules do not know
	oldForm          // its time is a number that looks like a written date, which the newest rules refuse
	formCount = 3
)

const oldFormNumber = 20000101

// formOf is the form of a record; only odd ones have another one.
func (t *topic) formOf(key int64) int64 {
	if !t.isOdd(key) {
		return anyForm
	}
	return key / 2 % formCount // odd and even keys differ in their fields
}

// written is how a record of a key writes its time, which is given in milliseconds.
func (t *topic) written(key, at int64) string {
	switch t.formOf(key) {
	case newForm:
		return time.UnixMilli(at).UTC().Format(`"2006-01-02 15:04:05.000 UTC"`)
	case oldForm:
		return strconv.Itoa(oldFormNumber)
	}
	return strconv.FormatInt(at, 10)
}

// rulesTake tells whether the rules of a decision take the form of an odd record.
func rulesTake(d catalog.SettingsVersion, key int64) bool {
	switch key / 2 % formCount {
	case newForm:
		return control.RulesOf(d.Settings) >= 2
	case oldForm:
		return control.RulesOf(d.Settings) < 2
	}
	return true
}

// prepareUpgrade has all nodes of half of the seeds begin with an older release. It knows no
// bounds of ranges, so wild times would be rows.
func (s *simulation) prepareUpgrade() {
	if rand.New(rand.NewPCG(s.seed, 5)).IntN(2) == 0 {
		return
	}
	s.note("all nodes run an older release")
	for _, id := range s.ids() {
		s.knows[id] = decode.FirstRules
	}
	for _, st := range s.streams {
		st.tame = true
	}
}

// old tells whether the nodes began with an older release.
func (s *simulation) old() bool { return s.streams[0].tame }

// upgrade restarts nodes one after the other, most of them with today's nyala, some with the older
// release again.
func (s *simulation) upgrade(string) {
	ids := s.ids()
	s.rng.Shuffle(len(ids), func(i, j int) { ids[i], ids[j] = ids[j], ids[i] })
	for _, id := range ids {
		if !s.old() || s.rng.IntN(8) == 0 {
			continue
		}
		s.knows[id] = 0
		if s.rng.IntN(6) == 0 {
			s.knows[id] = decode.FirstRules
		}
		s.note("upgrade %s: it knows rules %d", id, s.knows[id])
		s.produceSome()
		s.renew(id, s.rng.IntN(3) > 0)
		for range s.rng.IntN(5) { // it reads again after some seconds
			s.pause(4 * time.Second)
			s.produceSome()
		}
	}
	for range 6 {
		s.produceSome()
		s.pause(600 * time.Millisecond)
	}
}
