//go:build mistakes

package mistakes

import "strings"

// mutation is a bug that a test must detect, and the failure that the test must report.
type mutation struct {
	rules   []string // enabled together
	finding string   // a regular expression
	seeds   int      // number of seeds that the simulation may need, counting from the first
	among   []int    // if set, these seeds are played instead, because few have the feature
	quick   bool     // also run without -all
}

func (m mutation) name() string { return strings.Join(m.rules, " and ") }

// The model test's failure messages about a replica.
const (
	otherResult   = `entry \d+: got \{Outcome:`
	otherRows     = `replica at \d+( \(durable \d+\), scan at|, reader of the first schema: got)`
	otherManifest = `manifests differ:`
)

// modelled are the mutations that the tablet engine's model test must detect.
var modelled = []mutation{
	{rules: []string{"rows below the ledger are not dropped"}, finding: otherResult},
	{rules: []string{"holes are accepted"}, finding: otherResult},
	{rules: []string{"rows of an older schema are rejected"}, finding: otherResult + "malformed"},
	{rules: []string{"lookups skip frozen MemRowSets"}, finding: otherRows + "|" + otherResult},
	{rules: []string{"late deletions are lost when a flush is committed"}, finding: otherRows + "|" + otherResult},
	{rules: []string{"a file leaves out rows by late deletions"},
		finding: `fetch \d+\.parquet: no replica has it|file \S+ differs between replicas` + "|" + otherRows},
	{rules: []string{"a manifest has later deletions"}, finding: otherResult + "|" + otherRows + "|" + otherManifest},
	{rules: []string{"a manifest has the deletions of the new file only"},
		finding: `deletions: file does not exist|` + otherResult + "|" + otherRows + "|" + otherManifest},
	{rules: []string{"a manifest has a later ledger"}, finding: `ledger at \d+: got|` + otherResult + "|" + otherManifest},
	{rules: []string{"a manifest has later members"}, finding: `durable: got .* want .*MembersIndex`},
	{rules: []string{"a manifest has a later timestamp"}, finding: `scan above the last timestamp|` + otherResult + "|" + otherManifest},
	{rules: []string{"a manifest has later columns"}, finding: otherManifest},
	{rules: []string{"a manifest forgets added columns"}, finding: otherResult + "|" + otherManifest + `|scan of column id`},
	{rules: []string{"flushes are committed in any order"}, finding: otherRows + `|durable index fell from`},
	{rules: []string{"an idle tablet forgets which Freeze is the newest"}, finding: otherResult},
	{rules: []string{"a tablet with rows in memory counts as idle"},
		finding: otherResult + "|" + otherRows + "|the replica does not have these rows"},
	{rules: []string{"a tablet counts as idle during a flush"}, finding: otherResult + "|" + otherRows + "|" + otherManifest},
	{rules: []string{"a manifest counts before it is synced"}, finding: `durable index fell from`},
	{rules: []string{"a flush does not sync its files"}, finding: `open: store: \S+\.(keys|parquet): .*corrupt`},
	{rules: []string{"reads below the horizon are answered"}, finding: `scan below the horizon`},
	{rules: []string{"the last key of a rowset is treated as outside its range"},
		finding: otherResult + "|" + otherRows + "|" + otherManifest},
	{rules: []string{"a rowset's key ranges cover only its first entry"}, finding: otherResult + "|" + otherRows},
	{rules: []string{"a compaction leaves out rows that readers may see"},
		finding: otherRows + `|fetch \d+\.parquet: no replica has it|compaction \d+: got \d+ rows`},
	{rules: []string{"a compaction forgets the delete times"}, finding: otherResult + "|" + otherRows},
	{rules: []string{"rowsets that are gone are compacted"}, finding: otherResult},
	{rules: []string{"a compaction moves the durable index"}, finding: otherResult + "|" + otherRows + "|" + `durable: got`},
}

// The failure messages of the simulation's oracles.
const (
	olderRow      = `key -?\d+ is .*(want one of|which is none of|was number \d+ of)`
	rowsLost      = `key -?\d+ is missing|neither a row nor a dead letter|dead letter .* is missing|"missing row"|` + olderRow
	rowsDoubled   = `is there twice|applied twice|another replay did something|` + olderRow
	wrongSettings = `its settings want one|under decision \d+ of|is a row and a dead letter`
	letterWrong   = `dead letter .* is claimed: `
	notCaughtUp   = `checkpoint of partition \d+ is \d+, want \d+|not calm: lag [1-9]`
	replicaOther  = `manifests of tablet \d+ durable to \d+ differ|differs? from the leader|ledger of tablet \d+ went back`
	filesDamaged  = `a node complains: .*(damaged|corrupt|missing)|start \w+: .*cannot use its data directory`
	notFlushed    = `checkpoint of tablet \d+: context deadline exceeded`
	snapshotOther = `snapshot of .* at \d+: (key|\d+ rows)`
	verifyOther   = `: verify [\w ]+: \{.*"differences":[1-9]`
)

// simulated are the mutations that the simulation must detect. Some rules matter only if another is
// also broken: for example, rejecting holes matters only if a sender leaves some. Mutations that no
// seed can detect are covered by the models of package offsets.
var simulated = []mutation{
	{rules: []string{"rows are acknowledged before they are applied"}, seeds: 20, finding: rowsLost},
	{rules: []string{"an entry with an unknown outcome counts as applied"}, seeds: 30, finding: rowsLost},
	{rules: []string{"the acknowledgement of a differently batched entry is accepted"}, seeds: 20, finding: rowsLost},
	{rules: []string{"several entries are in flight", "holes are accepted"}, seeds: 40, finding: rowsLost},
	{rules: []string{"several entries are in flight", "dead letters are dropped by the ledger, not by their key"}, seeds: 60,
		finding: rowsLost},
	{rules: []string{"an entry with an unknown outcome is abandoned", "an owner is not told that its entry was abandoned",
		"pieces are not checked for holes"}, seeds: 20, finding: rowsLost + "|" + notCaughtUp, quick: true},
	{rules: []string{"the checkpoint is the read position"}, seeds: 40, finding: rowsLost},
	{rules: []string{"the watermark is the highest processed offset"}, seeds: 40, finding: rowsLost},
	{rules: []string{"an owner starts at the group's commit"}, seeds: 120, finding: rowsLost + "|" + verifyOther},
	{rules: []string{"the first start offset is not stored"}, seeds: 40, finding: rowsLost},
	{rules: []string{"a segment begins at its first own row"}, seeds: 20, finding: notCaughtUp + "|" + rowsLost},
	{rules: []string{"an entry with an unknown outcome is abandoned", "an owner is not told that its entry was abandoned",
		"an owner continues after an abandoned entry", "holes are accepted", "pieces are not checked for holes"}, seeds: 20,
		finding: rowsLost},
	{rules: []string{"a rejection counts as an acknowledgement", "a segment begins at its first own row"}, seeds: 20, finding: rowsLost,
		quick: true},
	{rules: []string{"rows below the ledger are not dropped"}, seeds: 20, finding: rowsDoubled, quick: true},
	{rules: []string{"the row just below the ledger is not dropped"}, seeds: 20, finding: rowsDoubled},
	{rules: []string{"the row at the ledger is dropped"}, seeds: 20, finding: rowsLost, quick: true},
	{rules: []string{"entries are dropped, not rows"}, seeds: 20, finding: rowsLost},
	{rules: []string{"the ledger is set, not raised"}, seeds: 40, finding: rowsDoubled},
	{rules: []string{"a tablet is copied without its ledger"}, seeds: 30, finding: `differs from the leader.*ledger and time`},
	{rules: []string{"a wiped node keeps its incarnation"}, seeds: 60, finding: rowsLost + "|" + letterWrong},
	{rules: []string{"the log is not synced"}, seeds: 20, finding: filesDamaged + "|" + rowsLost, quick: true},
	{rules: []string{"files are not synced"}, seeds: 60, finding: filesDamaged},
	{rules: []string{"manifests are not synced"}, seeds: 40, finding: filesDamaged, quick: true},
	{rules: []string{"directories are not synced"}, seeds: 40, finding: notCaughtUp + "|" + filesDamaged},
	{rules: []string{"the log is truncated before the manifest is durable"}, seeds: 120, finding: replicaOther + "|" + filesDamaged},
	{rules: []string{"lookups skip frozen MemRowSets"}, seeds: 30, finding: replicaOther + "|" + rowsDoubled},
	{rules: []string{"late deletions are lost when a flush is committed"}, seeds: 30, finding: replicaOther + "|" + rowsDoubled},
	{rules: []string{"a file leaves out rows by late deletions"}, seeds: 30, finding: replicaOther + "|" + notFlushed + "|" + snapshotOther,
		quick: true},
	{rules: []string{"a manifest has the deletions of the new file only"}, seeds: 30, finding: replicaOther},
	{rules: []string{"a manifest has a later ledger"}, seeds: 40, finding: replicaOther, quick: true},
	{rules: []string{"a manifest has later deletions"}, seeds: 20, finding: replicaOther},
	{rules: []string{"a manifest has later members"}, seeds: 300, finding: `has the members of \d+`},
	{rules: []string{"a manifest has a later timestamp"}, seeds: 60, finding: replicaOther},
	{rules: []string{"reads below the horizon are answered"}, seeds: 100, finding: `snapshot of `},
	{rules: []string{"tablets do not reject older settings versions"}, seeds: 80, finding: wrongSettings},
	{rules: []string{"a settings version's start is read before tablets reject older versions"}, seeds: 150,
		finding: wrongSettings + "|at the cut "}, // a pause fences the tablets in the same way
	{rules: []string{"new settings apply to all offsets"}, seeds: 40, finding: wrongSettings + "|" + verifyOther},
	{rules: []string{"tablets are not sent the new columns"}, seeds: 20, finding: notCaughtUp},
	// A record becomes both a row and a dead letter, so a replay may apply it a second time.
	{rules: []string{"records are decoded under the newest columns"}, seeds: 60, quick: true,
		finding: wrongSettings + "|" + verifyOther + "|" + rowsLost + "|" + rowsDoubled},
	{rules: []string{"a manifest forgets added columns"}, seeds: 80, finding: replicaOther},
	{rules: []string{"a replay marks claims before their rows are sent", "marked claims are not sent again"}, seeds: 40,
		finding: letterWrong},
	{rules: []string{"the claims of an interrupted replay are never finished"}, seeds: 20, finding: letterWrong, quick: true},
	{rules: []string{"a resent truncation empties newer tablets"}, seeds: 100, finding: `orders: the row .* is missing`},
	{rules: []string{"a lane moves up to the start of a chunk, not to its first record"}, seeds: 40, finding: notCaughtUp},
	{rules: []string{"nodes decode with the newest rules that they know"}, finding: wrongSettings, // the seeds with an older release
		among: []int{6, 13, 18, 23, 30, 35, 46, 49, 51, 60, 61, 66, 67, 78, 90, 91, 105, 138, 147, 153, 167, 168, 169, 172, 182, 190, 195,
			200, 209, 218, 219, 235, 262, 264, 274, 276, 281, 289, 291, 295}},
	{rules: []string{"backup: checkpoints are read last"}, among: []int{6, 30, 38}, finding: rowsLost},
	{rules: []string{"backup: settings change during the cut"}, among: []int{12, 28, 44, 60, 76, 92}, finding: wrongSettings},
	{rules: []string{"backup: ledgers are ahead of sequence numbers"}, among: []int{54, 214, 246},
		finding: `direct write \d+ is restored: true`},
	{rules: []string{"backup: pinned files are deleted"}, among: []int{14, 46, 78}, finding: `the backup failed`},
}

// settled are the mutations that the tests of how reads settle their timestamp must detect.
var settled = []mutation{
	{rules: []string{"a read joins the running round"}, finding: `misses an entry`},
	{rules: []string{"a tablet is not queried if its local replica is ahead of now"}, finding: `misses an entry`},
	{rules: []string{"a tablet is queried once, however late the others are"}, finding: `may still get rows`},
	{rules: []string{"the catalog is not told a read's timestamp"}, finding: `left entries \[0 2 2\]`},
}
