// Package keyrange bounds the numeric key columns of a rowset, so that most new keys need no lookup.
//
// MemRowSets, DiskRowSets and the entry that is being applied each have Ranges. If those of the entry
// do not overlap those of a rowset, the rowset has none of its keys. The compaction policy uses the
// same ranges to find the files that a lookup has to search.
//
// Ranges are derived from the stored keys, and are not stored themselves. They are not safe for
// concurrent changes.
package keyrange
