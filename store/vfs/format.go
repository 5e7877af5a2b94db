package vfs

// Tells a file of a newer release from a damaged one.

import (
	"errors"
	"math/bits"
)

// ErrNewerFormat is in the error for a stored file that a later release wrote. Such a file is not
// damaged: it must not be renamed, repaired or deleted.
var ErrNewerFormat = errors.New("it was written by a newer nyala: start that version again, and leave the files as they are")

// NewerVersion reports whether a file's version is that of a later release. restChecks says that the
// file's checksum holds for the known version: then a difference of one bit is damage.
func NewerVersion(got, known uint32, restChecks bool) bool {
	return got > known && !(restChecks && bits.OnesCount32(got^known) == 1)
}
