package models

import "testing"

// offloadState models a tablet whose rowset moves to the bucket, while the table's cold setting
// changes and the tablet may be dropped. The tablet is what its log says, and it sleeps exactly
// when its log is closed. cold_sweep_test.go has its replicas, and sleep_test.go its sleep.
//
// A job uploads the rowset, verifies the objects, wakes the tablet and proposes Offload. It may
// pause between any two steps, as a former leader does, or crash. Uploads, deletions, the Offload
// and the command that completes "cold: none" may all arrive arbitrarily late, or never.
//
// A table gets a new directory each time that it becomes cold, and the steps name an object as
// DIRECTORY/ROWSET. A tombstone is the catalog's record that a directory is garbage. Because an
// upload may arrive at any time, a tombstone is never removed.
type offloadState struct {
	// The tablet, according to its log.
	rowSet int8 // its only rowset; a compaction replaces it with the next number
	coldIn int8 // the directory with the rowset's objects; 0 if the rowset is local
	wakes  int8
	asleep bool

	// The catalog.
	setting    coldSetting
	revision   int8 // of the setting
	directory  int8
	dropped    bool
	tombstones coldObjects // all objects of the directories that have one
	swept      bool        // sweepOnce: the tablet was swept during this sleep

	bucket coldObjects
	job    offloadJob

	// The requests in flight.
	uploads, deletes coldObjects
	offload          offloadCommand
	completion       int8 // the revision of the "cold: none" that it completes
}

const (
	offloadRowSets   = 2
	offloadWakes     = 2
	offloadRevisions = 4
)

type coldSetting int8

const (
	coldOn   coldSetting = iota
	coldNone             // the rows are being brought back
	coldOff              // "cold: none" has completed
)

// coldObjects is a set of objects. One object stands for both files of a rowset.
type coldObjects uint8

func coldObject(directory, rowSet int8) coldObjects {
	return 1 << ((directory-1)*offloadRowSets + rowSet - 1)
}

func coldDirectory(directory int8) coldObjects {
	return coldObject(directory, 1) * (1<<offloadRowSets - 1)
}

type offloadCommand struct{ directory, rowSet, wakes int8 }

func (c offloadCommand) object() coldObjects { return coldObject(c.directory, c.rowSet) }

// offloadJob is a job in progress, with what it knew when it selected the tablet.
type offloadJob struct {
	offloadCommand
	phase offloadPhase
}

type offloadPhase int8

const (
	jobIdle offloadPhase = iota
	jobUploading
	jobWaking // the objects are verified
	jobProposing
)

// offloadRules has a switch to break each rule of the protocol.
type offloadRules struct {
	unverified      bool // the job does not read the objects back
	uncheckedWake   bool // the job does not check the setting again after the Wake
	offloadOld      bool // an Offload counts although the tablet was woken since
	offloadClosed   bool // an Offload counts although the tablet was closed since
	offloadReplaced bool // an Offload counts although its rowset was replaced
	uploaderDeletes bool // a job that has no answer to its Offload deletes its objects
	sameDirectory   bool // a table that becomes cold again uses its old directory
	sweepLocal      bool // the sweep deletes the objects of a rowset that is listed, but local
	sweepOnce       bool // a tablet is swept only once in each sleep
	completeAwake   bool // "cold: none" completes although the tablet is awake
	completeOld     bool // the completion of an earlier "cold: none" counts
	deleteUnknown   bool // a directory that the job's catalog does not know is garbage
	dropUnnoted     bool // a drop leaves no tombstone
	forgetTombstone bool // a tombstone is removed once its directory is empty
}

func (r offloadRules) start() offloadState {
	return offloadState{rowSet: 1, asleep: true, revision: 1, directory: 1}
}

func (r offloadRules) next(s offloadState, each func(offloadState, step)) {
	visit := func(c offloadState, by step) { each(r.tidy(c), by) }
	if !s.dropped {
		r.tablet(s, visit)
		r.settings(s, visit)
	}
	r.jobs(s, visit)
	r.collects(s, visit)
	for directory := int8(1); directory <= s.directory; directory++ {
		for rowSet := int8(1); rowSet <= s.rowSet; rowSet++ {
			object := coldObject(directory, rowSet)
			if s.uploads&object != 0 {
				c := s
				c.uploads, c.bucket = s.uploads&^object, s.bucket|object
				visit(c, step{"bucket: the upload of %d/%d arrives", directory, rowSet})
			}
			if s.deletes&object != 0 {
				c := s
				c.deletes, c.bucket = s.deletes&^object, s.bucket&^object
				visit(c, step{"bucket: the deletion of %d/%d arrives", directory, rowSet})
			}
		}
	}
}

// tidy clears irrelevant state, so that more states compare equal.
func (r offloadRules) tidy(s offloadState) offloadState {
	if s.dropped {
		s.rowSet, s.coldIn, s.wakes, s.asleep = offloadRowSets, 0, 0, true
		s.setting, s.revision = coldOff, 0
		s.job, s.offload, s.completion = offloadJob{}, offloadCommand{}, 0
	}
	if s.offload.wakes < s.wakes && !r.offloadOld {
		s.offload = offloadCommand{}
	}
	if s.completion != s.revision && !r.completeOld {
		s.completion = 0
	}
	if !r.uncheckedWake && s.job.phase == jobProposing {
		s.job.wakes = 0
	}
	return s
}

// tablet visits each possible next entry of the tablet's log.
func (r offloadRules) tablet(s offloadState, visit func(offloadState, step)) {
	if s.asleep && s.wakes < offloadWakes {
		c := s
		c.wake()
		visit(c, step{"log: wake %d, for a late row or a compaction", c.wakes, 0})
	}
	if !s.asleep {
		c := s
		c.asleep = true
		visit(c, step{format: "log: the tablet is closed, and sleeps"})
	}
	if !s.asleep && s.rowSet < offloadRowSets {
		c := s
		c.rowSet, c.coldIn = s.rowSet+1, 0
		visit(c, step{"log: a compaction replaces rowset %d with the local rowset %d", s.rowSet, c.rowSet})
	}
	if r.accepts(&s) {
		c := s
		c.coldIn, c.offload = s.offload.directory, offloadCommand{}
		visit(c, step{"log: the Offload of %d/%d arrives", s.offload.directory, s.offload.rowSet})
	}
}

func (s *offloadState) wake() { s.asleep, s.wakes, s.swept = false, s.wakes+1, false }

// accepts reports whether the Offload in flight would take effect now.
func (r offloadRules) accepts(s *offloadState) bool {
	return s.offload != offloadCommand{} && s.coldIn == 0 &&
		(s.offload.wakes == s.wakes || r.offloadOld) &&
		(!s.asleep || r.offloadClosed) &&
		(s.offload.rowSet == s.rowSet || r.offloadReplaced)
}

// settings visits each possible next entry of the catalog's log.
func (r offloadRules) settings(s offloadState, visit func(offloadState, step)) {
	if s.revision < offloadRevisions {
		c := s
		c.revision++
		c.setting = coldOn
		if s.setting == coldOff && !r.sameDirectory {
			c.directory++
		}
		if s.setting == coldOn {
			c.setting = coldNone
			visit(c, step{"catalog: revision %d sets cold: none", c.revision, 0})
		} else {
			visit(c, step{"catalog: revision %d sets cold, with directory %d", c.revision, c.directory})
		}
	}
	if s.setting == coldNone && s.coldIn == 0 && (s.asleep || r.completeAwake) {
		c := s
		c.completion = s.revision
		visit(c, step{"a job finds no cold rowset, and proposes to complete revision %d", s.revision, 0})
	}
	if s.setting == coldNone && s.completion != 0 {
		c := s
		c.complete()
		visit(c, step{"catalog: cold: none is complete, and directory %d has a tombstone", s.directory, 0})
	}
	c := s
	c.dropped = true
	if !r.dropUnnoted {
		c.tombstones |= coldDirectory(s.directory)
	}
	visit(c, step{format: "catalog: the tablet is dropped"})
}

func (s *offloadState) complete() {
	s.setting, s.completion = coldOff, 0
	s.tombstones |= coldDirectory(s.directory)
}

// jobs visits the next steps of the job that offloads the rowset.
func (r offloadRules) jobs(s offloadState, visit func(offloadState, step)) {
	c, job := s, s.job
	switch job.phase {
	case jobIdle:
		if s.setting == coldOn && s.asleep && s.coldIn == 0 {
			c.job = offloadJob{offloadCommand{s.directory, s.rowSet, s.wakes}, jobUploading}
			c.uploads |= c.job.object()
			visit(c, step{"the job uploads %d/%d", s.directory, s.rowSet})
		}
		if r.uploaderDeletes && s.offload != (offloadCommand{}) {
			c := s
			c.deletes |= s.offload.object()
			visit(c, step{format: "the job has no answer, and deletes its objects"})
		}
		return
	case jobUploading:
		if s.bucket&job.object() != 0 || r.unverified {
			c.job.phase = jobWaking
			visit(c, step{format: "the job has finished its upload"})
		}
	case jobWaking: // a Wake with a stale count has no effect, but it succeeds
		if s.asleep && s.wakes == job.wakes && s.wakes < offloadWakes {
			c.wake()
		}
		c.job.phase = jobProposing
		visit(c, step{"the job proposes wake %d", job.wakes + 1, 0})
	case jobProposing: // one snapshot of the catalog supplies the setting and the wake count
		c.job, c.offload = offloadJob{}, offloadCommand{job.directory, job.rowSet, s.wakes}
		if r.uncheckedWake {
			c.offload.wakes = job.wakes + 1
		}
		if !s.asleep && s.setting == coldOn && s.directory == job.directory || r.uncheckedWake {
			visit(c, step{"the job proposes Offload, with wake count %d", c.offload.wakes, 0})
		}
	}
	s.job = offloadJob{}
	visit(s, step{format: "the job crashes or gives up"})
}

// collects visits the steps of the jobs that delete objects.
func (r offloadRules) collects(s offloadState, visit func(offloadState, step)) {
	if c := s; r.sweep(&c) {
		visit(c, step{format: "the tablet is swept"})
	}
	if s.bucket&s.tombstones != 0 {
		c := s
		c.deletes |= s.bucket & s.tombstones
		visit(c, step{format: "a job deletes the objects under the tombstones"})
	}
	if r.forgetTombstone && s.bucket&s.tombstones == 0 {
		c := s
		c.tombstones = 0
		visit(c, step{format: "catalog: the tombstones of empty directories are removed"})
	}
	if r.deleteUnknown {
		c := s
		c.deletes |= s.bucket &^ coldDirectory(1)
		visit(c, step{format: "a former leader, which knows only directory 1, deletes the others"})
	}
}

// sweep sends deletions for the objects of replaced rowsets.
func (r offloadRules) sweep(s *offloadState) bool {
	if !s.asleep || s.setting == coldOff || s.swept {
		return false
	}
	garbage := s.bucket & coldDirectory(s.directory)
	if s.coldIn != 0 || !r.sweepLocal {
		garbage &^= coldObject(s.directory, s.rowSet)
	}
	s.deletes, s.swept = s.deletes|garbage, r.sweepOnce
	return true
}

func (r offloadRules) fault(s offloadState) string {
	switch {
	case s.coldIn != 0 && s.bucket&coldObject(s.coldIn, s.rowSet) == 0:
		return "a cold rowset lacks its objects"
	case r.leftOver(s) != 0:
		return "garbage remains"
	}
	return ""
}

// leftOver returns the garbage that stays after all requests have arrived, and the jobs have done
// all that they can.
func (r offloadRules) leftOver(s offloadState) coldObjects {
	s.bucket, s.deletes, s.asleep = s.bucket&^s.deletes|s.uploads, 0, true
	var live coldObjects
	switch s.setting {
	case coldOn: // the rowset is offloaded, unless it is cold already
		live = coldObject(s.directory, s.rowSet)
	case coldNone: // the rowset is compacted, unless it is local already
		s.complete()
	}
	r.sweep(&s)
	return s.bucket &^ (s.deletes | s.tombstones | live)
}

func TestColdOffload(t *testing.T) { mustHold(t, offloadRules{}) }

func TestColdOffloadNeedsEveryRule(t *testing.T) {
	for _, c := range []struct {
		without, fault string
		rules          offloadRules
	}{
		{"the objects are verified", "lacks", offloadRules{unverified: true}},
		{"the setting is checked after the Wake", "lacks", offloadRules{uncheckedWake: true}},
		{"an Offload from before a Wake is rejected", "lacks", offloadRules{offloadOld: true}},
		{"a closed tablet rejects an Offload", "lacks", offloadRules{offloadClosed: true}},
		{"an Offload of a replaced rowset is rejected", "lacks", offloadRules{offloadReplaced: true}},
		{"an uploader deletes no objects", "lacks", offloadRules{uploaderDeletes: true}},
		{"a directory is never used again", "lacks", offloadRules{sameDirectory: true}},
		{"the objects of a local rowset stay", "lacks", offloadRules{sweepLocal: true}},
		{"the sweep is repeated", "garbage", offloadRules{sweepOnce: true}},
		{"cold: none completes when the tablet sleeps", "lacks", offloadRules{completeAwake: true}},
		{"a completion names its revision", "lacks", offloadRules{completeOld: true}},
		{"an unknown directory stays", "lacks", offloadRules{deleteUnknown: true}},
		{"a drop leaves a tombstone", "garbage", offloadRules{dropUnnoted: true}},
		{"a tombstone outlasts the uploads", "garbage", offloadRules{forgetTombstone: true}},
	} {
		t.Run(c.without, func(t *testing.T) { mustBreak(t, c.rules, c.fault) })
	}
}
