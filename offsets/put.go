package offsets

// The sources of puts, which are direct writes without a source of the client's.

// PutConnector is the connector of all sources of puts, so that one settings floor fences them all.
// Their topic identifies the sending node, and their partition is the operation of their rows.
const PutConnector = WriterPrefix + "#"

// PutEpoch is how far a node's process advances the position of a source of puts before it sends
// rows. That makes duplicates of the entries that an earlier process left in flight. Each row then
// takes one offset, so a position modulo PutEpoch is at least the number of rows put.
const PutEpoch = 1 << 40

// OfPuts reports whether s is a source of puts.
func (s Source) OfPuts() bool { return s.Connector == PutConnector }
