package batch

// Names of release 0.1.0 that were renamed or moved. See docs/internals/compatibility.md.

// KindInstall is the former name of KindCommit.
//
// Deprecated: use [KindCommit].
const KindInstall = KindCommit
