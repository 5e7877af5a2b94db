package manifest

// The ids of rowsets, and the names of a tablet's files.

import (
	"cmp"
	"fmt"
	"path"
	"strconv"
	"strings"

	"nyala/store/internal/cold"
	"nyala/store/rowset"
)

// A rowset's id has a log index in its lower indexBits, and the number of the output above them.
const (
	indexBits = 48
	indexMask = 1<<indexBits - 1
)

// OutputsMax is the maximum number of outputs of a Compact.
const OutputsMax = 1 << 14

// DeletionsSuffix ends the name of a deletion file.
const DeletionsSuffix = ".deletions"

// OutputID returns the id of output i of the Compact at index.
func OutputID(index uint64, i int) uint64 { return index | uint64(i)<<indexBits }

// LogIndexOf returns the index of the log entry after which a rowset is named.
func LogIndexOf(id uint64) uint64 { return id & indexMask }

// BaseName returns the name of a rowset's files, without a suffix.
func BaseName(id uint64) string {
	name := fmt.Sprintf("%016d", id&indexMask)
	if output := id >> indexBits; output > 0 {
		return fmt.Sprintf("%s-%d", name, output)
	}
	return name
}

// ParseBaseName is the inverse of BaseName.
func ParseBaseName(base string) (id uint64, ok bool) {
	first, second, _ := strings.Cut(base, "-")
	index, _ := strconv.ParseUint(first, 10, indexBits) // the comparison rejects what cannot be parsed
	output, _ := strconv.ParseUint(second, 10, 64-indexBits)
	id = OutputID(index, int(output))
	return id, BaseName(id) == base
}

// RowSetName formats an id for messages.
func RowSetName(id uint64) string { return cmp.Or(strings.TrimLeft(BaseName(id), "0"), "0") }

// ParquetName returns the name of a rowset's Parquet file.
func ParquetName(id uint64) string { return BaseName(id) + rowset.ParquetSuffix }

// KeysName returns the name of a rowset's key file.
func KeysName(id uint64) string { return BaseName(id) + rowset.KeysSuffix }

// StubName returns the name of the local file of a cold rowset.
func StubName(id uint64) string { return BaseName(id) + cold.StubSuffix }

// ParseObjectName returns the id of the rowset to which an object belongs, or false for any other name.
func ParseObjectName(name string) (id uint64, ok bool) {
	suffix := path.Ext(name)
	dash := strings.LastIndexByte(name, '-')
	if dash < 0 || (suffix != rowset.ParquetSuffix && suffix != rowset.KeysSuffix) {
		return 0, false
	}
	hash := strings.TrimSuffix(name[dash+1:], suffix)
	id, ok = ParseBaseName(name[:dash])
	return id, ok && len(hash) == 2*len(rowset.Hash{}) && strings.Trim(hash, "0123456789abcdef") == ""
}

// LogIndexOfFile returns the log index after which a file is named, or 0 for any other file.
func LogIndexOfFile(name string) (id uint64) {
	fmt.Sscanf(name, "%d.", &id)
	return id
}
