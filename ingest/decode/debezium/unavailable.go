package debezium

// What Debezium writes for a value that the database did not send.

import (
	"encoding/base64"
	"encoding/hex"
	"math/big"
	"strconv"
	"strings"
	"sync"

	"nyala/ingest/decode"
)

// PostgreSQL does not log a large (TOAST) value that an update leaves unchanged.
const (
	unavailable       = "__debezium_unavailable_value"
	unavailableBase64 = "X19kZWJleml1bV91bmF2YWlsYWJsZV92YWx1ZQ=="
	unavailableUUID   = "b68a35a7-17ad-35b3-af2a-ae46edb4545a"
)

// isUnavailable reports whether text, bytes, or the JSON of an array or map is the placeholder. The
// records in testdata have each of these forms.
func isUnavailable(value []byte) bool {
	switch string(value) {
	case unavailable, unavailableBase64,
		`["` + unavailable + `"]`, `["` + unavailableBase64 + `"]`,
		`{"` + unavailable + `":"` + unavailable + `"}`, // hstore
		`["` + unavailableUUID + `"]`,
		`[95,95,100,101,98,101,122,105,117,109,95,117,110,97,118,97,105,108,97,98,108,101,95,118,97,108,117,101]`:
		return true
	}
	return false
}

// unavailableHex is the placeholder with binary.handling.mode=hex.
var unavailableHex = hex.EncodeToString([]byte(unavailable))

// isOtherUnavailable recognizes the placeholder in hexadecimal, and that of an
// array of any element type, however its JSON is spaced. Text and bytes are the array's only
// element. Numbers and times have one element for each byte of the placeholder.
func isOtherUnavailable(value []byte) bool {
	if byteAt(value, 0) != '[' {
		return string(value) == unavailableHex
	}
	var elements [len(unavailable)][]byte
	n := 0
	c := enter(value, 0)
	for ; c.next(); n++ {
		if n == len(elements) {
			return false
		}
		elements[n] = c.value()
	}
	switch {
	case c.fault != "" || c.end != len(value):
		return false
	case n == 1:
		text := string(word(elements[0]))
		return text == unavailable || text == unavailableBase64 || text == unavailableUUID || text == unavailableHex
	case n < len(elements) || string(elements[0]) != string(elements[1]): // it starts with two underscores
		return false
	}
	for i, element := range elements {
		b := unavailable[i]
		if timesOfBytes()[string(element)] != b && digitsOf(element) != strings.TrimRight(strconv.Itoa(int(b)), "0") {
			return false
		}
	}
	return true
}

// timesOfBytes maps the JSON of dates and times to the placeholder byte that they encode.
var timesOfBytes = sync.OnceValue(func() map[string]byte {
	times := map[string]byte{}
	for _, kind := range []decode.LogicalKind{decode.AsDate, decode.AsTimeOfDay, decode.AsInstant, decode.AsLocalTime} {
		for _, unit := range envelopeTimes {
			for _, b := range []byte(unavailable) {
				times[string(decode.Logical{Kind: kind, Unit: unit}.AppendInt(nil, int64(b)))] = b
			}
		}
	}
	return times
})

// digitsOf returns the significant digits of a number, or of a decimal in base64. They do not
// depend on the scale, which schemaless JSON lacks.
func digitsOf(element []byte) string {
	if element[0] == '{' { // a variable-scale decimal
		for c := enter(element, 0); c.next(); {
			if string(c.name) == "value" && c.first() == '"' {
				return digitsOf(c.value())
			}
		}
	}
	digits, _, _ := strings.Cut(strings.ToLower(string(element)), "e")
	if element[0] == '"' {
		unscaled, err := base64.StdEncoding.DecodeString(string(word(element)))
		if err != nil || len(unscaled) > decode.DecimalBytesMax {
			return ""
		}
		digits = new(big.Int).SetBytes(unscaled).String()
	}
	return strings.Trim(strings.Replace(digits, ".", "", 1), "0")
}
