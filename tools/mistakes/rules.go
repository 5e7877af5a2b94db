package mistakes

// The rules, and the mutations that break them.

import "slices"

// rules lists all mutations. runs_test.go specifies which test must detect each.
var rules = slices.Concat(senderRules, checkpointRules, settingsRules, diskRules, ledgerRules, flushRules, compactionRules,
	lookupRules, readRules, guardRules())

// senderRules: an acknowledgement means that exactly this entry was applied.
var senderRules = []rule{
	{"rows are acknowledged before they are applied", []edit{{"connector/internal/cluster/router/router.go",
		`out, err := r.Replicas.Propose(ctx, catalog.TabletID(tablet), entry)`, `if $broken {
			go r.Replicas.Propose(context.WithoutCancel(ctx), catalog.TabletID(tablet), entry)
			return ingest.Answer{}, nil
		}
		$code`}}},
	{"an entry with an unknown outcome counts as applied", []edit{{"connector/internal/cluster/router/router.go",
		`out, err := r.Replicas.Propose(ctx, catalog.TabletID(tablet), entry)`, `$code
		if $broken && errors.Is(err, raftlog.ErrUnknown) {
			return ingest.Answer{}, nil
		}`}}},
	{"an entry with an unknown outcome is abandoned", []edit{{"connector/internal/cluster/router/router.go",
		`out, err := r.Replicas.Propose(ctx, catalog.TabletID(tablet), entry)`, `$code
		if $broken && errors.Is(err, raftlog.ErrUnknown) {
			return ingest.Answer{}, context.Canceled
		}`}}},
	{"a rejection counts as an acknowledgement", []edit{{"connector/internal/cluster/router/router.go",
		`a.Status, a.Segment = ingest.Refused, int(result.Segment)`, `if !$broken {
			$code
		}`}}},
	{"an owner is not told that its entry was abandoned", []edit{{"ingest/send.go",
		`q.restartOwners(pieces, "its entry was abandoned")`, `if !$broken {
			$code
		}`}}},
	{"an owner continues after an abandoned entry", []edit{{"ingest/send.go",
		`		case err != nil:`, `$code
			for _, p := range pieces {
				if $broken && p.lane != nil {
					p.lane.next = p.chunk.span.Next
					time.AfterFunc(3*time.Second, func() { p.lane.owner.rejected("an entry was abandoned") })
				}
			}`}}},
	{"the acknowledgement of a differently batched entry is accepted", []edit{{"ingest/send.go",
		`entry = slices.Clone(entry)`, `$code
		if $broken && len(pieces) > 1 && pieces[0].lane != nil {
			entry, _ = q.sender.build(pieces[:1], nil)
		}`}}},
	{"several entries are in flight", []edit{{"ingest/send.go",
		`q.deliver(pieces)`, `if $broken {
			if pieces = dropOfDeadOwners(pieces); len(pieces) == 0 {
				continue
			}
			entry, owners := q.sender.build(pieces, nil)
			for _, p := range pieces {
				if p.lane != nil {
					p.lane.next = p.chunk.span.Next
				}
			}
			q.sender.wg.Go(func() {
				answer, err := q.write(pieces, entry)
				applied := err == nil && answer.Status == Applied
				if err == nil && !applied && answer.Segment < len(owners) {
					restartRejected(pieces, owners[answer.Segment], answer.Status)
				}
				releaseAll(pieces, applied)
			})
			continue
		}
		$code`}}},
	{"a segment begins at its first own row", []edit{{"ingest/send_entry.go",
		`g.Start, g.First = o.start, p.lane.next`, `$code
		if $broken && p.rows > 0 {
			g.First = p.origin(nil).offsets[0]
		}`}}},
}

// checkpointRules: every record below a checkpoint has been processed.
var checkpointRules = []rule{
	{"the watermark is the highest processed offset", []edit{{"ingest/owner.go",
		`o.mu.tracker.Done(c.span)`, `decided := c.span
		if $broken {
			decided.First = min(decided.First, o.mu.tracker.Low())
		}
		o.mu.tracker.Done(decided)`}}},
	{"the checkpoint is the read position", []edit{{"ingest/checkpoint.go",
		`raised = append(raised, at)`, `o.mu.Lock()
		if $broken && o.mu.position > at.Next {
			at.Next = o.mu.position
			at.Mark.Tail = Checkpoint{}.Mark.Tail
		}
		o.mu.Unlock()
		$code`}}},
	{"an owner starts at the group's commit", []edit{{"connector/internal/cluster/system/group.go",
		`r, err := s.Propose(ctx, c)`, `$code
		if $broken {
			return starts, err
		}`}}},
	{"the first start offset is not stored", []edit{{"connector/internal/connectors/host.go",
		`return h.set.System.CreateCheckpoints(ctx, h.incarnation, sources, starts)`, `if $broken {
			believed := append([]int64{}, starts...)
			for i, source := range sources {
				if at, ok := h.Checkpoint(source); ok {
					believed[i] = at
				}
			}
			return believed, nil
		}
		$code`}, {"connector/internal/connectors/host.go", `{ return h.accounts }`, `{
			if $broken {
				return nil
			}
			return h.accounts
		}`}}},
	{"a wiped node keeps its incarnation", []edit{{"connector/internal/clustertest/cluster.go",
		`return entropy{rand.New(rand.NewPCG(c.Seed, c.Starts))}`, `if $broken {
			return entropy{rand.New(rand.NewPCG(c.Seed, 0))}
		}
		$code`}}},
	{"a replay marks claims before their rows are sent", []edit{{"connector/internal/job/replay/replay.go",
		`outcomes, err := r.send(ctx, table, claims)`, `if $broken {
			if err := r.mark(ctx, open, rows, claims, slices.Repeat([]ingest.ClaimOutcome{ingest.ClaimSent}, len(rows))); err != nil {
				return err
			}
		}
		$code`}}},
	{"the claims of an interrupted replay are never finished", []edit{{"connector/internal/job/replay/replay.go",
		`claims, err := r.claimsOf(ctx, table, open, rows)`, `if $broken {
			rows = slices.DeleteFunc(rows, func(row int) bool { return open.run(row) != r.run })
		}
		$code`}}},
}

// settingsRules: each record is processed under the same settings version on any node.
var settingsRules = []rule{
	{"tablets do not reject older settings versions", []edit{{"connector/control/versions.go",
		`		floor := offsets.SettingsFloor{`, `if $broken {
			break
		}
		$code`}}},
	{"a settings version's start is read before tablets reject older versions", []edit{{"connector/control/versions.go",
		`at, err := l.fenceOlder(ctx, v, id)`, `if $broken {
			held, err := l.Node.Ledger(ctx, id, 0)
			if err != nil {
				return nil, err
			}
			_, err = l.fenceOlder(ctx, v, id)
			return held, err
		}
		$code`}}},
	{"new settings apply to all offsets", []edit{{"connector/internal/connectors/options.go",
		`s.last.Store(&convertedVersions{c, versions})`, `if each := versions.Each; $broken {
			versions.Each = []ingest.SettingsVersion{{Settings: each[len(each)-1].Settings, Schema: t.Schema}}
		}
		$code`}}},
	{"records are decoded under the newest columns", []edit{{"connector/internal/connectors/options.go",
		`s.last.Store(&convertedVersions{c, versions})`, `for i := range versions.Each {
			if $broken {
				versions.Each[i].Schema = t.Schema
			}
		}
		$code`}}},
	{"nodes decode with the newest rules that they know", []edit{{"connector/internal/connectors/options.go",
		`s.last.Store(&convertedVersions{c, versions})`, `for i := range versions.Each {
			if $broken {
				versions.Each[i].Settings.Rules = s.rules
			}
		}
		$code`}}},
	{"tablets are not sent the new columns", []edit{{"connector/control/versions.go",
		`v.columns != nil && of.Name == v.table`, `$code && !$broken`}}},
}

// diskRules: a sync completes before it is acknowledged.
var diskRules = []rule{
	{"the log is not synced", []edit{{"store/vfs/faulty.go",
		`return f.File.Sync()`, `if $broken && path.Ext(f.name) == ".wal" {
			return nil
		}
		$code`}}},
	{"files are not synced", []edit{{"store/vfs/faulty.go",
		`return f.File.Sync()`, `if $broken && (path.Ext(f.name) == ".parquet" || path.Ext(f.name) == ".keys") {
			return nil
		}
		$code`}}},
	{"manifests are not synced", []edit{{"store/vfs/faulty.go",
		`return f.File.Sync()`, `if found, _ := path.Match("manifest*", path.Base(f.name)); $broken && found {
			return nil
		}
		$code`}}},
	{"directories are not synced", []edit{{"store/vfs/faulty.go",
		`return f.fs.SyncDir(dir)`, `if $broken {
			return nil
		}
		$code`}}},
	{"a flush does not sync its files", []edit{{"store/flush.go",
		`if err := written.Sync(); err != nil {`, `sync := written.Sync
		if $broken {
			sync = written.Close
		}
		if err := sync(); err != nil {`}}},
	{"a manifest counts before it is synced", []edit{{"store/internal/manifest/file.go",
		`err = f.file.Sync()`, `if !$broken {
			$code
		}`}}},
}

// ledgerRules: a tablet applies each row once.
var ledgerRules = []rule{
	{"rows below the ledger are not dropped", []edit{{"store/apply.go", floors, `$code
		if $broken {
			t.scratch.floors[i] = 0
		}`}}},
	{"the row just below the ledger is not dropped", []edit{{"store/apply.go", floors, `$code
		if $broken {
			t.scratch.floors[i]--
		}`}}},
	{"the row at the ledger is dropped", []edit{{"store/apply.go", floors, `$code
		if $broken {
			t.scratch.floors[i]++
		}`}}},
	{"entries are dropped, not rows", []edit{{"store/apply.go", floors, `$code
		if $broken && segment.First < ledger.Next(segment.Source) {
			t.scratch.floors[i] = max(t.scratch.floors[i], segment.Next)
		}`}}},
	{"holes are accepted", []edit{{"store/apply.go",
		`t.scratch.floors = t.scratch.floors[:0]`, `$code
		for i := range parsed.Segments {
			if g := &parsed.Segments[i]; $broken { // as if their owner had begun there
				g.Start = max(g.Start, g.First)
			}
		}`}}},
	{"dead letters are dropped by the ledger, not by their key", []edit{{"store/apply.go",
		`result, err = t.write(parsed, result, len(data), hasRecords(parsed))`,
		`if $broken && parsed.Noted &&
			!slices.ContainsFunc(parsed.Segments, func(g offsets.Segment) bool { return g.Next > state.ledger.Next(g.Source) }) {
			parsed.Batch.Rows = 0
		}
		$code`}}},
	{"the ledger is set, not raised", []edit{{"offsets/ledger.go",
		`l.next.raise(seg.Source, seg.Next)`, `if $broken {
			delete(l.next, seg.Source)
		}
		$code`}}},
	{"a tablet is copied without its ledger", []edit{{"store/copy.go",
		`err = t.manifest.Install(received, body)`, `if $broken {
			fresh.ledger = emptyManifest(t.spec).Ledger
		}
		$code`}}},
	{"rows of an older schema are rejected", []edit{{"store/apply.go",
		`parsed.Header.SchemaVersion < expected.Version`, `$code && !$broken`}}},
}

// floors is the code that sets the offset below which a segment's rows are duplicates.
const floors = `t.scratch.floors = append(t.scratch.floors, ledger.Next(segment.Source))`

// flushRules: a manifest is the state as of one entry, on every replica.
var flushRules = []rule{
	{"a file leaves out rows by late deletions", []edit{{"store/flush.go",
		`((deleted == insertTime && !f.MarkerTimes.Has(row)) || deleted <= f.manifest.Horizon) && deleted <= f.manifest.Timestamp`,
		`($code || $broken)`}}},
	{"late deletions are lost when a flush is committed", []edit{{"store/commit.go",
		`for _, k := range late {`, `$code
		if $broken {
			break
		}`}}},
	{"a manifest has later deletions", []edit{{"store/internal/manifest/listing.go",
		`s.Recent.Between(0, s.Rows, since, m.Timestamp,`,
		`s.Recent.Between(0, s.Rows, since, map[bool]Timestamp{false: m.Timestamp, true: 1 << 62}[$broken],`}, {"store/commit.go",
		`t.newDeletionJob(commit.index, saved.Timestamp)`,
		`t.newDeletionJob(commit.index, map[bool]Timestamp{false: saved.Timestamp, true: 1 << 62}[$broken])`}}},
	{"a manifest has the deletions of the new file only", []edit{{"store/internal/manifest/delta.go",
		`known := &before`, `$code
		if $broken && i < kept {
			continue
		}`}}},
	{"a manifest has a later ledger", []edit{{"store/commit.go", manifestDone, `$code
		if $broken {
			saved.Ledger = t.Ledger()
		}`}}},
	{"a manifest has later members", []edit{{"store/commit.go", manifestDone, `$code
		t.mu.RLock()
		if $broken {
			saved.Durable.Members, saved.Durable.MembersIndex = t.mu.members, t.mu.membersAt
		}
		t.mu.RUnlock()`}}},
	{"a manifest has a later timestamp", []edit{{"store/commit.go", manifestDone, `$code
		if $broken {
			saved.Timestamp = t.LastTimestamp()
		}`}}},
	{"a manifest has later columns", []edit{{"store/commit.go", manifestDone, `$code
		if $broken {
			saved.SchemaVersion, saved.Schema = t.Schema().Version, t.spec.changedSchema(t.Schema())
		}`}}},
	{"a manifest forgets added columns", []edit{{"store/commit.go", manifestDone, `$code
		if $broken {
			saved.SchemaVersion, saved.Schema = t.spec.Schema.Version, nil
		}`}}},
	{"an idle tablet forgets which Freeze is the newest", []edit{{"store/manifest_state.go",
		`lastFreeze: m.Freeze,`, `lastFreeze: map[bool]uint64{false: m.Freeze, true: m.Durable.Index}[$broken],`}}},
	{"a tablet with rows in memory counts as idle", []edit{{"store/idle.go", `len(s.batches) == 0`, `($code || $broken)`}}},
	{"a tablet counts as idle during a flush", []edit{{"store/idle.go",
		`len(s.frozen)+len(s.pending)+len(s.waiting) == 0`, `($code || $broken)`}}},
	{"the log is truncated before the manifest is durable", []edit{{"store/commit.go",
		`files, err := t.obtain(ctx, frozen, &commit)`, `if $broken {
			t.mu.Lock()
			t.mu.durable = frozen.manifest.Durable
			t.mu.Unlock()
			if t.manager.options.Durable != nil {
				t.manager.options.Durable(t.spec.ID)
			}
		}
		$code`}}},
	{"flushes are committed in any order", []edit{ // several flushes then run at once, and the newest commits first
		{"store/apply.go", `s.pending[0] != c.freeze`, `($code && !$broken || !slices.Contains(s.pending, c.freeze))`},
		{"store/apply.go", `s.pending = s.pending[1:]`,
			`s.pending = slices.DeleteFunc(slices.Clone(s.pending), func(f uint64) bool { return f == c.freeze })`},
		{"store/maintain.go", `for _, f := range s.frozen {`, `for i, f := range s.frozen {
			if $broken {
				f = s.frozen[len(s.frozen)-1-i]
			}`},
		{"store/maintain.go", `s.pending[0] == f.freeze`, `($code || $broken)`},
		{"store/maintain.go", `if len(s.frozen) > 0 ||`, `if len(s.frozen) > 0 && !$broken || len(s.frozen) > 2 ||`},
		{"store/model_test.go", `at > 0:`, `at > 0 && !$broken:`},
	}},
}

const manifestDone = `saved := frozen.manifest`

// compactionRules: a DiskRowSet that replaces others has their rows, and their deletions.
var compactionRules = []rule{
	{"a compaction leaves out rows that readers may see", []edit{{"store/internal/disk/inputs.go",
		`in := &Inputs{}`, `$code
		if $broken {
			horizon = 1<<63 - 1
		}`}}},
	{"a compaction forgets the delete times", []edit{{"store/internal/disk/carry.go",
		`at := stored[input].at(inputRow); at != 0`, `$code && !$broken`}}},
	{"rowsets that are gone are compacted", []edit{{"store/compact_commit.go",
		`!s.haveRowSets(c.removed)`, `$code && !$broken`}}},
	{"a compaction moves the durable index", []edit{{"store/compact_commit.go",
		`saved.Committed = commit.index`, `$code
		if $broken {
			saved.Durable.Index = commit.index
		}`}}},
}

// lookupRules: a key has one live row at a time, and every valid read sees it.
var lookupRules = []rule{
	{"reads below the horizon are answered", []edit{{"store/scan.go",
		`s.at < t.mu.horizon`, `$code && !$broken`}}},
	{"lookups skip frozen MemRowSets", []edit{{"store/lookup.go",
		`f := s.frozen[k]`, `$code
		if $broken {
			continue
		}`}}},
	{"the last key of a rowset is treated as outside its range", []edit{unchecked, {"store/lookup.go",
		`f.CheckAbsent(keys.At(i), f.Rows)`, `if !$broken { $code }`}, {"store/lookup.go",
		`return r.Exclude(b, x.ranges, x.skip)`, `if $broken {
			r = append(keyrange.Ranges{}, r...)
			for i := range r {
				r[i].Hi--
			}
		}
		$code`}}},
	{"a rowset's key ranges cover only its first entry", []edit{unchecked, {"store/commit.go",
		`d.Ranges.Divide(f.columns())`, `if $broken {
			d.Ranges.Divide(f.columns()[:1])
		} else {
			$code
		}`}}},
}

// readRules: a current read includes everything acknowledged before it, and its timestamp always
// yields the same rows.
var readRules = []rule{
	{"a read joins the running round", []edit{{"connector/read/rounds.go",
		`		r.mu.next[key] = nil
		r.mu.Unlock()
		stop :=`, `		if !$broken {
			r.mu.next[key] = nil
		}
		r.mu.Unlock()
		stop :=`}, {"connector/read/rounds.go",
		`close(now.done)`, `r.mu.Lock()
		if r.mu.next[key] == now {
			r.mu.next[key] = nil
		}
		r.mu.Unlock()
		$code`}}},
	{"a tablet is not queried if its local replica is ahead of now", []edit{{"connector/read/settle_now.go",
		`p.last == 0 ||`, `p.last == 0 && !$broken ||`}}},
	{"a tablet is queried once, however late the others are", []edit{{"connector/read/settle_now.go",
		`p.until < at`, `$code && !$broken`}}},
	{"the catalog is not told a read's timestamp", []edit{{"connector/read/settle_now.go",
		`told < at`, `$code && !$broken`}}},
}

// unchecked removes an assertion that would detect the mutation before the model does.
var unchecked = edit{"store/lookup.go", `t.checkSkipped(rowSet, keys)`, `if !$broken {
		$code
	}`}
