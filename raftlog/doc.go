// Package raftlog replicates entries and makes them durable. It runs many Raft groups over one
// write-ahead log and one port.
//
// A Log is one node's instance. It owns the WAL (package wal), the listener, one connection to each
// peer, and the groups. A Group is one replica of a replicated StateMachine, which is a tablet or
// the catalog. Consensus is provided by hashicorp/raft, which the exported API does not expose.
// This package implements the transport, the log store and snapshots. raft's timers are off:
// liveness belongs to nodes (detector.go, heartbeat.go), and an idle group sends nothing. The
// decision table in election.go determines whether a replica campaigns, waits, or transfers
// leadership. Reads need no entries (read_index.go).
//
// # Snapshots are manifests
//
// raft never takes a snapshot. Instead, the state machine persists itself up to an index F at times
// of its own choosing (StateMachine.Durable), after which the log below F can be deleted
// (Group.Cut). If there is no entry above F, the group's log is emptied, so that an idle group pins
// no segment. raft's only snapshot is the manifest as of F. A follower that needs deleted entries
// receives the manifest, fetches the files that it lacks, and resumes with the entry after F.
//
// hashicorp/raft was not designed for this, and the following rules keep it safe. Each is explained
// where it is enforced, in the right column, and has a test, TestRule01* to TestRule18*:
//
//	 1  the entry at F always exists, at least as (F, term); an install drops all up to it  logStore
//	 2  an append that starts below F is shifted to start at F                              shiftAppend
//	 3  a manifest at or below the applied index is acknowledged and otherwise ignored      shortCircuit
//	 4  an append's commit index is capped at its last entry                                shiftAppend
//	 5  the log after a manifest is kept while that is being sent, and shortly afterwards   pin
//	 6  a missing entry is reported as raft.ErrLogNotFound, unwrapped                       logStore
//	 7  the manifest alone sets where raft starts; the log may have a gap only after F      logStore
//	 8  F is an entry that the state machine applied or passed, with the members as of it   machine
//	 9  a received manifest is staged, and becomes the state when raft installs it          sink
//	10  only members that keep up receive leadership or become voters                       members
//	11  a node that lost its disk is a new server; a removed server must be notified        Incarnation
//	12  pipelines neither block nor lose an error; raft.Restore is never called             pipeline
//	13  raft's cached last entry is not compared if an install replaced it at F             shiftAppend
//	14  the sentinel is used in comparisons, but never sent as an entry                     rejectSentinel
//	15  a joining replica does not vote until its log is past its last removal              mayVote
//	16  a candidate with a longer log is heard even if the local log lists it as nonvoter   admitUnknown
//	17  a leader does not remove itself; its successor does                                 Remove
//	18  a group whose log has failed sends, stores and applies no more entries              halt
//
// # Goroutines
//
// Log.Close waits for all of them.
//
//	Log.accept                   one; accepts connections
//	Log.housekeep                one; truncates logs and monitors followers
//	Log.detect                   one; sends heartbeats, and acts on silent leaders and quorums
//	Log.probeCPU                 at most one; measures the wait for a CPU
//	Log.ProbeDisk                at most one; writes to the WAL of an idle node
//	Log.saveSeenLoop             one after BeginRun; persists the peers' positions
//	Log.handOverWhileSlow        one; transfers leadership away while the disk is slow
//	Log.serve                    one per inbound connection, plus a writer; decodes and dispatches
//	                             requests, and never waits for their handlers
//	Log.call                     one per inbound call, at most 256
//	peer.run                     one per peer; dials and writes, plus a reader and a pinger while
//	                             connected
//	transport.pump               one per group; passes inbound requests to raft, one at a time
//	Group.propose                one per group; timestamps, joins and proposes entries in log order
//	Group.complete               one per group; waits for the results of proposals
//	Group.catchUp                one per group that starts with a long log, until that is applied
//	election.search              one per group without a leader, plus one per voter that it polls
//	transport.prepare            two while a group fetches the files of a manifest
//	Group.change                 one per membership change in progress
//
// raft itself runs three per group, and on the leader two or three more per follower. Package wal
// runs two.
//
// # Locks
//
// No lock is held across I/O, a channel operation that may block, a callback, or a call into raft.
// Log.mu, peer.mu, transport.mu, snapshotStore.mu, logStore.mu and appendCall.mu are never held
// together. Responses are delivered with no lock held, and their delivery may take any of them.
//
// # Wire protocol
//
// Every connection starts with a handshake, in which each side sends a block. The dialler states
// its purpose and identity, and the listener responds. A listener that belongs to another cluster,
// or whose name is not the expected one, rejects the connection with a reason. A welcome carries
// the listener's credentials in place of the reason, and the dialler then sends its own in a second
// block. Each side checks the other's credentials, and closes the connection if it rejects them
// (admission.go). Releases up to data format 7 send no or shorter credentials, and are rejected as too old.
//
// Integers are little-endian. A string is a 4-byte length followed by its bytes.
//
//	offset size  block
//	0      4     magic "NYLA" (4e 59 4c 41)
//	4      2     protocol version, 1
//	6      2     length of the payload
//	8      4     CRC-32C of the payload
//	12           payload of the dialler: purpose (1: messages, 2: files, 3: HTTP), strings cluster, node, incarnation, node wanted
//	             payload of the answer:  1 if welcome else 0, strings incarnation, reason
//	             credentials: cluster id string, created i64, used u8, count u8 and as many positions (the ends of its runs),
//	             its position; of the other side: member u8, last position seen, token of the connected run u64;
//	             its newest data format u32, and whether it has declared the other side lost u8
//	             position: run, token, sequence of the WAL u64
//
// Frames then flow in both directions. A message consists of a first frame, followed by data frames
// that carry its parts. Messages without parts may be interleaved between data frames, so
// heartbeats, votes and responses can overtake entries.
//
//	offset size  frame
//	0      4     length of the payload
//	4      2     kind
//	6      2     number of parts (first frames)
//	8      8     id: the request's number, repeated in its response
//	16     4     CRC-32C of the payload
//	20     4     CRC-32C of bytes 0 to 19
//	24           payload. First frame: the length of each part in 4 bytes, then the fields of its kind.
//	             Data frame (kind 0): the next bytes of the parts, at most 256 KiB
//
//	kind  fields                                                                                parts
//	 1    heartbeats: count u32, each: id u64, group u64, term u64; for group 0 see roster      -
//	 2    vote: group, term, last index, last term u64, transfer u8                             -
//	 3    pre-vote: group, term, last index, last term u64                                      -
//	 4    TimeoutNow: group u64                                                     -
//	 5    append: group, term, previous index, previous term, commit u64, count u32,
//	      each: index u64, term u64, type u8, appended at i64 ns, extensions string             the entries' data
//	 6    install: group, term, index, term u64, members string, members' index u64             the manifest stream
//	 7    propose: group u64. As kind 263, it may wait for others                               the entry
//	 8    call: method u8, time limit u64 ns                                                    the body
//	 9    ping: position, then the report. Its answer: a byte, 1 for a slow disk or 2 for a     -
//	      starved CPU, then the report
//	10    fetch (file connections): group u64, offset u64, name string                          -
//	11    end of the file; a payload is the text of an error                                    -
//	12    read: group, timestamp, the reader's term and applied index u64; answer: position u64 -
//	      As kind 268, also a digest u64 of the voters that the reader queries itself
//	13    term: group u64; answer: term u64                                                     -
//	16    answer: status u8 (0 ok, 1 error, 2 nothing was done, 3 unknown), a text unless 0,
//	      else the fields of the answer                                                         the answer to a call
//	17    answers to heartbeats: count u32, each: id u64, length u16, the answer                -
//
// The manifest stream consists of version u32 (1), index, term, members' index u64, members string,
// and then the manifest.
//
// # WAL records
//
// The kind of a WAL record is raft's entry type: 0 command, 1 no-op, 4 barrier, 5 members. Group 1
// is the system group, and higher numbers are tablets. Group 0 is not a Raft group; it holds the
// node's identity in these values:
//
//	server   the node that owns this log
//	cluster  the cluster that the node chose to join
//	runs     the position that each of its recent runs reached (runs.go)
//	seen     the last known position of each peer (runs.go)
//
// Older releases preserve the values that they do not read. In addition to raft's own values, a
// group may have "Recovered", the number of its last recovery (recovery.go).
package raftlog
