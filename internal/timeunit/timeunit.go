package timeunit

// The test for a time whose number was in a coarser unit.

// A producer's clock is taken to be between these times, in microseconds since 1970.
const (
	plausibleFirst = 1_000_000_000_000_000 // September 2001
	plausibleEnd   = 4_102_444_800_000_000 // the beginning of 2100
)

// MisreadEnd is after all times for which Misread is true. It is on the 17th of February 1970.
const MisreadEnd = plausibleEnd / 1000

// SeemsMisread reports whether a time seems to result from a number in the wrong unit, when that
// unit is no longer known. It ignores a time without a fraction of a second, because a true time
// from 1970, such as a birthday, has none. Only one misread number in a thousand ends in three zeros.
func SeemsMisread(micros int64) bool {
	return micros < MisreadEnd && micros%1e6 != 0 && Misread(micros, 1e6)
}

// Misread reports whether a time, in microseconds since 1970, would be in this century if its number
// were read in a coarser unit. perSecond describes the unit in which the number was read, and is 1000
// for milliseconds.
func Misread(micros, perSecond int64) bool {
	for factor := int64(1000); factor <= perSecond; factor *= 1000 {
		if micros >= plausibleFirst/factor && micros < plausibleEnd/factor {
			return true
		}
	}
	return false
}
