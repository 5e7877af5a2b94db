// Package ingest brings each record of a Kafka topic to its tablet once.
//
// A Connector consumes topics as a member of a Kafka consumer group. For every partition that the
// group assigns to it, it makes an owner: a source, the offset where the ownership began, one
// worker goroutine, a Tracker.
//
//	kgo client -> poll loop -> owner's queue -> worker: decode into a chunk, route its rows
//	    -> Sender: one queue a tablet, one entry in flight, sorted by primary key, with segments
//	    -> Write (the tablet's Raft group) -> chunk decided -> Tracker -> checkpoint -> Kafka commit
//
// A Sender is shared by all connectors of a node, so that each tablet gets one stream of entries
// from it.
//
// # What holds
//
//   - An owner begins at the checkpoint that CreateCheckpoint returned, and sends nothing before.
//   - The segments that an owner sends to a tablet are contiguous. Work items, chunks and pieces
//     each name where the one before ended, and owner.follows checks that. An entry of unknown
//     fate is sent again as it was, until it is answered.
//   - A chunk of offsets is decided when all its rows and dead letters are applied. The watermark
//     moves over contiguous decided chunks only. Control records and holes belong to the chunk
//     around them.
//   - The watermark is first made the checkpoint and then committed to Kafka. Once the partition is
//     revoked, neither happens.
//   - An owner keeps the settings versions that it began with. If there is a newer one, the owner
//     begins again at the checkpoint. While the settings change, it waits.
//   - A record that cannot be decided yet, as when the schema registry does not answer, ends its
//     chunk. The worker waits between chunks. unknownschema.go has the rules for the registry's "no".
//   - A refused segment kills its owner, and another one begins at the checkpoint. Rows are never
//     taken out of an owner's stream in any other way.
//
// # Goroutines
//
// A Connector has a supervisor, which runs one session after the other. A session has a poll loop,
// a checkpointer, a survey, a watch over lagging partitions, a worker for each owner, and
// short-lived goroutines that look up offsets. Close waits for all. A Sender has a goroutine for
// each tablet that has something to send, and its Close waits for them.
//
// Lock order: session.mu, owner.mu, tabletQueue.mu. None is held across I/O, a channel or a
// callback. Rebalance callbacks never run while the poll loop handles a fetch
// (BlockRebalanceOnPoll), so the two need no other lock than session.mu. A channel serves as the
// lock between commits and revocations, because it is held across requests.
package ingest
