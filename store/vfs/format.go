package vfs

// Distinguishes a file of a newer release from a damaged one.

import (
	"errors"
	"math/bits"
)

// ErrNewerFormat is wrapped by the error for a file that a newer release wrote. Such a file is not
// damaged, and must not be renamed, repaired or deleted.
var ErrNewerFormat = errors.New("it was written by a newer nyala: start that version again, and leave the files as they are")

// NewerVersion reports whether a file's version is that of a newer release. restChecks means that
// the file's checksum is valid with the known version, in which case a one-bit difference is
// damage.
func NewerVersion(got, known uint32, restChecks bool) bool {
	return got > known && !(restChecks && bits.OnesCount32(got^known) == 1)
}
