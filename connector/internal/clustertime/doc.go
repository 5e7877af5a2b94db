// Package clustertime gives a node the time of its cluster, so that one wrong clock does no harm.
//
// A Clock has two readings:
//
//   - Now is the time of day by the majority of the nodes' clocks. It may step in both directions.
//   - Timestamp is what rows, reads and catalog commands are stamped with. Stored timestamps only
//     rise, so it is more careful.
//
// Normally the two are equal. They differ in two cases:
//
//   - Now has made a large step forward. Timestamps continue on the monotonic clock, and follow when
//     the step has lasted for a while. A clock that is corrected in time leaves no trace.
//   - Stored timestamps are ahead of Now. They cannot be taken back, and waiting for the clocks would
//     freeze all that is measured in timestamps: live snapshots, exports and the end of history. So
//     timestamps continue from there, a little slower than time, until Now has caught up.
//
// Nothing is stored. After a start the catalog, the tablets and the peers supply the same state.
// The package has no goroutines.
package clustertime
