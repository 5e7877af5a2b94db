// Package clustertime derives a cluster-wide time for a node, so that one wrong clock does no harm.
//
// A Clock has two readings:
//
//   - Now is the wall-clock time by the median of the nodes' clocks. It may step in both
//     directions.
//   - Timestamp stamps rows, reads and catalog commands. Stored timestamps never decrease, so it
//     follows the clocks more cautiously.
//
// Normally the two are equal. They differ in two cases:
//
//   - Now has taken a large step forward. Timestamps continue on the monotonic clock, and follow
//     once the step has lasted for a while. A clock that is corrected in time leaves no trace.
//   - Stored timestamps are ahead of Now. They cannot be undone, and waiting for the clocks would
//     freeze everything measured in timestamps: live snapshots, exports and history expiry. So
//     timestamps continue from there, slightly slower than real time, until Now has caught up.
//
// Nothing is stored: after a restart, the catalog, the tablets and the peers supply the same state.
// The package has no goroutines.
package clustertime
