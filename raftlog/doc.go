// Package raftlog makes entries durable and agreed: many groups, one write-ahead log, one port.
//
// A Log is a node's part. It owns the WAL (package wal), the listener, one connection to each other
// node, and the groups. A Group is one replica of a replicated state machine (StateMachine: a
// tablet, or the catalog). hashicorp/raft does the consensus; nothing that is exported here shows
// it. Transport, log store and the meaning of a snapshot are ours. election.go has the decision
// table that says who stands for election, waits, or hands over.
//
// # Snapshots are manifests
//
// raft never takes a snapshot. The state machine makes itself durable up to an index F whenever it
// likes (StateMachine.Durable), and then the log below F may go (Group.Cut). If nothing is above F,
// the group's log is emptied, so that a group that nobody writes needs no segment. raft's only
// snapshot is the manifest as of F. A follower that needs entries which are gone gets the manifest,
// fetches the files that it lacks, and goes on with the entry behind F. hashicorp/raft was not made
// for this. These rules keep it safe. Each is explained where it is kept, and has its test,
// TestRule01 to TestRule16:
//
//	 1  the entry at F is always there, at least as (F, its term); an install drops all at or below it  logStore
//	 2  an append that begins below F is made to begin at F                                          shiftAppend
//	 3  a manifest at or below what is applied is answered with success and goes no further              settled
//	 4  the commit index of an append is lowered to its last entry                                   shiftAppend
//	 5  the log is not cut while a manifest is being sent, and a little longer                               pin
//	 6  a missing entry is raft.ErrLogNotFound itself                                                   logStore
//	 7  the manifest alone says where raft starts; the log may have a gap behind F and nowhere else     logStore
//	 8  F is an entry that the state machine saw, or passed, with the members as of it                   machine
//	 9  a received manifest is staged, and becomes the state when raft restores it                          sink
//	10  leadership goes to, and a vote is given to, members that keep up only                            members
//	11  a node that lost its disk is another server; a removed one must be told                       Incarnation
//	12  pipelines neither block nor lose an error; raft.Restore is never called                         pipeline
//	13  raft's memory of a last entry that an install replaced at F is not compared with             shiftAppend
//	14  the sentinel is compared with, and never sent as an entry                              refuseSentinel
//	15  a replica that joins does not vote before its log is past its last removal                      mayVote
//	16  a candidate with more of the log is heard, though it is no voter by the log here           admitUnknown
//
// # Goroutines
//
// Log.Close waits for all of them.
//
//	Log.accept                one; accepts connections
//	Log.keepHouse             one; cuts logs, watches followers
//	Log.keepSeen              one after BeginRun; stores how far the peers are
//	Log.handOverWhileSlow     one; hands leadership over while the disk is slow
//	Log.serve                 one, and a writer, for each connection that another node opened; it decodes
//	                          requests and hands them on, and never waits for what serves them
//	Log.leaderEnded           one for each process of a leader that has ended, until this node has stood
//	                          for election in its groups
//	Log.call                  one for each call that another node makes, at most 256
//	peer.run                  one for each other node: dials, writes; with a reader and a pinger while connected
//	transport.pump            one for each group: gives requests of other nodes to raft, one at a time
//	Group.propose             one for each group: stamps and proposes entries in log order
//	Group.complete            one for each group: waits for what was proposed
//	Group.catchUp             one for each group that starts with a long log, until that is applied
//	election.standAfterStart  one for each group that has just started, until it has a leader; and one for
//	                          each voter that it asks
//	transport.prepare         two while a group fetches the files of a manifest
//	Group.change              one for each change of members under way
//
// raft itself has three for each group, and on the leader two or three for each follower. wal has
// two.
//
// # Locks
//
// No lock is held across I/O, a channel that may block, a callback, or a call into raft. Log.mu,
// peer.mu, transport.mu, snapshotStore.mu, logStore.mu and appendCall.mu are never held together,
// except that an answer handed out under no lock may take any of them.
//
// # The wire
//
// Every connection begins with a block from each side: the dialler says what it wants and who it
// is, the other side answers. A node of another cluster, or with another name than the dialler
// expects, refuses with a reason. A welcome carries the listener's credentials in place of the reason,
// and the dialler then sends its own as a second block. Both sides judge them, and close the connection
// if they reject it (admission.go). Older releases send none and ignore those of a welcome. Integers
// are little endian; a string is its length in 4 bytes and its bytes.
//
//	offset size  block
//	0      4     magic "NYLA" (4e 59 4c 41)
//	4      2     protocol version, 1
//	6      2     length of the payload
//	8      4     CRC-32C of the payload
//	12           payload of the dialler: purpose (1: messages, 2: one file, 3: HTTP), strings cluster, node, incarnation, node wanted
//	             payload of the answer:  1 if welcome else 0, strings incarnation, reason
//	             credentials: cluster id string, created i64, used u8, count u8 and as many positions (the ends of its runs),
//	             its position; of the other side: member u8, last position seen, token of the connected run u64
//	             position: run, token, sequence of the WAL u64
//
// Then come frames, in both directions. A message is a first frame, and data frames that carry its
// parts. First frames of messages without parts may lie between data frames: so heartbeats, votes
// and answers overtake entries.
//
//	offset size  frame
//	0      4     length of the payload
//	4      1     kind
//	5      1     0
//	6      2     number of parts (first frames)
//	8      8     id: number of the request, which its answer repeats
//	16     4     CRC-32C of the payload
//	20     4     CRC-32C of bytes 0 to 19
//	24           payload. First frame: the length of each part in 4 bytes, then the fields of its kind.
//	             Data frame (kind 0): the next bytes of the parts, at most 256 KiB
//
//	kind  fields                                                                                parts
//	 1    heartbeats: count u32, each: id u64, group u64, term u64                              -
//	 2    vote: group, term, last index, last term u64, transfer u8                             -
//	 3    pre-vote: group, term, last index, last term u64                                      -
//	 4    stand for election now: group u64                                                     -
//	 5    append: group, term, previous index, previous term, commit u64, count u32,
//	      each: index u64, term u64, type u8, appended at i64 ns, extensions string             the entries' data
//	 6    install: group, term, index, term u64, members string, members' index u64             the manifest stream
//	 7    propose: group u64                                                                    the entry
//	 8    call: method u8, time limit u64 ns                                                    the body
//	 9    ping: position; its answer is empty, or a byte 1 while the disk of the node is slow   -
//	10    fetch (file connections): group u64, offset u64, name string                          -
//	11    end of the file; a payload is the text of an error                                    -
//	16    answer: status u8 (0 fine, 1 error, 2 nothing was done, 3 unknown), a text unless 0,
//	      else the fields of the answer                                                         the answer to a call
//	17    answers to heartbeats: count u32, each: id u64, length u16, the answer                -
//
// The manifest stream is version u32 (1), index, term, members' index u64, members string, then the
// manifest.
//
// # In the log
//
// A record of the WAL has raft's kind of entry: 0 command, 1 no-op, 4 barrier, 5 members. Group 1
// is the system group, the others are tablets. Group 0 is no group: its value "server" says whose
// log this is, "cluster" which cluster it chose to join, "runs" how far its last starts came, and "seen"
// how far its peers were (runs.go). Older releases keep these values and do not read them. Beside raft's
// values a group may have "Recovered", the number of its last recovery (recovery.go).
package raftlog
