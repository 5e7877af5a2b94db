package rowset

// Names of release 0.1.0 that were renamed or moved. See docs/internals/compatibility.md.

// Chunk is the former name of ScanBatch.
//
// Deprecated: use [ScanBatch].
type Chunk = ScanBatch

// Spare is the former name of OtherCopy.
//
// Deprecated: use [OtherCopy].
type Spare = OtherCopy

// SetSpare is the former name of RowSet.SetOtherCopies.
//
// Deprecated: use [HandleOptions].
func (r *RowSet) SetSpare(parquet, keys OtherCopy) { r.SetOtherCopies(parquet, keys) }
